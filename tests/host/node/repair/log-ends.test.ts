/** Nodes that are killed and lose the end of their logs. */

import { expect, test } from "vitest";
import { Header, MessageKind } from "../../../../host/core/abi.js";
import { isPacket } from "../../../../host/transport/requests/format.js";
import { text } from "../../../support/memory-cluster.js";
import { command, DIRECTORY, DiskCluster, LOG } from "./disk-cluster.js";

const COMMANDS = 20;
const LAST_BATCH = `${DIRECTORY}/last-batch`;

type Damage = (cluster: DiskCluster, id: number) => void;

const lastCommand = (cluster: DiskCluster, id: number) => cluster.find(id, cluster.written.length - 1);
const unreadable: Damage = (cluster, id) => cluster.makeUnreadable(id, lastCommand(cluster, id));

/** A leader writes a command that it cannot replicate, is killed, and loses it. Returns its location. */
async function killWithBadEntry(cluster: DiskCluster, leader: number) {
  const number = cluster.written.length;
  const proposal = cluster.member(leader).node.propose(text(command(number)));
  proposal.catch(() => undefined);
  await cluster.sleep(20);
  await cluster.kill(leader);
  const location = cluster.find(leader, number);
  cluster.flip(leader, location);
  return location;
}

const DAMAGES: Record<string, Damage> = {
  "an unreadable last sector": unreadable,
  "garbage in the last two sectors": (cluster, id) => cluster.fill(id, cluster.find(id, COMMANDS - 5), 0xa5),
  "zeros in the last two sectors": (cluster, id) => cluster.fill(id, cluster.find(id, COMMANDS - 5), 0),
  "a segment that is cut in half": (cluster, id) => cluster.cut(id, cluster.find(id, COMMANDS / 2)),
  "no segments": (cluster, id) => cluster.remove(id, LOG),
  "no segments and no checkpoint": (cluster, id) => cluster.remove(id, /\.log$|checkpoint$/),
  "an unreadable last sector, and one bad copy of its bound": (cluster, id) => {
    unreadable(cluster, id);
    cluster.wipe(id, { file: LAST_BATCH, at: 0 });
  },
};

test.each(Object.entries(DAMAGES))("%s", async (_name, damage) => {
  const cluster = await DiskCluster.with(COMMANDS, { segmentBytes: 8192 });
  const [leader, follower, intact] = await cluster.roles();
  await cluster.kill(1, 2, 3);
  for (const id of [leader, follower]) damage(cluster, id);
  // They must not elect one of themselves meanwhile.
  await cluster.start(leader, follower);
  await cluster.sleep(3000);
  expect(cluster.leaderNow).toBeUndefined();
  await cluster.start(intact);
  await cluster.converged();
  await cluster.write(1);
  await cluster.converged();
  expect(cluster.ids.flatMap((id) => cluster.said(id, "entries-lost"))).toEqual([]);
});

test.each<[string, Damage]>([
  ["a bad checkpoint", (cluster, id) => cluster.remove(id, /\.log$|last-batch$|owner/)],
  ["a bad file last-batch", (cluster, id) => cluster.remove(id, /\.log$|checkpoint$|owner/)],
  ["the note of its owner", (cluster, id) => cluster.remove(id, /\.log$|checkpoint$|last-batch$/)],
  ["the copy of that note", (cluster, id) => cluster.remove(id, /\.log$|checkpoint$|last-batch$|owner.json$/)],
  ["a snapshot", (cluster, id) => cluster.remove(id, /\.log$|checkpoint$|last-batch$|owner/)],
])("a node of whose log only %s is left does not start as a new one", async (name, damage) => {
  const cluster = await DiskCluster.with(5);
  const [leader, damaged, behind] = await cluster.roles();
  if (name === "a snapshot") await cluster.snapshot(damaged);
  await cluster.stop(behind);
  await cluster.write(3);
  await cluster.kill(leader, damaged);
  for (const file of cluster.files(damaged, /checkpoint$|last-batch$/)) cluster.fill(damaged, { file, at: 0 }, 0xa5);
  damage(cluster, damaged);
  await cluster.start(damaged, behind);
  await cluster.sleep(3000);
  expect(cluster.leaderNow).toBeUndefined();
  expect(cluster.said(damaged, "damage-found")[0]).toContain("all its segments (wal-*.log) are missing");
  await cluster.start(leader);
  await cluster.converged();
});

