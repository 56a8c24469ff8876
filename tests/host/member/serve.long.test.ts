/** The flags of `serve` may be out of date. An edit of them still takes effect, or is refused. */

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";

test("a list that grows from one to three is refused; an earlier release's directory runs until there is a second cluster", async () => {
  const cluster = await ServeCluster.plan(3);
  const log = () => readFileSync(cluster.logFile(1), "utf8");
  const put = (id: number) =>
    eventually("a write", async () => {
      const reply = await cluster.http.send(cluster.port(id), "PUT", "/v1/kv/key");
      return (reply.kind === "reply" && reply.status === 200) || undefined;
    });
  const serve = async (first: number[]) => {
    await cluster.start(1, { first });
    await put(1);
    await cluster.end(1, "SIGTERM");
  };
  await serve([1]);
  expect(await cluster.startNode(1).ended).toMatchObject({ code: 1 });
  expect(log()).toContain("with join (serve --join)");

  rmSync(join(cluster.data(1), "roster.json"));
  await serve([1, 2, 3]);
  for (const id of [2, 3]) cluster.startNode(id, { first: [2, 3] });
  await put(2);
  expect(await cluster.startNode(1).ended).toMatchObject({ code: 1 });
  expect(log()).toContain("belongs to a second cluster");
});

test("new addresses in the list of members are recorded, also after a snapshot", async () => {
  const cluster = await ServeCluster.start(2);
  for (const id of cluster.ids) {
    await cluster.http.send(cluster.port(id), "GET", "/v1/kv/key");
    expect(await cluster.http.send(cluster.port(id), "POST", "/v1/snapshot")).toMatchObject({ status: 200 });
  }
  for (const member of cluster.members) {
    await cluster.end(member.id, "SIGTERM");
    Object.assign(member, { raft: await freePort(), http: await freePort() });
  }
  for (const id of cluster.ids) cluster.startNode(id);
  for (const id of cluster.ids)
    await eventually(
      "a move",
      () => readFileSync(cluster.logFile(id), "utf8").includes('"event":"moved"') || undefined,
    );
  const recorded = JSON.stringify(await cluster.membership());
  for (const { raft } of cluster.members) expect(recorded).toContain(`:${raft}`);
});
