/** A majority is killed and loses the end of its logs. The member with an intact copy is enough. */

import { expect, test } from "vitest";
import { DIRECTORY, DiskCluster, LOG } from "./disk-cluster.js";

const COMMANDS = 20;
const LAST_BATCH = `${DIRECTORY}/last-batch`;

type Damage = (cluster: DiskCluster, id: number) => void;

const lastCommand = (cluster: DiskCluster, id: number) => cluster.find(id, cluster.written.length - 1);
const unreadable: Damage = (cluster, id) => cluster.makeUnreadable(id, lastCommand(cluster, id));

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
