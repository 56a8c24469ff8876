/** The first member of a cluster that has grown from one, with real directories and sockets. */

import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type ReplicaNotice, type ReplicaOptions, startReplica } from "../../../host/index.js";
import { serveReplica } from "../../../host/server/index.js";
import { eventually, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";
import { journal } from "../replica/machines.js";

it("a founder is warned until it has join, and the commands of its second cluster can be saved", async () => {
  const directory = temporaryDirectory();
  const freeAddress = async () => `127.0.0.1:${await freePort()}`;
  const [one, two, listen] = [await freeAddress(), await freeAddress(), await freeAddress()];
  const notices: ReplicaNotice[] = [];
  const noticed = (wanted: string) => notices.filter(({ kind }) => kind === wanted).map(({ message }) => message);
  const start = async (id: number, data: string, more: ReplicaOptions = {}) => {
    const own = { id, address: id === 1 ? one : two, data: join(directory, data) };
    const replica = await startReplica(journal, { ...own, onNotice: (notice) => notices.push(notice), ...more });
    onTestFinished(() => replica.stop());
    return replica;
  };
  const founder = await start(1, "1");
  expect(noticed("join-missing")).toEqual([]);
  await (await start(2, "2", { join: one })).stop();
  await founder.stop();
  await (await start(1, "1")).stop();
  expect(noticed("join-missing")).toEqual(Array(2).fill(expect.stringContaining(`join: "${two}"`)));
  await expect(start(1, "empty", { join: two, timeout: 100 })).rejects.toThrow("cannot join");

  const stray = await start(1, "stray");
  await stray.commands.add("stray");
  const peer = await start(2, "2", { join: one });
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
  expect(JSON.parse(stdout).commands).toMatchObject([{ name: "add", input: "stray" }]);

  await expect(start(1, "empty", { join: two })).rejects.toThrow("its data is gone");
  expect(await (await start(1, "1", { join: two })).commands.add("stray")).toBe(1);
  expect(noticed("join-missing")).toHaveLength(2);
});
