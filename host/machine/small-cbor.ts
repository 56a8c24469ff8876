/**
 * A shortcut through the codec for the usual inputs and results: small objects and arrays of numbers, ASCII strings and bytes. Every member
 * decodes every input, and cborg makes an object for each token. The bytes are exactly cborg's. Any other value, and any malformed byte, is
 * left to cborg as a whole.
 */

const MAX_BYTES = 4096;
const MAX_DEPTH = 16;
/** The major types of RFC 8949, in the upper three bits of an item's first byte. */
const [UNSIGNED, NEGATIVE, BYTES, TEXT, ARRAY, MAP] = [0x00, 0x20, 0x40, 0x60, 0x80, 0xa0];
/** The lower five bits hold an argument below 24, or say that 1, 2, 4 or 8 bytes with it follow. */
const [ONE_BYTE, EIGHT_BYTES] = [24, 27];
const FALSE = 0xf4;
/** In the order of their codes, from FALSE on. */
const CONSTANTS: readonly unknown[] = [false, true, null, undefined];
const FLOAT64 = 0xfb;
const MAX_ASCII = 0x7f;
/** From this length on, the native conversion of a string is faster than a loop. */
const LONG_TEXT = 64;
const [textEncoder, textDecoder] = [new TextEncoder(), new TextDecoder("utf-8", { ignoreBOM: true })];
const CACHED_KEYS = 1024;
const float = new DataView(new ArrayBuffer(8));

/** The result of {@link decodeSmall} for bytes that it leaves to cborg. */
export const UNSUPPORTED = Symbol("unsupported");

/** Its methods return false for a value that is not supported. */
export class SmallEncoder {
  /** May pass the end of the buffer, which ignores such writes. */
  end = 0;

  /** @param excluded objects that count as not supported */
  constructor(
    readonly bytes = new Uint8Array(MAX_BYTES),
    private readonly excluded?: ReadonlySet<object>,
  ) {}

  /** @returns bytes that are valid until the next call; undefined for a value that is not supported */
  encode(value: unknown): Uint8Array | undefined {
    this.end = 0;
    return this.value(value, 0) ? this.bytes.subarray(0, this.end) : undefined;
  }

  value(value: unknown, depth: number): boolean {
    if (typeof value === "string") return this.#text(value);
    if (typeof value === "number") return this.#number(value);
    if (typeof value === "object" && value !== null) return depth < MAX_DEPTH && this.#object(value, depth + 1);
    const constant = CONSTANTS.indexOf(value);
    return constant >= 0 && this.#byte(FALSE + constant);
  }

  #object(value: object, depth: number): boolean {
    if (this.excluded?.has(value) === true) return false;
    if (value instanceof Uint8Array) {
      if (!this.#head(BYTES, value.length) || this.end + value.length > this.bytes.length) return false;
      this.bytes.set(value, this.end);
      this.end += value.length;
    } else if (Array.isArray(value)) {
      if (!this.#head(ARRAY, value.length)) return false;
      for (const item of value) if (!this.value(item, depth)) return false;
    } else {
      if (Object.getPrototypeOf(value) !== Object.prototype) return false;
      const keys = Object.keys(value);
      if (!this.#head(MAP, keys.length)) return false;
      for (const key of keys)
        if (!this.#text(key) || !this.value((value as Record<string, unknown>)[key], depth)) return false;
    }
    return true;
  }

  #number(value: number): boolean {
    if (Number.isSafeInteger(value) && !Object.is(value, -0))
      return value < 0 ? this.#head(NEGATIVE, -1 - value) : this.#head(UNSIGNED, value);
    // These have shorter forms.
    if (Object.is(Math.fround(value), value)) return false;
    float.setFloat64(0, value);
    this.#byte(FLOAT64);
    for (let at = 0; at < 8; at++) this.#byte(float.getUint8(at));
    return this.end <= this.bytes.length;
  }

  #text(text: string): boolean {
    if (!this.#head(TEXT, text.length) || this.end + text.length > this.bytes.length) return false;
    const { bytes, end } = this;
    this.end += text.length;
    // Only ASCII fits into a byte for each character.
    if (text.length >= LONG_TEXT)
      return textEncoder.encodeInto(text, bytes.subarray(end, this.end)).read === text.length;
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code > MAX_ASCII) return false;
      bytes[end + at] = code;
    }
    return true;
  }

