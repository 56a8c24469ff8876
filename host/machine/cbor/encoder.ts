/**
 * Writes exactly the bytes of cborg, but in one pass: cborg first makes an object for each token. A rare value, such as one from another
 * realm, is not supported here, and the codec leaves it to cborg as a whole.
 */

// biome-ignore-all lint/plugin: values of another realm are left to cborg.

import {
  ARRAY,
  BYTES,
  CONSTANTS,
  FALSE,
  FLOAT16,
  FLOAT32,
  FLOAT64,
  LONE_SURROGATE,
  LONG_TEXT,
  MAP,
  MAX_ASCII,
  NEGATIVE,
  ONE_BYTE,
  TAG,
  Tag,
  TEXT,
  UNSIGNED,
} from "./format.js";

const BASIC_DEPTH = 16;
const MAX_DEPTH = 64;
const INITIAL_BYTES = 4096;
/** The largest buffer that the encoder keeps for the next value. */
const MAX_KEPT_BYTES = 1 << 20;
const MAX_HEAD_BYTES = 9;
/** The most bytes of UTF-8 that one UTF-16 code unit of a string can take. */
const MAX_BYTES_PER_UNIT = 3;
const textEncoder = new TextEncoder();
const float = new DataView(new ArrayBuffer(8));

/**
 * Encodes objects, arrays, bytes, ASCII strings, constants, integers and 64-bit floats into a buffer of a fixed size. The frames of a snapshot
 * depend on which values it supports, so that set must not change. Its methods return false for any other value.
 */
export class BasicEncoder {
  protected end = 0;
  protected readonly maxDepth: number = BASIC_DEPTH;

  /** @param excluded objects that count as not supported */
  constructor(
    protected bytes: Uint8Array,
    private readonly excluded?: ReadonlySet<object>,
  ) {}

  /** Encodes a value. The bytes are valid until the next call; undefined if the value is not supported. */
  encode(value: unknown): Uint8Array | undefined {
    this.end = 0;
    return this.value(value, 0) ? this.bytes.subarray(0, this.end) : undefined;
  }

  /** Encodes a value that the basic encoder does not support. Returns false unless a subclass overrides it. */
  protected other(_value: unknown, _depth: number): boolean {
    return false;
  }

  /** Grows the buffer by at least this many bytes. Returns false unless a subclass overrides it. */
  protected grow(_count: number): boolean {
    return false;
  }

  protected reserve(count: number): boolean {
    return this.end + count <= this.bytes.length || this.grow(count);
  }

  protected value(value: unknown, depth: number): boolean {
    if (typeof value === "string") return this.#ascii(value) || this.other(value, depth);
    if (typeof value === "number") return this.#number(value);
    if (typeof value === "object" && value !== null) return depth < this.maxDepth && this.#object(value, depth + 1);
    const constant = CONSTANTS.indexOf(value);
    return constant >= 0 ? this.#byte(FALSE + constant) : this.other(value, depth);
  }

  protected head(type: number, argument: number): boolean {
    if (argument < ONE_BYTE) return this.#byte(type | argument);
    const width = argument < 2 ** 8 ? 0 : argument < 2 ** 16 ? 1 : argument < 2 ** 32 ? 2 : 3;
    return this.fixed(type | (ONE_BYTE + width), argument, 1 << width);
  }

  /** Writes a first byte, and then an unsigned number in `count` bytes. */
  protected fixed(first: number, argument: number, count: number): boolean {
    if (!this.reserve(1 + count)) return false;
    const { bytes, end } = this;
    bytes[end] = first;
    for (let at = count, rest = argument; at > 0; at--, rest = Math.floor(rest / 256)) bytes[end + at] = rest;
    this.end += 1 + count;
    return true;
  }

  protected float64(value: number): boolean {
    if (!this.reserve(9)) return false;
    float.setFloat64(0, value);
    this.bytes[this.end++] = FLOAT64;
    for (let at = 0; at < 8; at++) this.bytes[this.end++] = float.getUint8(at);
    return true;
  }

  #object(value: object, depth: number): boolean {
    if (this.excluded?.has(value) === true) return false;
    if (Array.isArray(value)) {
      if (!this.head(ARRAY, value.length)) return false;
      for (const item of value) if (!this.value(item, depth)) return false;
    } else if (Object.getPrototypeOf(value) === Object.prototype) {
      const keys = Object.keys(value);
      if (!this.head(MAP, keys.length)) return false;
      for (const key of keys)
        if (!this.value(key, depth) || !this.value((value as Record<string, unknown>)[key], depth)) return false;
    } else if (value instanceof Uint8Array) {
      if (!this.head(BYTES, value.length) || !this.reserve(value.length)) return false;
      this.bytes.set(value, this.end);
      this.end += value.length;
    } else return this.other(value, depth);
    return true;
  }

  #number(value: number): boolean {
    if (Number.isSafeInteger(value) && !Object.is(value, -0))
      return value < 0 ? this.head(NEGATIVE, -1 - value) : this.head(UNSIGNED, value);
    return fitsFloat32(value) ? this.other(value, 0) : this.float64(value);
  }

  /** Writes an ASCII string. Writes nothing, and returns false, if it is not ASCII or does not fit. */
  #ascii(text: string): boolean {
    const start = this.end;
    const fits = this.head(TEXT, text.length) && this.reserve(text.length) && writeAscii(text, this.bytes, this.end);
    this.end = fits ? this.end + text.length : start;
    return fits;
  }

  #byte(byte: number): boolean {
    if (!this.reserve(1)) return false;
    this.bytes[this.end++] = byte;
    return true;
  }
}

