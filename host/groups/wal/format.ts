/**
 * The records of many groups in one write-ahead log, version 2. The log underneath (host/storage/wal/) holds entries in order,
 * durably and checked; here each of its entries, an envelope, has one record of one group as its payload. Little-endian.
 *
 *     entry header, 16 bytes             record header, 16 bytes       seal, 32 bytes and 8 for each entry
 *      0  u64 term, always 1              0  u32 group                  0  u64 term of the entries
 *      8  u32 bytes of payload            4  u32 kind                   8  u64 term of the entry before them; 0 after the
 *     12  u8  kind, always 255            8  u64 index                         compaction point, 2^53 - 1 if it is unknown
 *     13  u8, u16 zero                                                 16  u64 index of the envelope
 *                                                                      24  u32 number of entries
 *                                                                      28  u32 CRC32C of the envelope up to here
 *                                                                      32  for each entry: u32 offset in the envelope,
 *                                                                          u32 its CRC32C xor (the CRC above + its number)
 *     kind          index                  body
 *     hardState     0                      u64 term, u32 vote, u32 zero
 *     sealed        of the first entry     a seal, and the group's encoded entries
 *     truncate      first that is removed  nothing
 *     compact       last that is removed   nothing
 *     checkpoint    compaction point       u64 term, u32 vote, u32 1 if a hard state was written, u64 last index; the note of the
 *                                          group's owner, padded with spaces
 *     sealedCopy    of the first entry     like sealed, for entries that the group has already
 *     lost          of the first entry     the first 32 bytes of a seal, in place of a copy
 *     partial       0                      a head (head.ts), and the note
 *     partialEnd    0                      nothing
 *     removed       0                      nothing
 *     entries, copied                      version 1: like sealed and sealedCopy without the seal. They are only read
 *
 * A group's records begin with a checkpoint. Everything before its newest checkpoint is garbage, and can be removed. If
 * a checkpoint's last index is above its compaction point, copies up to that index follow it. It counts only
 * with all of them: after a crash in between, the previous checkpoint still applies. A group that damage has left without a
 * whole log has a partial log in place of a checkpoint. Its copies, up to partialEnd, need not be of one log.
 *
 * Each entry is written in a record of its own. Records with several are only read.
 *
 * The seal is checked only if the checksum of the underlying record is wrong. It tells whose entries these were, where they
 * belong in the log, and which are intact.
 *
 * The core does not know the kind in the entry header, so a single node refuses such a log, and the other way round.
 */

import { crc32c } from "../../base/crc32c.js";
import { Entry, EntryFrame } from "../../core/abi.js";
import { entrySizeAt } from "../../core/entry.js";
import { findFlippedBit, getInteger, putInteger } from "../../storage/wal/format.js";
import type { Span } from "../../traits/repair.js";
import { decodeRow, EMPTY_HEAD, encodeRow, type Head, ROW_BYTES, RowKind } from "../heads/head.js";
import { type Chunk, type Link, linkTo, partOf, splitEntries } from "./chunk.js";

export const RecordKind = {
  hardState: 1,
  entries: 2,
  truncate: 3,
  compact: 4,
  checkpoint: 5,
  copied: 6,
  removed: 7,
  sealed: 8,
  sealedCopy: 9,
  lost: 10,
  partial: 11,
  partialEnd: 12,
} as const;

/** Term of the entries in the underlying log. */
export const ENVELOPE_TERM = 1;
/** The vote of the underlying log if damage may have taken whole groups without a trace. */
export const LACKS_GROUPS = 1;
/** The vote of the underlying log once the missing groups were named. A vote of 0 could not replace an earlier one. */
export const HAS_ALL_GROUPS = 2;
const ENVELOPE_KIND = 255;
const GROUP = EntryFrame.HEADER;
const KIND = GROUP + 4;
const INDEX = GROUP + 8;
/** Where the body of a record begins in its envelope. */
export const BODY = INDEX + 8;
const SEAL_TERM = BODY;
const SEAL_PARENT = BODY + 8;
const SEAL_ENVELOPE = BODY + 16;
const SEAL_COUNT = BODY + 24;
const SEAL_CRC = BODY + 28;
const DIRECTORY = BODY + 32;
const SLOT_BYTES = 8;
const UNKNOWN_PARENT = Number.MAX_SAFE_INTEGER;
const HARD_STATE_BYTES = 16;
const CHECKPOINT_BYTES = 24;
const SPACE = 0x20;
/** The space that a group takes in the log besides its entries. */
export const GROUP_BYTES = BODY + CHECKPOINT_BYTES;