  #head(type: number, argument: number): boolean {
    if (argument < ONE_BYTE) return this.#byte(type | argument);
    const width = argument < 2 ** 8 ? 0 : argument < 2 ** 16 ? 1 : argument < 2 ** 32 ? 2 : 3;
    this.#byte(type | (ONE_BYTE + width));
    for (let at = (1 << width) - 1, rest = argument; at >= 0; at--, rest = Math.floor(rest / 256))
      this.bytes[this.end + at] = rest;
    this.end += 1 << width;
    return this.end <= this.bytes.length;
  }

  #byte(byte: number): boolean {
    this.bytes[this.end++] = byte;
    return this.end <= this.bytes.length;
  }
}

/** Undefined while it is in use: a getter of the value may encode another one. */
let idleEncoder: SmallEncoder | undefined;

/** See {@link SmallEncoder.encode}. */
export function encodeSmall(value: unknown): Uint8Array | undefined {
  const encoder = idleEncoder ?? new SmallEncoder();
  idleEncoder = undefined;
  const bytes = encoder.encode(value);
  idleEncoder = encoder;
  return bytes;
}

/** Recent keys by a hash. The engine looks a new string up before it can name a property. */
const recentKeys = new Array<string>(CACHED_KEYS).fill("");

class Decoder {
  at = 0;

  constructor(private readonly bytes: Uint8Array) {}

  value(depth: number, isKey = false): unknown {
    const first = this.#byte();
    if (first >= FALSE && first < FALSE + CONSTANTS.length) return CONSTANTS[first - FALSE];
    if (first === FLOAT64) {
      for (let at = 0; at < 8; at++) float.setUint8(at, this.#byte());
      return float.getFloat64(0);
    }
    const type = first & 0xe0;
    const argument = this.#argument(first & 0x1f);
    if (argument >= Number.MAX_SAFE_INTEGER) return UNSUPPORTED;
    if (type === UNSIGNED) return argument;
    if (type === NEGATIVE) return -1 - argument;
    // Each item takes at least a byte.
    if (this.at + argument > this.bytes.length || depth > MAX_DEPTH) return UNSUPPORTED;
    if (type === TEXT) return isKey ? this.#key(argument) : this.#text(argument);
    if (type === MAP) return this.#object(argument, depth + 1);
    if (type === ARRAY) return this.#array(argument, depth + 1);
    if (type !== BYTES) return UNSUPPORTED;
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
    const array = new Array<unknown>(length);
    for (let i = 0; i < length; i++) {
      array[i] = this.value(depth);
      if (array[i] === UNSUPPORTED) return UNSUPPORTED;
    }
    return array;
  }

  #key(length: number): string | typeof UNSUPPORTED {
    const { at, bytes } = this;
    const slot = (31 * (31 * length + (bytes[at] ?? 0)) + (bytes[at + length - 1] ?? 0)) % CACHED_KEYS;
    const recent = recentKeys[slot] ?? "";
    let isSame = recent.length === length;
    for (let i = 0; isSame && i < length; i++) isSame = recent.charCodeAt(i) === bytes[at + i];
    const key = isSame ? recent : this.#text(length);
    if (key !== UNSUPPORTED) recentKeys[slot] = key;
    this.at = at + length;
    return key;
  }

  #text(length: number): string | typeof UNSUPPORTED {
    if (length >= LONG_TEXT) {
      this.at += length;
      const text = textDecoder.decode(this.bytes.subarray(this.at - length, this.at));
      return text.length === length ? text : UNSUPPORTED;
    }
    const codes = new Array<number>(length);
    for (let i = 0; i < length; i++) {
      const code = this.#byte();
      if (code > MAX_ASCII) return UNSUPPORTED;
      codes[i] = code;
    }
    return String.fromCharCode(...codes);
  }

  #argument(bits: number): number {
    if (bits < ONE_BYTE) return bits;
    if (bits > EIGHT_BYTES) return Number.POSITIVE_INFINITY;
    let argument = 0;
    for (let left = 1 << (bits - ONE_BYTE); left > 0; left--) argument = 256 * argument + this.#byte();
    return argument;
  }

  /** Zeros after the end, which {@link decodeSmall} notices. */
  #byte(): number {
    return this.bytes[this.at++] ?? 0;
  }
}

export function decodeSmall(bytes: Uint8Array): unknown {
  // The slices of a Buffer are no copies.
  if (bytes.length > MAX_BYTES || bytes.constructor !== Uint8Array) return UNSUPPORTED;
  const decoder = new Decoder(bytes);
  const value = decoder.value(0);
  return decoder.at === bytes.length ? value : UNSUPPORTED;
}
