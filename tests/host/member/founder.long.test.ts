/** The first member of a cluster that has grown from one, with real directories and sockets. */

import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type ReplicaNotice, type ReplicaOptions, startReplica } from "../../../host/index.js";
import { serveReplica } from "../../../host/server/index.js";
import { eventually, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort, freePorts } from "../../support/processes/ports.js";
import { startTraffic } from "../../support/traffic.js";
import { journal } from "../replica/machines.js";

it("a founder on loopback is warned, and restarts only with join, and the commands of its second cluster can be saved", async () => {
  const directory = temporaryDirectory();
  const freeAddress = async () => `127.0.0.1:${await freePort()}`;
  const [one, two, three, listen] = [
    await freeAddress(),
    await freeAddress(),
    await freeAddress(),
    await freeAddress(),
  ];
  const notices: ReplicaNotice[] = [];
  const noticed = (wanted: string) => notices.filter(({ kind }) => kind === wanted).map(({ message }) => message);
  const start = async (id: number, data: string, more: ReplicaOptions = {}) => {
    const own = { id, address: [one, two, three][id - 1], data: join(directory, data) };
    const replica = await startReplica(journal, { ...own, onNotice: (notice) => notices.push(notice), ...more });
    onTestFinished(() => replica.stop());
    return replica;
  };
  const founder = await start(1, "1");
  expect(noticed("join-missing")).toEqual([]);
  const joined = [await start(2, "2", { join: one }), await start(3, "3", { join: one })];
  for (const replica of [...joined, founder]) await replica.stop();
  await expect(start(1, "1")).rejects.toThrow(`join: "${two}"`);
  expect(noticed("join-missing")).toEqual([expect.stringContaining(`join: "${two}"`)]);
  await expect(start(1, "empty", { join: two, timeout: 100 })).rejects.toThrow("cannot join");

  const stray = await start(1, "stray");
  await stray.commands.add("stray");
  const [peer, third] = await Promise.all([start(2, "2", { join: one }), start(3, "3", { join: one })]);
  const traffic = startTraffic((line, number) => (number % 2 ? stray : peer).commands.add(line));
  await eventually("some calls", () => traffic.acknowledged[2]);
  const command = await eventually("a refusal", () => /"metalraft (.*?)"/.exec(noticed("refused").join())?.[1]);
  const identities = new Set<string | undefined>();
  for (const replica of [stray, peer]) {
    const served = await serveReplica(replica, { listen });
    const response = await fetch(`http://${listen}/metrics`, { headers: { connection: "close" } });
    identities.add(/^metalraft_cluster_identity\{.*/m.exec(await response.text())?.[0]);
    await served.stop();
  }
  expect([...identities]).toEqual([expect.any(String), expect.any(String)]);
  await stray.node.stop();
  await stray.stop();
  const { stdout } = await runCli(command.replace("DIRECTORY", "stray").split(" "), { cwd: directory });
  const { commands } = JSON.parse(stdout);
  expect(commands[0]).toMatchObject({ name: "add", input: "stray" });
  for (const { input, key, skipped } of commands) if (!skipped) await peer.commands.add(input, { key });

  await expect(start(1, "empty", { join: two })).rejects.toThrow("its data is gone");
  const returned = await start(1, "1", { join: two });
  await traffic.finish(() => [returned, peer, third].map(({ queries }) => queries.lines()));
  expect(noticed("join-missing")).toHaveLength(1);
});

it("a replica that names no peers beyond loopback refuses an empty directory, and needs no join", async () => {
  const directory = temporaryDirectory();
  const [listen, other] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const start = async (data: string, more: ReplicaOptions) => {
    const replica = await startReplica(journal, { data: join(directory, data), onNotice() {}, ...more });
    onTestFinished(() => replica.stop());
    return replica;
  };
  // A wildcard counts as beyond loopback, and leads to this computer.
  const own = { address: listen.replace("127.0.0.1", "0.0.0.0"), listen };
  const refusal = `mount its volume. For a new cluster, start it once with address: "${listen}"`;
  await expect(start("1", own)).rejects.toThrow(refusal);
  await expect(start("1", { id: 1, members: { 1: own.address }, listen })).rejects.toThrow(refusal);
  await (await start("1", { address: listen })).stop();
  const first = await start("1", own);
  const second = await start("2", { id: 2, address: other, join: listen });
  await second.commands.add("kept");
  await first.stop();
  await expect(start("unmounted", own)).rejects.toThrow(refusal);
  expect(await (await start("1", own)).queries.lines()).toEqual(["kept"]);
});