test("the bound follows a snapshot and a rewrite", async () => {
  const cluster = await DiskCluster.with(COMMANDS);
  await cluster.snapshot(1, 2, 3);
  await cluster.write(3);
  await cluster.converged();
  for (const id of [1, 2]) cluster.flip(id, lastCommand(cluster, id));
  await cluster.until(() => [1, 2].every((id) => cluster.said(id, "repaired").length > 0));
  await cluster.kill(1, 2, 3);
  for (const id of [1, 2]) cluster.remove(id, LOG);
  await cluster.start(1, 2, 3);
  await cluster.converged();
  expect(cluster.ids.flatMap((id) => cluster.said(id, "entries-lost"))).toEqual([]);
});

test("logs without last-batch need no copy of a last entry with a flipped bit that a snapshot covers", async () => {
  const cluster = await DiskCluster.with(COMMANDS, { segmentBytes: 8192 });
  await cluster.snapshot(1, 2, 3);
  await cluster.stop(1, 2, 3);
  for (const id of cluster.ids) {
    cluster.remove(id, /checkpoint$|last-batch$/);
    cluster.flip(id, lastCommand(cluster, id));
  }
  await cluster.start(1, 2, 3);
  await cluster.converged();
});

test("entries that only the lost ends had are named exactly", async () => {
  const cluster = await DiskCluster.with(COMMANDS);
  const [leader, follower, behind] = await cluster.roles();
  await cluster.stop(behind);
  await cluster.write(3);
  await cluster.kill(leader, follower);
  for (const id of [leader, follower]) cluster.remove(id, LOG);
  await cluster.start(1, 2, 3);
  await cluster.until(() => cluster.said(leader, "entries-lost").length > 0);
  expect(cluster.said(leader, "entries-lost")[0]).toMatch(/entries 22 to 24\b/);
  expect(cluster.leaderNow).toBeUndefined();
});

test.each<[string, Damage]>([
  ["has a bad copy", (cluster, id) => cluster.flip(id, { file: LAST_BATCH, at: 4200 })],
  ["is removed", (cluster, id) => cluster.remove(id, /last-batch$/)],
])("a running node notices that the file with the bound %s, and writes it again", async (_name, damage) => {
  const cluster = await DiskCluster.with(5);
  for (const id of [1, 2]) damage(cluster, id);
  await cluster.until(() => [1, 2].every((id) => cluster.said(id, "repaired").length > 0));
  expect(cluster.said(1, "damage-found")[0]).toContain(LAST_BATCH);
  await cluster.write(1);
  await cluster.converged();
  await cluster.kill(1, 2, 3);
  for (const id of [1, 2]) unreadable(cluster, id);
  await cluster.start(1, 2, 3);
  await cluster.converged();
});

test("two former leaders lose the entries that only they had", async () => {
  const cluster = await DiskCluster.with(5);
  const [first] = await cluster.roles();
  cluster.network.filter = (_from, _to, bytes) => isPacket(bytes) || bytes[Header.kind] !== MessageKind.APPEND;
  await killWithBadEntry(cluster, first);
  const [second] = await cluster.roles();
  await cluster.sleep(20);
  const { at, file } = await killWithBadEntry(cluster, second);
  // Before the command are its two headers and a mark, and before those the leader's first entry.
  cluster.flip(second, { file, at: at - 88 });
  cluster.network.filter = (_from, _to, bytes) => isPacket(bytes);
  await cluster.start(first, second);
  await cluster.until(() => [first, second].every((id) => cluster.said(id, "repaired").length > 0));
  cluster.network.filter = () => true;
  await cluster.converged();
});

test("one of two members drops a lost entry that the other never had", async () => {
  const cluster = await DiskCluster.with(5, { size: 2 });
  const [leader, follower] = await cluster.roles();
  await cluster.kill(follower);
  await killWithBadEntry(cluster, leader);
  await cluster.start(1, 2);
  await cluster.converged();
});

test("one of two members keeps its entries if it has lost the removal of the other", async () => {
  const cluster = await DiskCluster.with(5, { size: 2 });
  const [leader, follower] = await cluster.roles();
  await cluster.kill(follower);
  await cluster.settle(cluster.member(leader).node.reconfigure([{ id: leader }]));
  await cluster.write(3);
  await cluster.kill(leader);
  // Before the command are its two headers and a mark.
  const { at, file } = cluster.find(leader, 5);
  cluster.flip(leader, { file, at: at - 88 });
  await cluster.start(1, 2);
  await cluster.until(() => cluster.said(leader, "entries-lost").length > 0);
  expect(cluster.said(leader, "entries-lost")[0]).toContain("entry 7,");
});
