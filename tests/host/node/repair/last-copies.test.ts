/** Histories with many terms, truncations and snapshots, whose logs lose sectors until hardly a second copy of any entry is left. */

import { expect, test } from "vitest";
import { text } from "../../../support/memory-cluster.js";
import { drawFrom } from "../../storage/faulty-disk.js";
import { storedEntries, wipeSpareSectors } from "../../storage/spare-sectors.js";
import { command, DiskCluster, SNAPSHOT } from "./disk-cluster.js";

const SEEDS = Array.from({ length: 24 }, (_, i) => i + 1);

/** Each round cuts the leader off with entries that it must truncate later. */
async function withHistory(draw: (below: number) => number): Promise<DiskCluster> {
  const cluster = await DiskCluster.with(1 + draw(5), { segmentBytes: 1024 << draw(5) });
  for (let round = 0; round < 4; round++) {
    const [leader] = await cluster.roles();
    const { node } = cluster.member(leader);
    cluster.network.filter = (from, to) => from !== leader && to !== leader;
    for (let stale = draw(4); stale > 0; stale--) {
      node.propose(text(command(999))).catch(() => undefined);
      await cluster.sleep(10);
    }
    await cluster.until(() => ![undefined, leader].includes(cluster.leaderNow));
    await cluster.write(draw(6));
    cluster.network.filter = undefined;
    await cluster.write(1 + draw(6), 1 + draw(2));
    await cluster.converged();
    for (const id of cluster.ids) if (draw(3) === 0) await cluster.snapshot(id);
  }
  await cluster.sleep(200);
  return cluster;
}

test.each(SEEDS)("one copy of each committed entry heals all nodes: seed %i", async (seed) => {
  const draw = drawFrom(seed);
  const cluster = await withHistory(draw);
  await cluster.stop(1, 2, 3);
  const copies = cluster.ids.flatMap((id) => [...storedEntries(cluster.disk(id))]);
  // The committed entry of an index is the one that was written last.
  const terms = new Map(copies.map(({ index, term }) => [index, term]));
  // A snapshot is lost only if another one, or the logs, can take its place.
  const snapshots = cluster.ids.flatMap((id) =>
    cluster.files(id, SNAPSHOT).map((file) => ({ id, file, index: Number(/\d+/.exec(file)) })),
  );
  const needed = Math.min(...terms.keys()) - 1;
  const bases = [0, ...snapshots.map(({ index }) => index)].filter((index) => index >= needed);
  const covered = bases[draw(bases.length)] as number;
  const kept = snapshots.find(({ index }) => index === covered);
  for (const { file, id } of snapshots.filter((snapshot) => snapshot !== kept))
    cluster.flip(id, { file, at: draw(2) === 0 ? 10 : 100 });
  const committed = [...terms].filter(([index]) => index > covered);
  const copiesOf = ([index, term]: [number, number]) =>
    copies.filter((one) => one.index === index && one.term === term);
  wipeSpareSectors(copies, committed.map(copiesOf), draw);
  await cluster.start(1, 2, 3);
  await cluster.converged();
  expect(cluster.failures).toEqual([]);
});
