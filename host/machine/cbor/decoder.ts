/** Reads what the encoder writes, without cborg's object for each token. A rare value, and any malformed byte, is left to cborg as a whole. */

import { isBytes } from "../../base/checks.js";
import {
  ARRAY,
  BYTES,
  CONSTANTS,
  EIGHT_BYTES,
  FALSE,
  FLOAT16,
  FLOAT32,
  FLOAT64,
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

/** The result of {@link decodeDirectly} for bytes that it leaves to cborg. */
export const UNSUPPORTED = Symbol("unsupported");

const MAX_DEPTH = 64;
/** The most items that are allocated in advance: an array's length is only a claim until they have been read. */
const MAX_PREALLOCATED_ITEMS = 1024;
const MAX_BIGINT_BYTES = 32;
const CACHED_KEYS = 1024;
const textDecoder = new TextDecoder("utf-8", { ignoreBOM: true });
const float = new DataView(new ArrayBuffer(8));
/** A cache of recent short ASCII keys, by a hash. The engine must intern each new string that names a property. */
const recentKeys = new Array<string>(CACHED_KEYS).fill("");

class Decoder {
  at = 0;

  constructor(private readonly bytes: Uint8Array) {}

  value(depth: number, isKey = false): unknown {
    const first = this.#byte();
    if (first >= FALSE) return first < FALSE + CONSTANTS.length ? CONSTANTS[first - FALSE] : this.#float(first);
    const type = first & 0xe0;
    const argument = this.#argument(first & 0x1f);
    if (argument >= Number.MAX_SAFE_INTEGER || depth > MAX_DEPTH) return UNSUPPORTED;
    if (type === UNSIGNED) return argument;
    if (type === NEGATIVE) return -1 - argument;
    if (type === TAG) return this.#tagged(argument, depth + 1);
    if (!this.#has(argument)) return UNSUPPORTED;
    if (type === TEXT) return isKey && argument < LONG_TEXT ? this.#key(argument) : this.#text(argument);
    if (type === MAP) return this.#object(argument, depth + 1);
    if (type === ARRAY) return this.#array(argument, depth + 1);
    if (type !== BYTES) return UNSUPPORTED;
    // A view would show a handler the bytes around it, which differ between members.
    this.at += argument;
    return this.bytes.slice(this.at - argument, this.at);
  }

  #object(size: number, depth: number): object | typeof UNSUPPORTED {
    const object: Record<string, unknown> = {};
    for (let left = size; left > 0; left--) {
      const key = this.value(depth, true);
      // An assignment to that key would set the prototype.
      if (typeof key !== "string" || key === "__proto__") return UNSUPPORTED;
      const item = this.value(depth);
      if (item === UNSUPPORTED) return item;
      object[key] = item;
    }
    return object;
  }

  #array(length: number, depth: number): unknown[] | typeof UNSUPPORTED {
    const array = new Array<unknown>(Math.min(length, MAX_PREALLOCATED_ITEMS));
    for (let i = 0; i < length; i++) {
      const item = this.value(depth);
      if (item === UNSUPPORTED || !this.#has(0)) return UNSUPPORTED;
      array[i] = item;
    }
    return array;
  }

  #tagged(tag: number, depth: number): unknown {
    if (tag === Tag.MAP) return this.#map(depth);
    const content = this.value(depth);
    if (tag === Tag.DATE && typeof content === "number") return dateOf(content);
    if (tag === Tag.SET && Array.isArray(content)) return new Set(content);
    if (tag === Tag.DICTIONARY && Array.isArray(content) && content.every(isField)) return dictionaryOf(content);
    const isBigint = tag === Tag.BIGINT || tag === Tag.NEGATIVE_BIGINT;
    if (!isBigint || !isBytes(content) || content.length > MAX_BIGINT_BYTES) return UNSUPPORTED;
    const magnitude = content.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
    return tag === Tag.BIGINT ? magnitude : -1n - magnitude;
  }

  #map(depth: number): Map<unknown, unknown> | typeof UNSUPPORTED {
    const first = this.#byte();
    const size = this.#argument(first & 0x1f);
    if ((first & 0xe0) !== MAP || !this.#has(size)) return UNSUPPORTED;
    const map = new Map<unknown, unknown>();
    for (let left = size; left > 0; left--) {
      const key = this.value(depth);
      const item = key === UNSUPPORTED ? key : this.value(depth);
      if (item === UNSUPPORTED || !this.#has(0)) return UNSUPPORTED;
      map.set(key, item);
    }
    return map;
  }

  #key(length: number): string {
    const { at, bytes } = this;
    const slot = (31 * (31 * length + (bytes[at] ?? 0)) + (bytes[at + length - 1] ?? 0)) % CACHED_KEYS;
    const recent = recentKeys[slot] ?? "";
    let isSame = recent.length === length;
    for (let i = 0; isSame && i < length; i++) isSame = recent.charCodeAt(i) === bytes[at + i];
    const key = isSame ? recent : this.#text(length);
    if (!isSame && key.length === length) recentKeys[slot] = key;
    this.at = at + length;
    return key;
  }

  #text(length: number): string {
    const { at, bytes } = this;
    this.at += length;
    if (length < LONG_TEXT) {
      const codes = new Array<number>(length);
      let bits = 0;
      for (let i = 0; i < length; i++) {
        const code = bytes[at + i] ?? 0;
        codes[i] = code;
        bits |= code;
      }
      if (bits <= MAX_ASCII) return String.fromCharCode(...codes);
    }
    return textDecoder.decode(bytes.subarray(at, at + length));
  }

  #float(first: number): number | typeof UNSUPPORTED {
    if (first === FLOAT16) return fromFloat16(256 * this.#byte() + this.#byte());
    if (first !== FLOAT32 && first !== FLOAT64) return UNSUPPORTED;
    for (let at = 0; at < (first === FLOAT32 ? 4 : 8); at++) float.setUint8(at, this.#byte());
    return first === FLOAT32 ? float.getFloat32(0) : float.getFloat64(0);
  }

  #argument(bits: number): number {
    if (bits < ONE_BYTE) return bits;
    if (bits > EIGHT_BYTES) return Number.POSITIVE_INFINITY;
    let argument = 0;
    for (let left = 1 << (bits - ONE_BYTE); left > 0; left--) argument = 256 * argument + this.#byte();
    return argument;
  }

  /** Whether this many items can follow. Each takes at least a byte. */
  #has(count: number): boolean {
    return this.at + count <= this.bytes.length;
  }

  /** Reads the next byte. Past the end it gives 0, and {@link decodeDirectly} notices the overrun. */
  #byte(): number {
    return this.bytes[this.at++] ?? 0;
  }
}

