/** A segment as earlier releases write it, in which a batch has one record, and random damage to it. */

import { afterAll } from "vitest";
import { concat } from "../../../host/base/bytes.js";
import { entrySizeOf } from "../../../host/core/entry.js";
import {
  beginRecord,
  encodeSegmentHeader,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordSize,
  sealRecord,
} from "../../../host/storage/wal/format.js";
import { LogState } from "../../../host/storage/wal/log-state.js";
import type { drawFrom } from "./faulty-disk.js";

type Draw = ReturnType<typeof drawFrom>;

const SALT = 4711;
const SECTOR = 512;

export const words = (...values: number[]) => new Uint8Array(Uint32Array.from(values).buffer);

export function entry(kind: number, payload: Uint8Array): Uint8Array {
  const bytes = Buffer.alloc(entrySizeOf(payload.length));
  bytes.writeUInt32LE(1, 0);
  bytes.writeUInt32LE(payload.length, 8);
  bytes.writeUInt8(kind, 12);
  bytes.set(payload, 16);
  return bytes;
}

const { SEEDS } = process.env;

/** The seeds of a random test. The variable SEEDS sets another number. */
export const seeds = (usual: number) => Array.from({ length: Number(SEEDS ?? usual) }, (_, i) => i + 1);

/** Counts the runs of a random test, and prints the counts if SEEDS is set. */
export function tally(): (isDecidable: boolean, isHealed: boolean) => void {
  const counts = { decidable: 0, healed: 0, undecidable: 0 };
  afterAll(() => void (SEEDS === undefined || console.log(counts)));
  return (isDecidable, isHealed) => {
    counts[isDecidable ? "decidable" : "undecidable"]++;
    counts.healed += Number(isDecidable && isHealed);
  };
}

/** Cuts a list at random places. */
export function cutUp<T>(items: readonly T[], maxLength: number, draw: Draw): T[][] {
  const parts: T[][] = [];
  for (let at = 0; at < items.length; at += parts.at(-1)?.length ?? 0)
    parts.push(items.slice(at, at + 1 + draw(maxLength)));
  return parts;
}

export class OldSegment {
  readonly bytes: Buffer;
  /** The offset of each batch's record. */
  readonly records: number[] = [];
  readonly #original: Uint8Array;

  /** @param hasMark whether a mark follows the nth batch */
  constructor(batches: readonly (readonly Uint8Array[])[], hasMark: (nth: number) => boolean = () => true) {
    const parts = [encodeSegmentHeader({ number: 1, salt: SALT, previousLength: 0, state: new LogState() })];
    let offset = concat(parts).length;
    let durable = offset;
    const add = (kind: number, index: number, body: Uint8Array) => {
      const record = concat([new Uint8Array(RECORD_HEADER_BYTES), body]);
      const view = new DataView(record.buffer, record.byteOffset);
      beginRecord(view, 0, kind, body.length, index);
      offset += sealRecord(record, view, 0, { salt: SALT, offset, durable });
      if (kind !== RecordKind.mark) durable = offset;
      parts.push(record);
    };
    add(RecordKind.hardState, 0, words(1, 0, 0, 0));
    let next = 1;
    for (const [nth, batch] of batches.entries()) {
      this.records.push(offset);
      add(RecordKind.entries, next, concat(batch));
      if (hasMark(nth)) add(RecordKind.mark, 0, new Uint8Array(0));
      next += batch.length;
    }
    this.#original = concat(parts);
    this.bytes = Buffer.from(this.#original);
  }

  /** Whether the record of the nth batch is unchanged. */
  isIntact(nth: number): boolean {
    const from = this.records[nth] as number;
    const to = from + recordSize(new DataView(this.#original.buffer, this.#original.byteOffset), from);
    return this.bytes.subarray(from, to).equals(this.#original.subarray(from, to));
  }

  /**
   * Damages one place. It spares the first and the last record, if those are longer than a sector.
   * @param entries the offsets of the entries that may be hit
   */
  damage(entries: readonly number[], draw: Draw): void {
    const pick = (offsets: readonly number[]) => offsets[draw(offsets.length)] as number;
    const flip = (at: number) => this.bytes.writeUInt8(this.bytes.readUInt8(at) ^ (1 << draw(8)), at);
    const at = draw(8) === 0 ? pick(this.records.slice(1, -1)) : pick(entries);
    const sector = this.bytes.subarray(at - (at % SECTOR)).subarray(0, SECTOR);
    const kind = draw(8);
    if (kind === 0) sector.fill(0);
    else if (kind === 1) sector.set(sector.map(() => draw(256)));
    // The length of an entry, or the kind of a record.
    else if (kind === 2) flip(at + 8 + draw(2));
    else flip(at + draw(48));
  }
}
