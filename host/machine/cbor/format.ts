/** The numbers of CBOR (RFC 8949) that the encoder and the decoder share. */

/** The major types, in the upper three bits of an item's first byte. */
export const [UNSIGNED, NEGATIVE, BYTES, TEXT, ARRAY, MAP, TAG] = [0x00, 0x20, 0x40, 0x60, 0x80, 0xa0, 0xc0];
/** Values of the lower five bits of an item's first byte: its argument follows in 1 byte, or in 8 bytes. */
export const [ONE_BYTE, EIGHT_BYTES] = [24, 27];
export const FALSE = 0xf4;
/** CBOR's simple values, in the order of their codes, from FALSE on. */
export const CONSTANTS: readonly unknown[] = [false, true, null, undefined];
export const [FLOAT16, FLOAT32, FLOAT64] = [0xf9, 0xfa, 0xfb];

export const Tag = {
  /** A date, in seconds since 1970. */
  DATE: 1,
  BIGINT: 2,
  NEGATIVE_BIGINT: 3,
  SET: 258,
  MAP: 259,
  /** JSON in a byte string. It carries a string with half of a surrogate pair, which UTF-8 cannot. */
  JSON: 262,
  /** A private tag: an object without a prototype, as a list of pairs. */
  DICTIONARY: 0x4d52_0001,
} as const;

export const LONE_SURROGATE = /\p{Surrogate}/u;
export const MAX_ASCII = 0x7f;
/** From this length on, the native conversion of a string is faster than a loop. */
export const LONG_TEXT = 64;
