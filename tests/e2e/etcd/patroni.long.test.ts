/** Patroni keeps its lock in a cluster of three: PostgreSQL goes on when a node of the store is killed, and fails over. */

import { beforeAll, expect, test } from "vitest";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually } from "../../support/processes/harness.js";
import { HOST } from "../../support/processes/http-client.js";
import { PatroniNode } from "./patroni.js";
import { runProgram } from "./programs.js";

/** Bound on hanging, in ms. */
const TIMEOUT = 300_000;

beforeAll(async () => {
  await runProgram("patroni", ["--version"]);
});

const COUNT = "SELECT count(*) FROM kept";

test("the primary outlives the store's leader, and the replica takes over from the primary", {
  timeout: TIMEOUT,
}, async () => {
  // Several elections must fit into Patroni's `retry_timeout`.
  const store = await ServeCluster.start(3, ["--election-timeout", "300"]);
  const addresses = store.members.map(({ http }) => `${HOST}:${http}`);
  const first = await PatroniNode.plan("pg1", addresses);
  const second = await PatroniNode.plan("pg2", addresses);
  first.start();
  await first.becomes("primary");
  second.start();
  await second.becomes("sync");
  await first.sql("CREATE TABLE kept (x int); INSERT INTO kept SELECT generate_series(1, 1000)");

  const { timeline } = await first.status();
  const leader = await store.leader();
  await store.end(leader, "SIGKILL");
  await first.sql("INSERT INTO kept VALUES (1001)");
  await first.outlivesLease();
  expect(await first.is("primary")).toBe(true);
  expect((await first.status()).timeline, "nobody was promoted").toBe(timeline);
  await first.sql("INSERT INTO kept VALUES (1002)");

  await first.kill();
  await second.becomes("primary");
  expect(await second.sql(COUNT)).toBe("1002");
  await second.sql("INSERT INTO kept VALUES (1003)");

  store.startNode(leader);
  first.start();
  await first.becomes("sync");
  await eventually("all rows", async () => ((await first.sql(COUNT)) === "1003" ? true : undefined));
  expect(await second.is("primary")).toBe(true);
  await store.settled();
});
