/** Servers of the previous release beside those of this one, over TCP. */

import { expect, test } from "vitest";
import { readNodeRecord } from "../../../host/member/directory/node-record.js";
import { ServeCluster, type StartOptions } from "../../support/processes/cluster.js";
import { eventually, runCli } from "../../support/processes/harness.js";
import { Kept } from "../../support/processes/kept.js";
import { RELEASES } from "./older.js";

const ALL = [1, 2, 3];
/** A member that was down needs a snapshot. */
const SHORT_LOG = ["--snapshot-entries", "4", "--keep-entries", "0"];

test.each(RELEASES)("servers of $name upgrade node by node, go back, and keep every write", async (release) => {
  const { older } = release;
  const cluster = await ServeCluster.growing(SHORT_LOG);
  const kept = new Kept(cluster);
  let writes = 0;
  const write = async () => {
    for (let n = 0; n < 10; n++) await kept.write(`key-${writes++}`, `${writes}`);
  };
  const replace = async (id: number, signal: NodeJS.Signals, options: StartOptions = {}) => {
    await cluster.end(id, signal);
    await write();
    await cluster.start(id, { first: ALL, ...options });
    await cluster.transfer(ALL, id);
    await write();
    await kept.expectOn(ALL);
  };
  await Promise.all(ALL.map((id) => cluster.start(id, { first: ALL, ...older })));
  await write();
  await replace(1, "SIGTERM");
  await replace(2, "SIGKILL");
  await replace(1, "SIGTERM", older);
  await replace(3, "SIGTERM");
  await replace(1, "SIGKILL");
  await replace(2, "SIGTERM");
});

test.each(RELEASES)("a server of $name joins a cluster of this release", async ({ older }) => {
  const cluster = await ServeCluster.growing();
  await cluster.start(1);
  await eventually("the identity", () => readNodeRecord(cluster.data(1))?.identity);
  await cluster.start(2, older);
  expect(await runCli(["add", cluster.member(2), "--node", `127.0.0.1:${cluster.port(1)}`])).toMatchObject({ code: 0 });
  const kept = new Kept(cluster);
  await kept.write("key", "value");
  await kept.expectOn([1, 2]);
});
