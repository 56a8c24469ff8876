/** The identity of a cluster of boards and servers, whichever kind leads first. */

import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { boardIsBuilt } from "../../support/processes/board.js";
import { type Kind, ServeCluster } from "../../support/processes/cluster.js";
import { eventually, runCli } from "../../support/processes/harness.js";
import { Kept } from "../../support/processes/kept.js";

const ALL = [1, 2, 3];
/** Such a member mostly lets node 1 lead first. */
const patient = (cluster: ServeCluster, id: number) =>
  cluster.port(id) === 0 ? ["--election-timeout", "1500"] : ["--election-jitter", "20000"];

const filesOf = (cluster: ServeCluster, id: number) =>
  cluster.port(id) === 0 ? join(cluster.directory, `${id}.flash`) : cluster.data(id);

/** Founds the cluster anew until node 1 is its first leader, and returns its identity. */
async function found(cluster: ServeCluster, value: string): Promise<number> {
  for (;;) {
    for (const id of ALL) rmSync(filesOf(cluster, id), { recursive: true, force: true });
    for (const id of ALL) await cluster.start(id, { first: ALL, flags: id === 1 ? [] : patient(cluster, id) });
    const leader = await cluster.leader(ALL);
    if (leader === 1 && (await cluster.status(1))?.term === 1) break;
    await killAll(cluster);
  }
  await new Kept(cluster).write("mode", value);
  await cluster.settled();
  return await cluster.identity();
}

const killAll = (cluster: ServeCluster) => Promise.all(ALL.map((id) => cluster.kill(id)));

describe.skipIf(!boardIsBuilt)("a cluster with boards", () => {
  it.each<[Kind, Kind]>([
    ["server", "board"],
    ["server", "server"],
    ["board", "server"],
  ])("that a %s led first refuses a %s of an earlier bootstrap", async (leader, stranger) => {
    const cluster = await ServeCluster.mixed(leader, stranger, leader === "board" ? "server" : "board");
    const shelf = join(cluster.directory, "shelf");
    const first = await found(cluster, "test");
    await killAll(cluster);
    cpSync(filesOf(cluster, 2), shelf, { recursive: true });
    // One in 32,767 foundings draws the same identity.
    while ((await found(cluster, "heat")) === first) await killAll(cluster);
    await cluster.kill(2);
    rmSync(filesOf(cluster, 2), { recursive: true });
    cpSync(shelf, filesOf(cluster, 2), { recursive: true });
    await cluster.start(2);

    await cluster.logs(2, "node 1 is refused: it was created apart from this node");
    await cluster.logs(1, "node 2 is refused: it was created apart from this node");
    await new Kept(cluster).write("after", "yes", [1, 3]);
    expect(await cluster.status(2)).toMatchObject({ leader: 0, commit: 0 });
  });

  it("keeps out the members that a recovery has left behind", async () => {
    const cluster = await ServeCluster.mixed("server", "board", "board");
    const before = await found(cluster, "heat");
    await cluster.kill(1);
    const ran = await runCli(["recover", "--data", cluster.data(1), "--members", cluster.member(1), "--yes"]);
    expect(ran.code).toBe(0);
    cluster.startAgain(1);
    expect(await cluster.identity([1])).not.toBe(before);
    await cluster.logs(1, "is refused: it was created apart from this node");
    await eventually("the value", async () => (await cluster.local(1, "mode")) === "heat" || undefined);
  });
});
