/**
 * The memory of the store: every change of a key is a record (record.ts). It is appended after the one before, and its content
 * never changes. Records are in segments outside of the JavaScript heap, so millions of them cost the garbage collector nothing.
 *
 * A record's address is a number: the segment's id in the upper 15 bits, and in the lower 17 where it begins, in units of 8
 * bytes. 0 is no address.
 */

import { type Allocator, OWN_BUFFERS } from "./allocator.js";
import { headOf } from "./key-order.js";
import { copyOf } from "./pooled-bytes.js";
import {
  createdIn,
  DEPTH,
  dataBytesIn,
  indexIn,
  isDeadIn,
  JUMP,
  keyIn,
  keyLength,
  keyOffset,
  leaseIn,
  MARK_BYTES,
  markDead,
  PREVIOUS,
  type RecordFields,
  recordSize,
  revisionIn,
  roundUp,
  Segment,
  sizeIn,
  UNIT_BYTES,
  valueIn,
  versionIn,
  writeRecord,
} from "./record.js";

export { HEADER_BYTES, type RecordFields, type Segment } from "./record.js";

const SEGMENT_BITS = 17;
/** The segment size, in which records begin. A longer record has a segment of its own size. */
const SEGMENT_BYTES = UNIT_BYTES << SEGMENT_BITS;
/** Segments of a small store are smaller, so that it has several and little is unused. */
const FIRST_SEGMENT_BYTES = 8192;
const SEGMENTS_AT_LEAST = 8;
const OFFSET_MASK = (1 << SEGMENT_BITS) - 1;
/** The maximum number of segments: 32 GiB in all. */
const MAX_SEGMENTS = 1 << 15;
/** A record's depth wraps around at this number, so a key may be written any number of times. */
const DEPTHS = 1 << 30;

/** The position of a record. */
export type Address = number;

export class RecordLog {
  /** Segments in use, by id. */
  readonly #segments: (Segment | undefined)[] = [undefined];
  readonly #freeIds: number[] = [];
  #births = 0;
  #bytes = 0;
  #live = 0;

  constructor(readonly allocator: Allocator = OWN_BUFFERS) {}

  /** Bytes of memory taken. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Bytes of records that are not dead. */
  get live(): number {
    return this.#live;
  }

