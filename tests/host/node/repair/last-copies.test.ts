/** Histories with many terms, truncations and snapshots, whose logs lose sectors until hardly a second copy of any entry is left. */

import { expect, test } from "vitest";
import { entriesIn } from "../../../../host/core/entry.js";
import * as wal from "../../../../host/storage/wal/format.js";
import { text } from "../../../support/memory-cluster.js";
import { drawFrom } from "../../storage/faulty-disk.js";
import { command, DiskCluster, LOG, SNAPSHOT } from "./disk-cluster.js";

const SECTOR = 512;
const SEEDS = Array.from({ length: 24 }, (_, i) => i + 1);

interface Copy {
  readonly index: number;
  readonly term: number;
  /** The sectors of its record. */
  readonly sectors: readonly string[];
}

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

function* copiesOn(cluster: DiskCluster, id: number): Generator<Copy> {
  for (const file of cluster.files(id, LOG)) {
    const bytes = cluster.disk(id).contents().get(file) as Uint8Array;
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    for (let from = wal.SEGMENT_HEADER_BYTES, to = 0; from < bytes.length; from = to) {
      to = from + wal.recordSize(view, from);
      if (wal.recordKind(view, from) !== wal.RecordKind.entries) continue;
      const sectors = [from, to - 1].map((at) => `${id} ${file} ${at - (at % SECTOR)}`);
      let index = wal.recordIndex(view, from);
      for (const { buffer, byteOffset } of entriesIn(bytes.subarray(from + wal.RECORD_HEADER_BYTES, to)))
        yield { index: index++, term: wal.getInteger(new DataView(buffer), byteOffset), sectors };
    }
  }
}

test.each(SEEDS)("one copy of each committed entry heals all nodes: seed %i", async (seed) => {
  const draw = drawFrom(seed);
  const cluster = await withHistory(draw);
  await cluster.stop(1, 2, 3);
  const copies = cluster.ids.flatMap((id) => [...copiesOn(cluster, id)]);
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
  const committed = copies.filter(({ index, term }) => index > covered && terms.get(index) === term);
  const lost = new Set<string>();
  const isIntact = ({ sectors }: Copy) => !sectors.some((sector) => lost.has(sector));
  const sectors = [...new Set(copies.flatMap((copy) => copy.sectors))];
  while (sectors.length > 0) {
    const [sector = ""] = sectors.splice(draw(sectors.length), 1);
    lost.add(sector);
    const left = new Set(committed.filter(isIntact).map(({ index }) => index));
    if (!committed.every(({ index }) => left.has(index))) lost.delete(sector);
  }
  for (const [id, file = "", at] of [...lost].map((sector) => sector.split(" ")))
    cluster.wipe(Number(id), { file, at: Number(at) });
  await cluster.start(1, 2, 3);
  await cluster.converged();
});
