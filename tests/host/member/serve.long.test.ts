/** The flags of `serve` may be out of date. An edit of them still takes effect, or is refused. */

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startServer } from "../../../host/server/index.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort, freePorts } from "../../support/processes/ports.js";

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

test("a witness whose own list lacks the word stays out, until its flags are corrected", async () => {
  const cluster = await ServeCluster.plan(3);
  const list = (witness: string) =>
    [1, 2, 3].flatMap((id) => ["--member", cluster.member(id) + (id === 3 ? witness : "")]);
  for (const id of [1, 2]) cluster.startNode(id, { first: [], flags: list(",witness") });
  cluster.startNode(3);
  await cluster.logs(3, "lists the members 1, 2, 3, but member 1 lists 1, 2, 3 (witness)");
  await cluster.logs(1, "waits for member 3");
  await cluster.end(3, "SIGTERM");
  await cluster.start(3, { first: [], flags: list(",witness") });
  expect(await cluster.leader()).toBeLessThan(3);
});

test("beyond loopback, a first node that is alone starts only in a directory that was created", async () => {
  const data = join(temporaryDirectory(), "data");
  const [raft, http] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const flags = ["--id", "1", "--cluster", "0x1", "--data", data, "--listen", raft, "--http", http];
  const advertised = { raft: "node-1.invalid:8201", http };
  flags.push("--advertise", `${advertised.raft},http=${http}`);
  const refusal = /is empty.*mount its volume.*metalraft create/;
  expect((await runCli(["serve", ...flags, "--bootstrap"])).stderr).toMatch(refusal);
  const options = {
    data,
    host: "127.0.0.1",
    members: { 1: { ...advertised, raft: raft.replace("127.0.0.1", "node-1.invalid") } },
  };
  await expect(startServer(options)).rejects.toThrow(refusal);

  expect((await runCli(["create", ...flags, "--join", http])).stderr).toContain("only a first node");
  expect(await runCli(["create", ...flags])).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("serve --data"),
  });
  expect((await runCli(["create", ...flags])).stderr).toContain("already holds a node");
  const server = await startServer(options);
  await server.ready().finally(server.stop);
});
