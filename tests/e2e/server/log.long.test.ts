/** The log of a node, as an operator reads it. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ServeCluster } from "../../support/processes/cluster.js";
import { TestCollector } from "../../support/processes/collector.js";
import { eventually, STEADY } from "../../support/processes/harness.js";

const TRACE = "4bf92f3577b34da6a3ce929d0e0e4736";
const HEADERS = { traceparent: `00-${TRACE}-00f067aa0ba902b7-01` };

interface Line {
  readonly event?: string;
  readonly node?: number;
  readonly cluster?: string;
  readonly term?: number;
  readonly trace_id?: string;
  readonly [field: string]: unknown;
}

test("a log has a line for each event, and none for requests", async () => {
  const collector = await TestCollector.start();
  const cluster = await ServeCluster.start(3, ["--otlp", collector.url, ...STEADY]);
  const linesOf = (id: number): Line[] =>
    readFileSync(join(cluster.directory, `node-${id}.log`), "utf8")
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line));
  const line = (id: number, event: string, after = 0) =>
    eventually(`${event} in the log of node ${id}`, () =>
      linesOf(id)
        .slice(after)
        .find((one) => one.event === event),
    );
  const ask = async (method: string, path: string, body?: string) => {
    const reply = await cluster.http.send(cluster.port(leader), method, path, body, HEADERS);
    expect(reply).toMatchObject({ kind: "reply", status: 200 });
  };

  const leader = await cluster.leader();
  const [lost = 0, other = 0] = cluster.ids.filter((id) => id !== leader);
  await cluster.settled();
  await eventually("both connections", () =>
    linesOf(leader).filter(({ event }) => event === "peer-connected").length === 2 ? true : undefined,
  );
  // A new cluster begins with one, so that older programs do not read what they would not understand.
  await line(leader, "snapshot-taken");
  const quiet = linesOf(leader).length;
  for (let i = 0; i < 20; i++) await ask("PUT", `/v1/kv/key-${i}`, "value");
  await ask("POST", "/v1/snapshot", "{}");
  expect(await line(leader, "snapshot-taken", quiet)).toMatchObject({ trace_id: TRACE, bytes: expect.any(Number) });

  await cluster.end(lost, "SIGKILL");
  expect(await line(leader, "peer-lost", quiet)).toMatchObject({ peer: lost, reason: expect.any(String) });
  const before = linesOf(leader).length;
  cluster.startNode(lost);
  expect(await line(leader, "peer-connected", before)).toMatchObject({ peer: lost });

  await ask("DELETE", `/v1/members/${lost}`);
  expect(await line(leader, "members-changed")).toMatchObject({ removed: [lost], added: [], trace_id: TRACE });
  expect(await line(other, "members-changed")).toMatchObject({ removed: [lost] });
  expect((await line(other, "members-changed")).trace_id).toBeUndefined();

  const changes = linesOf(leader).length;
  await cluster.end(leader, "SIGTERM");
  const events = linesOf(leader).map(({ event }) => event);
  // A member that starts seconds after the leader counts as lost until then.
  const start = events.slice(0, quiet).filter((event) => event !== "peer-lost");
  expect(start.sort()).toEqual(["leader-changed", "peer-connected", "peer-connected", "snapshot-taken", "started"]);
  expect(events.slice(quiet, changes)).toEqual(["snapshot-taken", "peer-lost", "peer-connected", "members-changed"]);
  // There may be a moment without a leader.
  expect([...new Set(events.slice(changes))]).toEqual([
    "stopping",
    "leader-changed",
    "leadership-transferred",
    "stopped",
  ]);
  for (const one of linesOf(leader)) {
    expect(one).toMatchObject({ node: leader, cluster: expect.stringMatching(/^0x[0-9a-f]{16}$/) });
    expect(one.term).toBeTypeOf("number");
  }
});
