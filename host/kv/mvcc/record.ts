/**
 * A record in the memory of the store: a header of u32 words, little-endian, then the key, then the value:
 *
 *   previous    the previous record of the same key; 0 if there is none, or it is no longer needed
 *   jump        an earlier one, see {@link RecordLog.at}; it may point to memory that has been freed since
 *   depth       the number of earlier records of the key
 *   version     how many times the key has been set since it was created; 0 if the record deletes it
 *   revision, created, index (48 bits each: three low words, then the high halves, with the flags)
 *   length of the value, length of the key; and the lease as 8 bytes, if there is one
 */

export const PREVIOUS = 0;
export const JUMP = 4;
export const DEPTH = 8;
const VERSION = 12;
const REVISION = 16;
const CREATED = 20;
const INDEX = 24;
/** The offsets of four u16 fields: the high parts of revision, created and index, and the flags. */
const REVISION_HIGH = 28;
const CREATED_HIGH = 30;
const INDEX_HIGH = 32;
const FLAGS = 34;
const VALUE_LENGTH = 36;
const KEY_LENGTH = 40;
/** Bytes of a record besides key, value and lease. */
export const HEADER_BYTES = 44;
const LEASE_BYTES = 8;
/** Records begin at multiples of this. */
export const UNIT_BYTES = 8;

const HAS_LEASE = 1;
const DEAD = 2;
const TWO_TO_32 = 2 ** 32;

/** The content of a record. */
export interface RecordFields {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The change's number. */
  readonly revision: number;
  /** The number of the change that created the key; 0 if this one deletes it. */
  readonly created: number;
  /** How many times the key has been set since it was created; 0 if the record deletes it. */
  readonly version: number;
  /** The log entry that made the change. */
  readonly index: number;
  readonly lease: bigint;
}

export const MARK_BYTES = 4 << 10;

/** The memory of a segment, and its owner (allocator.ts). */
export interface Block {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

export class Segment implements Block {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** Bytes that are taken. */
  end = 0;
  /** Bytes of records that are not dead. */
  live = 0;
  /** The revision of the last record. */
  lastRevision = 0;
  /** Where some of the records begin, about {@link MARK_BYTES} apart: a search need not look at all of them. */
  readonly marks: number[] = [];
  /** The segments with the next changes and with the ones before, among those whose memory is still needed. */
  next: Segment | undefined;
  before: Segment | undefined;
  /** Whether nothing more is appended, and the order of its records does not matter. */
  isSettled = false;

  constructor(
    readonly id: number,
    /** The segment's sequence number. Unlike its id, it is never reused. */
    readonly birth: number,
    readonly block: Block,
  ) {
    this.bytes = block.bytes;
    this.view = block.view;
  }
}

/** Writes all of a record except its links. */
export function writeRecord({ bytes, view }: Block, at: number, fields: RecordFields): void {
  const { created, index, key, lease, revision, value, version } = fields;
  view.setUint32(at + VERSION, version, true);
  put48(view, at + REVISION, at + REVISION_HIGH, revision);
  put48(view, at + CREATED, at + CREATED_HIGH, created);
  put48(view, at + INDEX, at + INDEX_HIGH, index);
  view.setUint16(at + FLAGS, lease === 0n ? 0 : HAS_LEASE, true);
  view.setUint32(at + VALUE_LENGTH, value.length, true);
  view.setUint32(at + KEY_LENGTH, key.length, true);
  let data = at + HEADER_BYTES;
  if (lease !== 0n) {
    view.setBigInt64(data, lease, true);
    data += LEASE_BYTES;
  }
  bytes.set(key, data);
  bytes.set(value, data + key.length);
}

/** The key without a copy, only for this tick of the event loop: afterwards, the memory may be reused. */
export function keyIn({ bytes, view }: Block, at: number): Uint8Array {
  const data = keyOffset(view, at);
  return bytes.subarray(data, data + keyLength(view, at));
}

/** The value, like {@link keyIn}. */
export function valueIn({ bytes, view }: Block, at: number): Uint8Array {
  const data = keyOffset(view, at) + keyLength(view, at);
  return bytes.subarray(data, data + view.getUint32(at + VALUE_LENGTH, true));
}

export function leaseIn({ view }: Block, at: number): bigint {
  return hasLease(view, at) ? view.getBigInt64(at + HEADER_BYTES, true) : 0n;
}

export function versionIn({ view }: Block, at: number): number {
  return view.getUint32(at + VERSION, true);
}

export function revisionIn({ view }: Block, at: number): number {
  return get48(view, at + REVISION, at + REVISION_HIGH);
}

export function createdIn({ view }: Block, at: number): number {
  return get48(view, at + CREATED, at + CREATED_HIGH);
}

export function indexIn({ view }: Block, at: number): number {
  return get48(view, at + INDEX, at + INDEX_HIGH);
}

/** Bytes of key and value together. */
export function dataBytesIn({ view }: Block, at: number): number {
  return keyLength(view, at) + view.getUint32(at + VALUE_LENGTH, true);
}

/** The length of the record in bytes. */
export function sizeIn({ view }: Block, at: number): number {
  return recordSize(keyLength(view, at), view.getUint32(at + VALUE_LENGTH, true), hasLease(view, at));
}

export function isDeadIn({ view }: Block, at: number): boolean {
  return (view.getUint16(at + FLAGS, true) & DEAD) !== 0;
}

/** Sets the flag that says that a record is no longer needed. */
export function markDead({ view }: Block, at: number): void {
  view.setUint16(at + FLAGS, view.getUint16(at + FLAGS, true) | DEAD, true);
}

export function recordSize(key: number, value: number, leased: boolean): number {
  return roundUp(HEADER_BYTES + (leased ? LEASE_BYTES : 0) + key + value);
}

export function roundUp(bytes: number): number {
  return Math.ceil(bytes / UNIT_BYTES) * UNIT_BYTES;
}

export function keyLength(view: DataView, at: number): number {
  return view.getUint32(at + KEY_LENGTH, true);
}

/** Where the key begins. */
export function keyOffset(view: DataView, at: number): number {
  return at + HEADER_BYTES + (hasLease(view, at) ? LEASE_BYTES : 0);
}

function hasLease(view: DataView, at: number): boolean {
  return (view.getUint16(at + FLAGS, true) & HAS_LEASE) !== 0;
}

function put48(view: DataView, low: number, high: number, value: number): void {
  // These keep the low bits of a whole number, and drop a fraction.
  view.setUint32(low, value, true);
  view.setUint16(high, value / TWO_TO_32, true);
}

function get48(view: DataView, low: number, high: number): number {
  return view.getUint16(high, true) * TWO_TO_32 + view.getUint32(low, true);
}