export function decodeDirectly(given: Uint8Array): unknown {
  // The slices of a Buffer are no copies.
  const bytes = given.constructor === Uint8Array ? given : new Uint8Array(given.buffer, given.byteOffset, given.length);
  const decoder = new Decoder(bytes);
  const value = decoder.value(0);
  return decoder.at === bytes.length ? value : UNSUPPORTED;
}

/** Makes a Date from seconds since 1970. It rounds to whole ms, because a fraction of a second is not exact. */
export function dateOf(seconds: number): Date {
  return new Date(Math.round(seconds * 1000));
}

export function dictionaryOf(fields: Iterable<readonly [string, unknown]>): object {
  return Object.setPrototypeOf(Object.fromEntries(fields), null);
}

function isField(item: unknown): item is [string, unknown] {
  return Array.isArray(item) && typeof item[0] === "string";
}

function fromFloat16(bits: number): number {
  const [sign, exponent, fraction] = [bits >= 0x8000 ? -1 : 1, (bits >> 10) & 0x1f, bits & 0x3ff];
  if (exponent === 0x1f) return fraction === 0 ? sign * Number.POSITIVE_INFINITY : Number.NaN;
  return (sign * (exponent === 0 ? fraction : (1024 + fraction) * (1 << (exponent - 1)))) / 2 ** 24;
}
