/** The codec of inputs and results: CBOR (RFC 8949), with tags for the plain data that has no type of its own there. */

import * as cbor from "#included/cborg";
import { isBytes } from "../base/checks.js";
import { dateOf, decodeDirectly, dictionaryOf, UNSUPPORTED } from "./cbor/decoder.js";
import { encodeDirectly } from "./cbor/encoder.js";
import { LONE_SURROGATE, Tag } from "./cbor/format.js";
import { cloneData, isPlainData, walk } from "./plain-data.js";

/** The deepest nesting of an input or a result, because the encoder and the decoder are recursive. */
const MAX_DEPTH = 256;
/** The most objects in a value. Each occurrence counts, because shared parts can make a small value a huge one. */
const MAX_OBJECTS = 1 << 24;
/** The longest bigint that a caller may send, because the time to print it grows with the square of its length. */
const MAX_UNTRUSTED_BIGINT_BYTES = 256;

export type EncodeOptions = NonNullable<Parameters<typeof cbor.encode>[1]>;
export type DecodeOptions = NonNullable<Parameters<typeof cbor.decode>[1]>;
export type TypeEncoder = NonNullable<EncodeOptions["typeEncoders"]>[string];

export const TYPE_ENCODERS: Readonly<Record<string, TypeEncoder>> = {
  number: cbor.negativeZeroEncoder,
  bigint: cbor.structBigIntEncoder,
  Date: cbor.dateEncoder,
  Map: cbor.mapEncoder,
  Set: cbor.setEncoder,
  string: (text: string) =>
    LONE_SURROGATE.test(text) ? tagged(Tag.JSON, new TextEncoder().encode(JSON.stringify(text))) : null,
  Object: (object: object, _type, options) => {
    if (Object.getPrototypeOf(object) !== null) return null;
    return tagged(Tag.DICTIONARY, Object.entries(object), options);
  },
};

export const TAG_DECODERS: NonNullable<DecodeOptions["tags"]> = {
  [Tag.BIGINT]: cbor.bigIntDecoder,
  [Tag.NEGATIVE_BIGINT]: cbor.bigNegIntDecoder,
  [Tag.MAP]: cbor.mapDecoder,
  [Tag.SET]: cbor.setDecoder,
  [Tag.DATE]: (decode) => dateOf(decode() as number),
  [Tag.JSON]: (decode) => JSON.parse(new TextDecoder().decode(decode() as Uint8Array)),
  [Tag.DICTIONARY]: (decode) => dictionaryOf(decode() as [string, unknown][]),
};

/** The options for cborg. The keys of objects keep their order, because a command can see it. */
export function encodeOptions(typeEncoders: Readonly<Record<string, TypeEncoder>>): EncodeOptions {
  return { typeEncoders, mapSorter: undefined } as unknown as EncodeOptions;
}

export function tagged(tag: number, content: unknown, options?: EncodeOptions) {
  return [new cbor.Token(cbor.Type.tag, tag), cbor.objectToTokens(content, options)];
}

const ENCODE = encodeOptions(TYPE_ENCODERS);
const DECODE: DecodeOptions = { tags: TAG_DECODERS };
const DECODE_UNTRUSTED: DecodeOptions = {
  tags: {
    ...TAG_DECODERS,
    [Tag.BIGINT]: (decode) => magnitudeOf(decode()),
    [Tag.NEGATIVE_BIGINT]: (decode) => -1n - magnitudeOf(decode()),
  },
};

/** Throws a DataError unless the value is plain data. `subject` and `root` name the value in the error. */
export function checkData(value: unknown, subject: string, root: string): void {
  if (isPlainData(value, MAX_DEPTH, MAX_OBJECTS)) return;
  let objects = 0;
  const enter = (_: object, depth: number) => {
    if (++objects > MAX_OBJECTS) return `one of more than ${MAX_OBJECTS} objects`;
    return depth < MAX_DEPTH || `nested more than ${MAX_DEPTH} levels deep, or contains itself`;
  };
  for (const _ of walk(value, { subject, root, enter }));
}

/** Encodes plain data as CBOR. The value must have passed {@link checkData}. */
export function encodeData(value: unknown): Uint8Array {
  return encodeDirectly(value)?.slice() ?? cbor.encode(value, ENCODE);
}

/** Like {@link encodeData}, for a caller that copies the bytes before anything else is encoded. */
export function encodeTransient(value: unknown): Uint8Array {
  return encodeDirectly(value) ?? cbor.encode(value, ENCODE);
}

/** Decodes trusted CBOR. The value shares no memory with the bytes. */
export function decodeData(bytes: Uint8Array): unknown {
  const value = decodeDirectly(bytes);
  return value === UNSUPPORTED ? cbor.decode(bytes, DECODE) : value;
}

/**
 * Like {@link decodeData}, for a caller's bytes. The value still needs {@link checkData}.
 * @throws if the bytes are malformed; a RangeError if they are nested too deeply
 */
export function decodeUntrusted(bytes: Uint8Array): unknown {
  const value = decodeDirectly(bytes);
  return value === UNSUPPORTED ? cbor.decode(bytes, DECODE_UNTRUSTED) : value;
}

/**
 * Copies plain data, with the result that encoding and decoding would give.
 * @throws {DataError}
 */
export function copyData(value: unknown, subject: string, root: string): unknown {
  checkData(value, subject, root);
  return cloneData(value);
}

function magnitudeOf(bytes: unknown): bigint {
  if (isBytes(bytes) && bytes.length <= MAX_UNTRUSTED_BIGINT_BYTES)
    return BigInt(bytes.reduce((hex, byte) => hex + byte.toString(16).padStart(2, "0"), "0x0"));
  throw new Error(`a bigint has at most ${MAX_UNTRUSTED_BIGINT_BYTES} bytes`);
}
