/**
 * Reads and writes binary formats: little-endian numbers, and byte strings with their length in front.
 *
 * Nothing here throws. The first fault is remembered, and everything read after it is zero or empty. So code can read a
 * format from front to back without checking every field, and asks for the fault at the end.
 */

import { expectBytes } from "./checks.js";

const NO_BYTES = new Uint8Array(0);
/** A writer's first buffer in bytes, which is enough for most commands. */
const INITIAL_CAPACITY = 1024;
/**
 * The largest buffer that is kept for the next writer. A writer that has to grow makes a buffer for each doubling, and
 * during a garbage collection each new buffer costs a marking step. The limit therefore covers the longest command of a
 * server.
 */
const MAX_POOLED_BYTES = 4 << 20;
const TWO_TO_32 = 2 ** 32;
/** The high word of the largest number that JavaScript holds exactly. */
const MAX_HIGH_WORD = 2 ** 21 - 1;

export class FieldReader {
  readonly #bytes: Uint8Array;
  #offset = 0;
  #fault: string | undefined;
  #isShort = false;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** The first error in the bytes read so far; undefined if there is none. */
  get fault(): string | undefined {
    return this.#fault;
  }

  /** Whether reading failed because the input ended too early. */
  get isShort(): boolean {
    return this.#isShort;
  }

  /** Bytes that have not been read yet. */
  get left(): number {
    return this.#bytes.length - this.#offset;
  }

  /** Records a fault, unless there already is one. */
  fail(reason: string): void {
    this.#fault ??= reason;
  }

  u8(): number {
    return this.#take(1) ? this.#byte(-1) : 0;
  }

  u16(): number {
    return this.#take(2) ? this.#byte(-2) | (this.#byte(-1) << 8) : 0;
  }

  u32(): number {
    return this.#take(4) ? this.#word(-4) : 0;
  }

  /** A u64 that must be a safe integer. */
  u64(): number {
    if (!this.#take(8)) return 0;
    const high = this.#word(-4);
    if (high <= MAX_HIGH_WORD) return high * TWO_TO_32 + this.#word(-8);
    this.fail("a number is above 2^53 - 1");
    return 0;
  }

  /** Any 64 bits, as a signed number. */
  i64(): bigint {
    if (!this.#take(8)) return 0n;
    const low = this.#word(-8);
    const high = this.#word(-4);
    // Most are 0, and arithmetic with big integers takes long.
    if (low === 0 && high === 0) return 0n;
    return BigInt.asIntN(64, (BigInt(high) << 32n) | BigInt(low));
  }

  /** The next bytes, without a copy: valid as long as the input is. */
  view(length: number): Uint8Array {
    return this.#take(length) ? this.#bytes.subarray(this.#offset - length, this.#offset) : NO_BYTES;
  }

  /** Reads a u32 length and that many bytes, without copying them. */
  part(): Uint8Array {
    return this.view(this.u32());
  }

  /** A copy of a value, which is a u32 length and that many bytes. */
  value(): Uint8Array {
    // Not `slice`, because a Buffer's `slice` does not copy.
    return new Uint8Array(this.part());
  }

  /** Records a fault if any bytes are left unread. */
  end(): void {
    if (this.left > 0) this.fail(`${this.left} bytes follow the end`);
  }

  #take(length: number): boolean {
    if (this.#fault !== undefined) return false;
    if (length > this.left) {
      this.#isShort = true;
      this.fail("the bytes end too early");
      return false;
    }
    this.#offset += length;
    return true;
  }

  /** The u32 at a distance from the current offset. */
  #word(distance: number): number {
    const low = this.#byte(distance) | (this.#byte(distance + 1) << 8);
    return (low | (this.#byte(distance + 2) << 16) | (this.#byte(distance + 3) << 24)) >>> 0;
  }

  /** The byte at a distance from the current offset. */
  #byte(distance: number): number {
    return this.#bytes[this.#offset + distance] ?? 0;
  }
}

/** The memory of the last writer that finished: most writers finish before another one begins. */
let pooled: Uint8Array | undefined;

function takePooled(): Uint8Array {
  const bytes = pooled ?? new Uint8Array(INITIAL_CAPACITY);
  pooled = undefined;
  return bytes;
}

export class FieldWriter {
  #bytes: Uint8Array;
  #length = 0;
  #fault: string | undefined;

  /** @param capacity how many bytes can be written before memory is taken again */
  constructor(capacity?: number) {
    this.#bytes = capacity === undefined ? takePooled() : new Uint8Array(capacity);
  }

  /** The first value that could not be written; undefined if all could. */
  get fault(): string | undefined {
    return this.#fault;
  }

  /** Bytes written so far. */
  get length(): number {
    return this.#length;
  }

  /** Records what cannot be written, unless there already is a fault. */
  fail(reason: string): void {
    this.#fault ??= reason;
  }

  u8(value: number): void {
    this.#extend(1);
    this.#put(-1, value);
  }

  u16(value: number): void {
    this.#extend(2);
    this.#put(-2, value);
    this.#put(-1, value >>> 8);
  }

  u32(value: number): void {
    this.#extend(4);
    this.#put(-4, value);
    this.#put(-3, value >>> 8);
    this.#put(-2, value >>> 16);
    this.#put(-1, value >>> 24);
  }

  /** A u64 from a safe integer. */
  u64(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) this.fail(`a number is ${value}, but must be from 0 to 2^53 - 1`);
    this.u32(value % TWO_TO_32);
    this.u32(Math.floor(value / TWO_TO_32));
  }

  /** Writes the low 64 bits of a bigint. */
  i64(value: bigint): void {
    if (value === 0n) {
      this.u32(0);
      this.u32(0);
      return;
    }
    const bits = BigInt.asUintN(64, value);
    this.u32(Number(bits & 0xffffffffn));
    this.u32(Number(bits >> 32n));
  }

  /** Writes bytes without their length. */
  bytes(bytes: Uint8Array): void {
    expectBytes("what is encoded", bytes);
    this.#extend(bytes.length);
    this.#bytes.set(bytes, this.#length - bytes.length);
  }

  /** Writes a text with one byte for each character, and without its length. */
  latin1(text: string): void {
    this.#extend(text.length);
    for (let at = 0; at < text.length; at++) this.#put(at - text.length, text.charCodeAt(at));
  }

  /** Writes a u32 length and that many bytes. */
  value(value: Uint8Array): void {
    expectBytes("a value", value);
    this.u32(value.length);
    this.bytes(value);
  }

  /** A copy of the written bytes. */
  finish(): Uint8Array {
    const written = this.#bytes.slice(0, this.#length);
    // A copy that was returned before has no room left, and stays its receiver's.
    const hasRoom = this.#bytes.length > this.#length;
    if (hasRoom && this.#bytes.length <= MAX_POOLED_BYTES) pooled = this.#bytes;
    this.#bytes = written;
    return written;
  }

  /** The written bytes, without a copy: the writer cannot be used any more. */
  take(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  #extend(count: number): void {
    this.#length += count;
    if (this.#length <= this.#bytes.length) return;
    // Leave some room: finish() does not reuse a buffer that is exactly full.
    const bytes = new Uint8Array(Math.max(this.#length + INITIAL_CAPACITY, 2 * this.#bytes.length));
    bytes.set(this.#bytes);
    this.#bytes = bytes;
  }

  #put(distance: number, value: number): void {
    this.#bytes[this.#length + distance] = value;
  }
}

export function concat(pieces: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const piece of pieces) {
    bytes.set(piece, offset);
    offset += piece.length;
  }
  return bytes;
}

export function equalBytes(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false;
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return true;
}
