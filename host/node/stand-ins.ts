/**
 * A recovery empties the entries that damage has taken. Later entries may depend on one of them, as commands depend on the entry that opened their
 * session. A stand-in takes the place of such an entry, so that only the dropped commands are lost.
 */

import { Entry, EntryKind } from "../core/abi.js";
import { entriesIn, entrySizeOf } from "../core/entry.js";
import { getInteger, putInteger } from "../storage/wal/format.js";
import type { IndexRange } from "../traits/repair.js";
import { contains } from "./repair/inventory.js";
import type { LossyLog } from "./repair/lossy-log.js";

export interface SurvivingLog {
  readonly snapshotIndex: number;
  /** The ranges of the entries that the recovery empties, in ascending order. */
  readonly dropped: readonly IndexRange[];
  isDropped(index: number): boolean;
  /** The intact commands, each valid until the next one. */
  commands(): Iterable<{ readonly index: number; readonly command: Uint8Array }>;
}

/** Returns commands by the index of the dropped entry that each replaces. */
export type StandIns = (log: SurvivingLog) => ReadonlyMap<number, Uint8Array>;

/** The highest index without a stand-in, in the gap that ends at `last`. */
export function freeIndex(log: SurvivingLog, standIns: ReturnType<StandIns>, last: number): number | undefined {
  let index = last;
  while (standIns.has(index)) index--;
  return log.isDropped(index) ? index : undefined;
}

/** The entries of a lossy log, with stand-ins in place of some empty ones. */
export function* withStandIns(log: LossyLog, standIns: StandIns | undefined): Generator<Uint8Array> {
  const commands = log.dropped.length === 0 ? undefined : standIns?.(survivorsOf(log));
  if (commands === undefined || commands.size === 0) return yield* log.entries();
  let index = log.snapshot?.index ?? 0;
  for (const run of log.entries()) {
    const entries = Array.from(entriesIn(run), (entry) => {
      const command = commands.get(++index);
      return command === undefined
        ? entry
        : encodeEntry(getInteger(viewOf(entry), Entry.term), EntryKind.NORMAL, command);
    });
    yield Buffer.concat(entries);
  }
}

export function encodeEntry(term: number, kind: number, payload: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(entrySizeOf(payload.length));
  const view = viewOf(bytes);
  putInteger(view, Entry.term, term);
  view.setUint32(Entry.length, payload.length, true);
  view.setUint8(Entry.kind, kind);
  bytes.set(payload, Entry.size);
  return bytes;
}

export function survivorsOf(log: LossyLog, lastIndex = log.head.index): SurvivingLog {
  const { dropped } = log;
  const snapshotIndex = log.snapshot?.index ?? 0;
  return {
    snapshotIndex,
    dropped,
    isDropped: (index) => dropped.some((range) => contains(range, index)),
    *commands() {
      let index = snapshotIndex;
      for (const run of log.entries()) {
        for (const entry of entriesIn(run)) {
          if (++index > lastIndex) return;
          if (entry[Entry.kind] !== EntryKind.NORMAL) continue;
          yield {
            index,
            command: entry.subarray(Entry.size, Entry.size + viewOf(entry).getUint32(Entry.length, true)),
          };
        }
      }
    },
  };
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