/** Encodes plain data of any size. */
class Encoder extends BasicEncoder {
  protected override readonly maxDepth = MAX_DEPTH;

  get capacity(): number {
    return this.bytes.length;
  }

  protected override grow(count: number): boolean {
    const bytes = new Uint8Array(Math.max(2 * this.bytes.length, this.end + count + INITIAL_BYTES));
    bytes.set(this.bytes.subarray(0, this.end));
    this.bytes = bytes;
    return true;
  }

  protected override other(value: unknown, depth: number): boolean {
    if (typeof value === "string") return !LONE_SURROGATE.test(value) && this.#utf8(value);
    if (typeof value === "number") return this.#float(value);
    if (typeof value === "bigint") return this.#bigint(value);
    if (value instanceof Date) return this.head(TAG, Tag.DATE) && this.#float(value.getTime() / 1000);
    if (value instanceof Set) return this.head(TAG, Tag.SET) && this.value([...value], depth);
    if (value instanceof Map) return this.head(TAG, Tag.MAP) && this.#map(value, depth);
    if (typeof value !== "object" || value === null || Object.getPrototypeOf(value) !== null) return false;
    return this.head(TAG, Tag.DICTIONARY) && this.value(Object.entries(value), depth);
  }

  #map(map: ReadonlyMap<unknown, unknown>, depth: number): boolean {
    this.head(MAP, map.size);
    for (const [key, item] of map) if (!this.value(key, depth) || !this.value(item, depth)) return false;
    return true;
  }

  /** Writes any string as UTF-8. The head's size depends on the text's, so the text is written first and then moved. */
  #utf8(text: string): boolean {
    this.reserve(MAX_HEAD_BYTES + MAX_BYTES_PER_UNIT * text.length);
    const start = this.end + MAX_HEAD_BYTES;
    const { written } = textEncoder.encodeInto(text, this.bytes.subarray(start));
    this.head(TEXT, written);
    this.bytes.copyWithin(this.end, start, start + written);
    this.end += written;
    return true;
  }

  #float(value: number): boolean {
    if (!fitsFloat32(value)) return this.float64(value);
    float.setFloat32(0, value);
    const bits = float.getUint32(0);
    const half = Number.isNaN(value) ? 0x7e00 : float16Of(bits);
    return half === undefined ? this.fixed(FLOAT32, bits, 4) : this.fixed(FLOAT16, half, 2);
  }

  #bigint(value: bigint): boolean {
    const digits: number[] = [];
    const hex = (value < 0n ? -1n - value : value).toString(16);
    for (let end = 2 - (hex.length % 2); end <= hex.length; end += 2)
      digits.push(Number.parseInt(hex.substring(end - 2, end), 16));
    return this.head(TAG, value < 0n ? Tag.NEGATIVE_BIGINT : Tag.BIGINT) && this.value(new Uint8Array(digits), 0);
  }
}

/** The encoder to reuse. Undefined while it is in use: a getter of the value may encode another value. */
let idleEncoder: Encoder | undefined;

/** Encodes a value without cborg. The bytes are valid until the next call; undefined if the value is not supported. */
export function encodeDirectly(value: unknown): Uint8Array | undefined {
  const encoder = idleEncoder ?? new Encoder(new Uint8Array(INITIAL_BYTES));
  idleEncoder = undefined;
  const bytes = encoder.encode(value);
  if (encoder.capacity <= MAX_KEPT_BYTES) idleEncoder = encoder;
  return bytes;
}

/** Writes a string's characters as bytes. Returns false if the text is not ASCII. */
function writeAscii(text: string, bytes: Uint8Array, start: number): boolean {
  // Only ASCII fits into a byte for each character.
  if (text.length >= LONG_TEXT)
    return textEncoder.encodeInto(text, bytes.subarray(start, start + text.length)).read === text.length;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > MAX_ASCII) return false;
    bytes[start + at] = code;
  }
  return true;
}

function fitsFloat32(value: number): boolean {
  return Object.is(Math.fround(value), value);
}

/** The bits of a 32-bit float as those of a 16-bit one, if that is exact. Of the subnormal ones, cborg uses only the powers of two. */
function float16Of(bits: number): number | undefined {
  const [sign, exponent, fraction] = [(bits >>> 16) & 0x8000, ((bits >>> 23) & 0xff) - 127, bits & 0x7f_ffff];
  if (exponent >= -14 && exponent <= 15)
    return (fraction & 0x1fff) === 0 ? sign | ((exponent + 15) << 10) | (fraction >>> 13) : undefined;
  if (fraction !== 0) return undefined;
  if (exponent === -127) return sign;
  if (exponent === 128) return sign | 0x7c00;
  return exponent >= -24 && exponent < 0 ? sign | (1 << (24 + exponent)) : undefined;
}
