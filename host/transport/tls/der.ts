/** Writes DER (X.690), as far as certificates need it. */

const TAG = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  utf8: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;
/** The first year that UTCTime, with its two digits, cannot say (RFC 5280, 4.1.2.5). */
const LONG_YEARS = 2050;

/** A value of any tag. */
export function encode(tag: number, ...contents: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(contents);
  return Buffer.concat([Buffer.of(tag, ...lengthBytes(body.length)), body]);
}

function lengthBytes(length: number): number[] {
  if (length < 0x80) return [length];
  const bytes: number[] = [];
  for (let rest = length; rest > 0; rest = Math.floor(rest / 256)) bytes.unshift(rest % 256);
  return [0x80 | bytes.length, ...bytes];
}

export const sequence = (...items: readonly Uint8Array[]) => encode(TAG.sequence, ...items);
export const set = (...items: readonly Uint8Array[]) => encode(TAG.set, ...items);
export const octetString = (bytes: Uint8Array) => encode(TAG.octetString, bytes);
export const bitString = (bytes: Uint8Array, unusedBits = 0) => encode(TAG.bitString, Buffer.of(unusedBits), bytes);
export const utf8 = (text: string) => encode(TAG.utf8, Buffer.from(text));
export const yes = () => encode(TAG.boolean, Buffer.of(0xff));
/** A constructed value with a context-specific tag, which ASN.1 writes as `[number]`. */
export const tagged = (number: number, ...items: readonly Uint8Array[]) => encode(0xa0 | number, ...items);

/** A number that is not negative, from its bytes, the highest first and not 0. */
export function integer(bytes: Uint8Array): Buffer {
  const isNegative = ((bytes[0] ?? 0) & 0x80) !== 0;
  return encode(TAG.integer, Buffer.alloc(Number(isNegative)), bytes);
}

/** An object identifier from its numbers with dots between them. */
export function oid(text: string): Buffer {
  const [first = 0, second = 0, ...rest] = text.split(".").map(Number);
  return encode(TAG.oid, Buffer.from([40 * first + second, ...rest].flatMap(base128)));
}

function base128(number: number): number[] {
  const digits = [number & 0x7f];
  for (let rest = number >>> 7; rest > 0; rest >>>= 7) digits.unshift(0x80 | (rest & 0x7f));
  return digits;
}

export function time(date: Date): Buffer {
  const digits = `${date.toISOString().replace(/[-:T]|\.\d+/g, "")}`;
  if (date.getUTCFullYear() >= LONG_YEARS) return encode(TAG.generalizedTime, Buffer.from(digits));
  return encode(TAG.utcTime, Buffer.from(digits.slice(2)));
}
