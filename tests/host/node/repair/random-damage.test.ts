/**
 * Random damage at many places of logs whose batches have one checksum each. An oracle says whether each entry is in an intact batch.
 * SEEDS=500 runs more seeds.
 */

import { expect, test } from "vitest";
import { EntryKind } from "../../../../host/core/abi.js";
import { RECORD_HEADER_BYTES } from "../../../../host/storage/wal/format.js";
import { text } from "../../../support/memory-cluster.js";
import { drawFrom, FaultyDisk } from "../../storage/faulty-disk.js";
import { cutUp, entry, OldSegment, seeds, tally } from "../../storage/old-segment.js";
import { DIRECTORY, DiskCluster } from "./disk-cluster.js";

const COMMANDS = 150;
const count = tally();

/** Three damaged logs of the same commands. */
function scenario(seed: number) {
  const draw = drawFrom(seed);
  // Of one size, of many sizes, and of few values.
  const shapes = [
    (i: number) => `<${i}>`.padEnd(48, "x"),
    (i: number) => `<${i}>`.padEnd(draw(200), "x"),
    () => `<${draw(3)}>`.padEnd(48, "x"),
  ];
  const commands = Array.from({ length: COMMANDS }, (_, i) => shapes[seed % shapes.length]?.(i) ?? "");
  const entries = commands.map((command) => entry(EntryKind.NORMAL, text(command)));
  const edge = "edge".repeat(200);
  const padding = [entry(EntryKind.NORMAL, text(edge))];
  const maxBatch = [10, 60, 300][draw(3)] as number;
  const common = draw(3) === 0 ? cutUp(entries, maxBatch, draw) : undefined;
  const logs = [1, 2, 3].map(() => {
    const batches = common ?? cutUp(entries, maxBatch, draw);
    const segment = new OldSegment([padding, ...batches, padding], (nth) => nth > batches.length || draw(2) === 0);
    const places = batches.flatMap((batch, nth) => {
      const record = segment.records[nth + 1] as number;
      let end = record + RECORD_HEADER_BYTES;
      return batch.map(({ length }) => {
        end += length;
        return { batch: nth + 1, at: end - length };
      });
    });
    const offsets = places.map(({ at }) => at);
    for (let left = 1 + draw(4); left > 0; left--) segment.damage(offsets, draw);
    return { segment, places };
  });
  const isVerifiable = entries.every((_, i) =>
    logs.some(({ places, segment }) => segment.isIntact(places[i]?.batch ?? 0)),
  );
  // Without the last record, a node cannot tell where its log ended.
  const ends = logs.filter(({ segment }) => segment.isIntact(segment.records.length - 1));
  const isDecidable = isVerifiable && ends.length >= 2;
  return { commands: [edge, ...commands, edge], segments: logs.map(({ segment }) => segment.bytes), isDecidable };
}

test.each(seeds(15))(
  "seed %i heals if each entry is in an intact batch, and never applies a wrong one",
  async (seed) => {
    const { commands, isDecidable, segments } = scenario(seed);
    const cluster = new DiskCluster({ segmentBytes: 1 << 20 });
    for (const [i, bytes] of segments.entries())
      cluster.disks.set(i + 1, FaultyDisk.of(new Map([[`${DIRECTORY}/wal-0000000001.log`, bytes]]), 512));
    await cluster.start(1, 2, 3);
    const applied = () => cluster.ids.map((id) => cluster.member(id).machine.applied);
    const isHealed = () => applied().every(({ length }) => length >= commands.length);
    for (let ms = 0; ms < (isDecidable ? 5000 : 1000) && !isHealed(); ms += 100) await cluster.sleep(100);
    count(isDecidable, isHealed());
    expect(cluster.failures).toEqual([]);
    for (const some of applied()) expect(some).toEqual(some.length === 0 ? [] : commands);
    if (isDecidable) expect(isHealed(), cluster.said(1, "entries-lost").at(-1)).toBe(true);
    else if (!isHealed()) expect(cluster.ids.flatMap((id) => cluster.said(id, "entries-lost"))).not.toEqual([]);
  },
);