const INITIAL_BYTES = 4096;
/** A buffer larger than this is released after use. */
const RETAINED_BYTES = 1024 * 1024;

/** Everything that is written of a group when its records start over with a new checkpoint. */
export interface GroupImage {
  readonly head: Head;
  readonly note: Uint8Array;
  /** Whether the vote is known, and the chunks are the log from the compaction point to the head. */
  readonly isExact: boolean;
  readonly chunks: Iterable<Chunk>;
}

/** Makes envelopes; each is valid until the next one. */
export class RecordEncoder {
  #bytes = new Uint8Array(INITIAL_BYTES);
  #view = new DataView(this.#bytes.buffer);

  hardState(group: number, term: number, vote: number): Uint8Array {
    const record = this.#begin(group, RecordKind.hardState, 0, HARD_STATE_BYTES);
    putInteger(this.#view, BODY, term);
    this.#view.setUint32(BODY + 8, vote, true);
    this.#view.setUint32(BODY + 12, 0, true);
    return record;
  }

  checkpoint({ compacted, group, known, last, term, vote }: Head, note: Uint8Array): Uint8Array {
    const record = this.#begin(group, RecordKind.checkpoint, compacted, CHECKPOINT_BYTES + note.length);
    record.set(note, BODY + CHECKPOINT_BYTES);
    putInteger(this.#view, BODY, term);
    this.#view.setUint32(BODY + 8, vote, true);
    this.#view.setUint32(BODY + 12, known ? 1 : 0, true);
    putInteger(this.#view, BODY + 16, last);
    return record;
  }

  /** @param kind sealed, sealedCopy, or lost for a chunk without bytes */
  entries(group: number, kind: number, chunk: Chunk, envelope: number): Uint8Array {
    const { bytes, first, followsSnapshot, last, parent, term } = chunk;
    const count = last + 1 - first;
    const start = DIRECTORY + (bytes === undefined ? 0 : count * SLOT_BYTES);
    const record = this.#begin(group, kind, first, start - BODY + (bytes?.length ?? 0));
    const view = this.#view;
    putInteger(view, SEAL_TERM, term);
    putInteger(view, SEAL_PARENT, parent ?? (followsSnapshot === true ? 0 : UNKNOWN_PARENT));
    putInteger(view, SEAL_ENVELOPE, envelope);
    view.setUint32(SEAL_COUNT, count, true);
    const seal = crc32c(record.subarray(0, SEAL_CRC));
    view.setUint32(SEAL_CRC, seal, true);
    if (bytes === undefined) return record;
    record.set(bytes, start);
    for (let at = start, i = 0; i < count; i++) {
      const end = at + entrySizeAt(view, at);
      view.setUint32(DIRECTORY + i * SLOT_BYTES, at, true);
      view.setUint32(DIRECTORY + i * SLOT_BYTES + 4, checksumOf(record.subarray(at, end), seal, i), true);
      at = end;
    }
    return record;
  }

  /** Encodes a record of a `kind` that has no body. */
  mark(group: number, kind: number, index: number): Uint8Array {
    return this.#begin(group, kind, index, 0);
  }

  /** @param first the index of the first envelope */
  *image({ chunks, head, isExact, note }: GroupImage, first: number): Generator<Uint8Array> {
    const { group } = head;
    let envelope = first;
    yield isExact ? this.checkpoint(head, note) : this.#partial(head, note);
    for (const chunk of chunks) {
      if (chunk.bytes !== undefined) yield this.entries(group, RecordKind.sealedCopy, chunk, ++envelope);
      else if (isExact) yield this.entries(group, RecordKind.lost, chunk, ++envelope);
    }
    if (!isExact) yield this.mark(group, RecordKind.partialEnd, 0);
  }

  #partial(head: Head, note: Uint8Array): Uint8Array {
    const record = this.#begin(head.group, RecordKind.partial, 0, ROW_BYTES + note.length);
    encodeRow(record.subarray(BODY), { kind: RowKind.head, head, generation: 0 });
    record.set(note, BODY + ROW_BYTES);
    return record;
  }

  #begin(group: number, kind: number, index: number, length: number): Uint8Array {
    const size = BODY + length;
    if (size > this.#bytes.length || (this.#bytes.length > RETAINED_BYTES && size <= INITIAL_BYTES)) {
      this.#bytes = new Uint8Array(Math.max(size, INITIAL_BYTES));
      this.#view = new DataView(this.#bytes.buffer);
    }
    const view = this.#view;
    putInteger(view, Entry.term, ENVELOPE_TERM);
    view.setUint32(Entry.length, size - EntryFrame.HEADER, true);
    view.setUint32(Entry.kind, ENVELOPE_KIND, true);
    view.setUint32(GROUP, group, true);
    view.setUint32(KIND, kind, true);
    putInteger(view, INDEX, index);
    return this.#bytes.subarray(0, size);
  }
}

/** A decoded envelope. Its chunks are views of the envelope's bytes. */
export type GroupRecord = { readonly group: number; readonly size: number } & (
  | { readonly type: "hardState"; readonly term: number; readonly vote: number }
  | { readonly type: "truncate" | "compact"; readonly index: number }
  | { readonly type: "removed" | "partialEnd" }
  | { readonly type: "checkpoint" | "partial"; readonly head: Head; readonly note: Uint8Array }
  | { readonly type: "append" | "copy"; readonly chunks: readonly Chunk[]; readonly isSealed: boolean }
);

export function isEnvelope(entry: Uint8Array): boolean {
  return entry.length >= BODY && viewOf(entry).getUint32(Entry.kind, true) === ENVELOPE_KIND;
}

/** @returns what is wrong with the envelope, if it contains no record: this log belongs to another program, or to a single node */
export function decodeRecord(envelope: Uint8Array): GroupRecord | string {
  const view = viewOf(envelope);
  const size = envelope.length;
  if (!isEnvelope(envelope)) return "is not a record of a group";
  const group = view.getUint32(GROUP, true);
  const kind = view.getUint32(KIND, true);
  const index = getInteger(view, INDEX);
  if (!Number.isSafeInteger(index + size)) return `is a record with the index ${index}`;
  switch (kind) {
    case RecordKind.hardState:
      if (size < BODY + HARD_STATE_BYTES) return "is a hard state that ends too early";
      return { group, size, type: "hardState", term: getInteger(view, BODY), vote: view.getUint32(BODY + 8, true) };
    case RecordKind.truncate:
    case RecordKind.compact:
      return { group, size, type: kind === RecordKind.truncate ? "truncate" : "compact", index };
    case RecordKind.removed:
    case RecordKind.partialEnd:
      return { group, size, type: kind === RecordKind.removed ? "removed" : "partialEnd" };
    case RecordKind.checkpoint:
      return decodeCheckpoint(envelope, group, index);
    case RecordKind.partial: {
      const head = decodeRow(envelope.subarray(BODY))?.head;
      if (head?.group !== group) return "holds no head of its group";
      return { group, size, type: "partial", head, note: envelope.slice(BODY + ROW_BYTES) };
    }
    case RecordKind.entries:
    case RecordKind.copied:
      return withChunks(view, size, splitEntries(index, envelope.subarray(BODY), {}));
    case RecordKind.sealed:
    case RecordKind.sealedCopy:
    case RecordKind.lost:
      return withChunks(view, size, decodeSealed(envelope));
    default:
      return `is a record of unknown kind ${kind}`;
  }
}

/**
 * Decodes an envelope whose underlying record is damaged. One flipped bit before the directory is corrected.
 * @param damaged at least the envelope's bytes
 * @param envelope its supposed index, which the damaged record does not vouch for
 * @returns undefined unless it has an intact seal with that index. Entries with a wrong checksum are lost
 */
export function rescueRecord(damaged: Uint8Array, envelope: number): GroupRecord | undefined {
  if (damaged.length < DIRECTORY) return undefined;
  // findFlippedBit expects the checksum first.
  const rotated = Uint8Array.of(...damaged.subarray(SEAL_CRC, DIRECTORY), ...damaged.subarray(0, SEAL_CRC));
  const bit = findFlippedBit(rotated);
  const bytes = Uint8Array.from(damaged);
  const view = viewOf(bytes);
  const at = bit === undefined ? 0 : ((bit >>> 3) + SEAL_CRC) % DIRECTORY;
  if (bit !== undefined) view.setUint8(at, view.getUint8(at) ^ (1 << (bit & 7)));
  const seal = view.getUint32(SEAL_CRC, true);
  const size = entrySizeAt(view, 0);
  const span = seal === crc32c(bytes.subarray(0, SEAL_CRC)) && size <= bytes.length ? decodeSeal(view) : undefined;
  if (span === undefined || getInteger(view, SEAL_ENVELOPE) !== envelope) return undefined;
  const kind = view.getUint32(KIND, true);
  const count = span.last + 1 - span.first;
  const hasDirectory = DIRECTORY + count * SLOT_BYTES <= size;
  if (kind !== RecordKind.lost && !(isSealedKind(kind) && hasDirectory)) return undefined;
  const verified = (i: number) => {
    const from = view.getUint32(DIRECTORY + i * SLOT_BYTES, true);
    if (from + EntryFrame.HEADER > size || from + entrySizeAt(view, from) > size) return undefined;
    const entry = bytes.subarray(from, from + entrySizeAt(view, from));
    return checksumOf(entry, seal, i) === view.getUint32(DIRECTORY + i * SLOT_BYTES + 4, true) ? entry : undefined;
  };
  const chunks =
    kind === RecordKind.lost
      ? [{ ...span, bytes: undefined }]
      : Array.from({ length: count }, (_, i) => ({
          ...partOf(span, span.first + i, span.first + i),
          bytes: verified(i),
        }));
  const record = withChunks(view, size, chunks);
  return typeof record === "string" ? undefined : record;
}

/** The offset of the first entry in an envelope that was decoded before. */
export function entriesOffset(view: DataView): number {
  return isSealedKind(view.getUint32(KIND, true)) ? DIRECTORY + view.getUint32(SEAL_COUNT, true) * SLOT_BYTES : BODY;
}

/** Encodes a checkpoint's note, padded to whole words. */
export function encodeNote(text: string): Uint8Array {
  const bytes = new TextEncoder().encode(text);
  const padded = new Uint8Array(Math.ceil(bytes.length / EntryFrame.ALIGNMENT) * EntryFrame.ALIGNMENT).fill(SPACE);
  padded.set(bytes);
  return padded;
}

function decodeCheckpoint(envelope: Uint8Array, group: number, compacted: number): GroupRecord | string {
  if (envelope.length < GROUP_BYTES) return "is a checkpoint that ends too early";
  const view = viewOf(envelope);
  const head = {
    ...EMPTY_HEAD,
    group,
    known: view.getUint32(BODY + 12, true) === 1,
    term: getInteger(view, BODY),
    vote: view.getUint32(BODY + 8, true),
    compacted,
    last: getInteger(view, BODY + 16),
  };
  if (head.last < compacted) return "is a checkpoint that ends before it begins";
  return { group, size: envelope.length, type: "checkpoint", head, note: envelope.slice(GROUP_BYTES) };
}

function decodeSealed(envelope: Uint8Array): Chunk[] {
  const view = viewOf(envelope);
  const span = envelope.length < DIRECTORY ? undefined : decodeSeal(view);
  if (span === undefined) return [];
  if (view.getUint32(KIND, true) === RecordKind.lost) return [{ ...span, bytes: undefined }];
  const chunks = splitEntries(span.first, envelope.subarray(entriesOffset(view)), span);
  return chunks.at(-1)?.last === span.last && chunks.every(({ term }) => term === span.term) ? chunks : [];
}

function decodeSeal(view: DataView): Span | undefined {
  const first = getInteger(view, INDEX);
  const last = first + view.getUint32(SEAL_COUNT, true) - 1;
  const term = getInteger(view, SEAL_TERM);
  const parent = getInteger(view, SEAL_PARENT);
  const link: Link = parent === UNKNOWN_PARENT ? {} : linkTo(first, parent);
  return first > 0 && last >= first && Number.isSafeInteger(last + 1) && term > 0
    ? { first, last, term, ...link }
    : undefined;
}

function withChunks(view: DataView, size: number, chunks: readonly Chunk[]): GroupRecord | string {
  if (chunks.length === 0) return "holds bytes that are not whole entries";
  const kind = view.getUint32(KIND, true);
  const type = kind === RecordKind.entries || kind === RecordKind.sealed ? "append" : "copy";
  const isSealed = kind !== RecordKind.entries && kind !== RecordKind.copied;
  return { group: view.getUint32(GROUP, true), size, type, chunks, isSealed };
}

function isSealedKind(kind: number): boolean {
  return kind === RecordKind.sealed || kind === RecordKind.sealedCopy;
}

/** An entry's checksum in a seal. It depends on the entry's place, so the same bytes elsewhere do not pass. */
function checksumOf(entry: Uint8Array, seal: number, nth: number): number {
  return (crc32c(entry) ^ (seal + nth)) >>> 0;
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