  /**
   * Appends to `segment`, or to another one if there is no room.
   * @returns the address; {@link segmentOf} gives its segment
   */
  append(segment: Segment | undefined, fields: RecordFields, previous: Address): Address {
    const { key, lease, revision, value } = fields;
    const size = recordSize(key.length, value.length, lease !== 0n);
    const target = segment !== undefined && hasRoom(segment, size) ? segment : this.#open(size);
    const at = target.end;
    const { view } = target;
    view.setUint32(at + PREVIOUS, previous, true);
    view.setUint32(at + JUMP, this.#jumpFrom(previous), true);
    view.setUint32(at + DEPTH, previous === 0 ? 0 : (this.depth(previous) + 1) % DEPTHS, true);
    writeRecord(target, at, fields);
    if (at >= target.marks.length * MARK_BYTES) target.marks.push(at);
    target.end += size;
    target.live += size;
    target.lastRevision = revision;
    this.#live += size;
    return this.addressOf(target, at);
  }

  segmentOf(address: Address): Segment {
    const segment = this.#segments[address >>> SEGMENT_BITS];
    if (segment === undefined) throw lostMemory(address);
    return segment;
  }

  /** The address of the record that begins at this byte of a segment. */
  addressOf(segment: Segment, at: number): Address {
    return segment.id * (OFFSET_MASK + 1) + at / UNIT_BYTES;
  }

  previous(address: Address): Address {
    return this.segmentOf(address).view.getUint32(offsetOf(address) + PREVIOUS, true);
  }

  /** Links the record to another previous one, or to none. */
  setPrevious(address: Address, previous: Address): void {
    this.segmentOf(address).view.setUint32(offsetOf(address) + PREVIOUS, previous, true);
  }

  depth(address: Address): number {
    return this.segmentOf(address).view.getUint32(offsetOf(address) + DEPTH, true);
  }

  version(address: Address): number {
    return versionIn(this.segmentOf(address), offsetOf(address));
  }

  revision(address: Address): number {
    return revisionIn(this.segmentOf(address), offsetOf(address));
  }

  created(address: Address): number {
    return createdIn(this.segmentOf(address), offsetOf(address));
  }

  index(address: Address): number {
    return indexIn(this.segmentOf(address), offsetOf(address));
  }

  lease(address: Address): bigint {
    return leaseIn(this.segmentOf(address), offsetOf(address));
  }

  /** A copy of the key. */
  key(address: Address): Uint8Array {
    return copyOf(this.peekKey(address));
  }

  /** A copy of the value. */
  value(address: Address): Uint8Array {
    return copyOf(this.peekValue(address));
  }

  /** The key without a copy, only for this tick of the event loop: afterwards, the memory may be reused. */
  peekKey(address: Address): Uint8Array {
    return keyIn(this.segmentOf(address), offsetOf(address));
  }

  /** The value, like {@link peekKey}. */
  peekValue(address: Address): Uint8Array {
    return valueIn(this.segmentOf(address), offsetOf(address));
  }

  /** The whole content of the record, like {@link peekKey}. */
  peekFields(address: Address): RecordFields {
    return {
      key: this.peekKey(address),
      value: this.peekValue(address),
      revision: this.revision(address),
      created: this.created(address),
      version: this.version(address),
      index: this.index(address),
      lease: this.lease(address),
    };
  }

  /** Bytes of key and value together. */
  dataBytes(address: Address): number {
    return dataBytesIn(this.segmentOf(address), offsetOf(address));
  }

  /** The length of the record in bytes. */
  size(address: Address): number {
    return sizeIn(this.segmentOf(address), offsetOf(address));
  }

  /** The head of a record's key, see {@link headOf}. */
  head(address: Address, from: number): number {
    const { bytes, view } = this.segmentOf(address);
    const at = offsetOf(address);
    const data = keyOffset(view, at);
    return headOf(bytes, data + from, data + keyLength(view, at));
  }

  /** Compares a key with that of a record: below 0 if `key` comes first. The first `from` bytes are known to be equal. */
  compareKey(key: Uint8Array, address: Address, from = 0): number {
    const { bytes, view } = this.segmentOf(address);
    const at = offsetOf(address);
    const data = keyOffset(view, at);
    const length = keyLength(view, at);
    const shared = Math.min(key.length, length);
    for (let i = from; i < shared; i++) {
      const difference = (key[i] ?? 0) - (bytes[data + i] ?? 0);
      if (difference !== 0) return difference;
    }
    return key.length - length;
  }

  /**
   * The newest record of a key that is not above `revision`, beginning with its newest; 0 if there is none.
   *
   * Jumps make this logarithmic, however often the key was written, see {@link joinsJumps}.
   */
  at(newest: Address, revision: number): Address {
    let address = newest;
    while (address !== 0 && this.revision(address) > revision) {
      const jump = this.#jump(address);
      address = jump !== 0 && this.revision(jump) > revision ? jump : this.previous(address);
    }
    return address;
  }

  /**
   * The record whose previous one is `address`, searched from the newest of the key; 0 if `address` is the newest
   * itself.
   */
  successor(newest: Address, address: Address): Address {
    const revision = this.revision(address);
    let next = newest;
    if (next === address) return 0;
    for (;;) {
      const jump = this.#jump(next);
      const previous = jump !== 0 && this.revision(jump) > revision ? jump : this.previous(next);
      if (previous === address) return next;
      if (previous === 0) throw new Error("a record of the store has lost its successor");
      next = previous;
    }
  }

  isDead(address: Address): boolean {
    return isDeadIn(this.segmentOf(address), offsetOf(address));
  }

  /** Marks a record as dead, and no longer counts its bytes as live. */
  kill(address: Address): void {
    const segment = this.segmentOf(address);
    const at = offsetOf(address);
    const size = sizeIn(segment, at);
    markDead(segment, at);
    segment.live -= size;
    this.#live -= size;
  }

  /** Lets go of a segment. Its memory stays for as long as a result refers to it. */
  free(segment: Segment): void {
    this.#segments[segment.id] = undefined;
    this.#freeIds.push(segment.id);
    this.#bytes -= segment.bytes.length;
    this.#live -= segment.live;
  }

  #open(size: number): Segment {
    const id = this.#freeIds.pop() ?? this.#segments.length;
    if (id >= MAX_SEGMENTS) throw new RangeError("the store has reached its limit of 32 GiB: delete keys, and compact");
    const usual = Math.min(SEGMENT_BYTES, Math.max(FIRST_SEGMENT_BYTES, roundUp(this.#live / SEGMENTS_AT_LEAST)));
    const length = Math.max(usual, size);
    const block = this.allocator.take("records", length, (buffer, offset) => ({
      bytes: new Uint8Array(buffer, offset, length),
      view: new DataView(buffer, offset, length),
    }));
    const segment = new Segment(id, ++this.#births, block);
    this.#segments[id] = segment;
    this.#bytes += segment.bytes.length;
    return segment;
  }

  #jumpFrom(previous: Address): Address {
    if (previous === 0 || !joinsJumps(this.depth(previous))) return previous;
    const first = this.#jump(previous);
    const second = first === 0 ? 0 : this.#jump(first);
    return second === 0 ? previous : second;
  }

  /** The target of a record's jump; 0 if there is none, or if that memory was freed: newer records may use it now. */
  #jump(address: Address): Address {
    const segment = this.segmentOf(address);
    const jump = segment.view.getUint32(offsetOf(address) + JUMP, true);
    if (jump === 0) return 0;
    const target = this.#segments[jump >>> SEGMENT_BITS];
    return target !== undefined && target.birth <= segment.birth ? jump : 0;
  }
}

/**
 * Whether the jump of a record is as long as the one before it and the one before that together: that is so if these are
 * equally long. Otherwise it is a single step (E. Myers, An applicative random-access stack, 1983). The depth of the record
 * before says it: it is a sum of lengths 1, 3, 7, 15..., the greatest first, of which the last two are those of the jumps.
 */
function joinsJumps(depth: number): boolean {
  let last = 0;
  for (let left = depth; left > 0; ) {
    const length = (1 << (31 - Math.clz32(left + 1))) - 1;
    left -= length;
    if (left === 0) return length === last;
    last = length;
  }
  return false;
}

/** The error for an address in freed memory. Inlined, V8 would format the address each time, needed or not. */
function lostMemory(address: Address): Error {
  return new Error(`the store refers to memory that it has given back, at ${address}`);
}

/** Where a record begins in its segment. */
export function offsetOf(address: Address): number {
  return (address & OFFSET_MASK) * UNIT_BYTES;
}

function hasRoom(segment: Segment, size: number): boolean {
  return segment.end + size <= segment.bytes.length;
}
