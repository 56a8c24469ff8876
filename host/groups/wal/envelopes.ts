/** The records of a damaged shared log that can be read, also from within damaged records of the underlying log. */

import { entriesIn } from "../../core/entry.js";
import type { CorruptRecord, LogScan, Span } from "../../traits/repair.js";
import { MAX_ENVELOPE } from "../heads/head.js";
import { type Chunk, type Run, selectRun } from "./chunk.js";
import { foreignLog } from "./errors.js";
import { decodeRecord, type GroupRecord, rescueRecord } from "./format.js";

/** The minimum size of an entry, by which the scan bounds the number of entries in damaged bytes. */
const MIN_ENTRY_BYTES = 16;

export class Envelopes {
  /** No envelope had a higher index. */
  readonly upperBound: number;
  readonly #spans: readonly Span[];
  /** The envelopes of damaged records that a seal or a corrected bit identifies. */
  readonly #rescued = new Map<number, GroupRecord>();

  constructor(
    private readonly scan: LogScan,
    private readonly directory: string,
  ) {
    this.#spans = scan.spans;
    /** The envelope after the previous corrupt record if all of that was rescued, and the scan's bound up to there. */
    let previous = { next: 0, bound: 0 };
    for (const corrupt of scan.suspects) {
      const { first, length } = corrupt;
      let next = first;
      let bytes = 0;
      const sealed = rescueBySeals(corrupt.readAll(), first);
      for (const record of sizeOf(sealed) === length ? sealed : (rescueByChecksum(corrupt, sealed) ?? sealed)) {
        if (this.#spanOf(next) !== undefined) break;
        this.#rescued.set(next++, record);
        bytes += record.size;
      }
      if (bytes < length) continue;
      const room = (first === previous.next ? previous.bound : first - 1) + Math.floor(length / MIN_ENTRY_BYTES);
      const bound = corrupt.withBitCorrected() === undefined ? room : next - 1;
      previous = { next, bound };
    }
    // If only these corrupt records have raised the bound, their envelopes tell where the log ends.
    const { index, term } = scan.head;
    this.upperBound = term === undefined && index === previous.bound && index > 0 ? previous.next - 1 : index;
  }

  /** All readable records with their envelope indexes, in ascending order. */
  *all(): Generator<[number, GroupRecord]> {
    const rescued = [...this.#rescued.keys()].map((envelope) => ({ first: envelope, last: envelope }));
    for (const { first, last } of [...this.#spans, ...rescued].sort((a, b) => a.first - b.first)) {
      for (let envelope = Math.max(first, this.scan.compacted + 1); envelope <= last; ) {
        const from = envelope;
        for (const record of this.#from(envelope)) yield [envelope++, record];
        if (envelope === from || envelope > MAX_ENVELOPE)
          throw foreignLog(this.directory, from, "has an impossible index");
      }
    }
  }

  read(run: Run): Chunk[] {
    const record = this.#from(run.envelope).next().value;
    return selectRun(record !== undefined && "chunks" in record ? record.chunks : [], run);
  }

  /** The readable records from this envelope on, as far as they are contiguous: at least one. */
  *#from(envelope: number): Generator<GroupRecord, undefined> {
    const span = this.#spanOf(envelope);
    if (span === undefined) yield this.#rescued.get(envelope) as GroupRecord;
    for (const entry of span === undefined ? [] : entriesIn(this.scan.read(span, envelope))) {
      const record = decodeRecord(entry);
      if (typeof record === "string") throw foreignLog(this.directory, envelope, record);
      yield record;
    }
  }

  #spanOf(envelope: number): Span | undefined {
    return this.#spans.find(({ first, last }) => first <= envelope && envelope <= last);
  }
}

/** The envelopes of a damaged record, up to the first one without a seal: a wrong length there leads into a client's data. */
function rescueBySeals(entries: Uint8Array, first: number): GroupRecord[] {
  const records: GroupRecord[] = [];
  for (const entry of entriesIn(entries)) {
    const record = rescueRecord(entry, first + records.length);
    if (record?.size !== entry.length) break;
    records.push(record);
  }
  return records;
}

/**
 * All envelopes of a damaged record, if one flipped bit explains its checksum and they are well-formed then. That identifies the groups'
 * entries, but only a seal vouches for their contents.
 * @param sealed its first envelopes, from the bytes as they are. A wrong correction within an entry would pass the entry's checksum too
 */
function rescueByChecksum(corrupt: CorruptRecord, sealed: readonly GroupRecord[]): GroupRecord[] | undefined {
  const records: GroupRecord[] = [];
  for (const entry of entriesIn(corrupt.withBitCorrected() ?? new Uint8Array(0))) {
    const record = sealed[records.length] ?? withoutContents(decodeRecord(entry));
    if (record === undefined) return undefined;
    records.push(record);
  }
  return sizeOf(records) === corrupt.length ? records : undefined;
}

function withoutContents(record: GroupRecord | string): GroupRecord | undefined {
  if (typeof record === "string") return undefined;
  if (!("chunks" in record)) return record;
  return { ...record, chunks: record.chunks.map((chunk) => ({ ...chunk, bytes: undefined })) };
}

function sizeOf(records: readonly GroupRecord[]): number {
  return records.reduce((sum, { size }) => sum + size, 0);
}
