/** The worst damage that leaves a cluster one copy of each entry. */

import { entriesIn } from "../../../host/core/entry.js";
import * as wal from "../../../host/storage/wal/format.js";
import type { FaultyDisk } from "./faulty-disk.js";

const SECTOR = 512;

/** An entry in a segment. */
export interface StoredEntry {
  readonly index: number;
  readonly term: number;
  readonly bytes: Uint8Array;
  /** The sectors of its record. */
  readonly sectors: readonly Sector[];
}

type Sector = () => void;

/** All entries in a disk's segments, truncated ones included, in the order of writing. A sector is a function that fills it with zeros. */
export function* storedEntries(disk: FaultyDisk): Generator<StoredEntry> {
  const segments = [...disk.names].filter(([name]) => name.endsWith(".log")).sort(([a], [b]) => a.localeCompare(b));
  for (const [, { cached, durable }] of segments) {
    const file = cached.bytes.slice(0, cached.length);
    const view = new DataView(file.buffer);
    const all = Array.from({ length: Math.ceil(file.length / SECTOR) }, (_, i) => () => {
      for (const { bytes } of [cached, durable]) bytes.fill(0, i * SECTOR, (i + 1) * SECTOR);
    });
    for (let from = wal.SEGMENT_HEADER_BYTES, to = 0; from < file.length; from = to) {
      to = from + wal.recordSize(view, from);
      if (wal.recordKind(view, from) !== wal.RecordKind.entries) continue;
      const sectors = all.slice(Math.floor(from / SECTOR), Math.ceil(to / SECTOR));
      let index = wal.recordIndex(view, from);
      for (const bytes of entriesIn(file.subarray(from + wal.RECORD_HEADER_BYTES, to)))
        yield { index: index++, term: wal.getInteger(view, bytes.byteOffset), bytes, sectors };
    }
  }
}

/**
 * Wipes the sectors of these entries in a random order, unless that takes a last copy.
 * @param needed for each entry that must remain, its copies
 */
export function wipeSpareSectors(
  stored: readonly StoredEntry[],
  needed: readonly (readonly Pick<StoredEntry, "sectors">[])[],
  draw: (below: number) => number,
): void {
  const lost = new Set<Sector>();
  const candidates = [...new Set(stored.flatMap(({ sectors }) => sectors))];
  while (candidates.length > 0) {
    const [sector] = candidates.splice(draw(candidates.length), 1) as [Sector];
    lost.add(sector);
    if (needed.some((copies) => copies.every(({ sectors }) => sectors.some((one) => lost.has(one)))))
      lost.delete(sector);
  }
  for (const wipe of lost) wipe();
}
