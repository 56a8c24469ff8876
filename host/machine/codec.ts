/** The codec of inputs and results: CBOR (RFC 8949), with tags for the plain data that has no type of its own there. */

import * as cbor from "#included/cborg";
import { isSimpleData, walk } from "./plain-data.js";
import { decodeSmall, encodeSmall, UNSUPPORTED } from "./small-cbor.js";

/** The encoder and the decoder are recursive. */
const MAX_DEPTH = 256;
/** An object counts each time that it occurs, so a small value with shared parts can be a huge one. */
const MAX_OBJECTS = 1 << 24;
/** Registered: JSON in a byte string. It carries a string with half of a surrogate pair, which UTF-8 cannot. */
const TAG_JSON = 262;
/** Private: an object without a prototype. */
const TAG_DICTIONARY = 0x4d52_0001;
const LONE_SURROGATE = /\p{Surrogate}/u;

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
    LONE_SURROGATE.test(text) ? tagged(TAG_JSON, new TextEncoder().encode(JSON.stringify(text))) : null,
  Object: (object: object, _type, options) => {
    if (Object.getPrototypeOf(object) !== null) return null;
    return tagged(TAG_DICTIONARY, Object.entries(object), options);
  },
};

export const TAG_DECODERS: NonNullable<DecodeOptions["tags"]> = {
  [cbor.TAG_BIGINT_POS]: cbor.bigIntDecoder,
  [cbor.TAG_BIGINT_NEG]: cbor.bigNegIntDecoder,
  [cbor.TAG_MAP]: cbor.mapDecoder,
  [cbor.TAG_SET]: cbor.setDecoder,
  // Seconds with a fraction are not exact.
  [cbor.TAG_DATE_EPOCH]: (decode) => new Date(Math.round((decode() as number) * 1000)),
  [TAG_JSON]: (decode) => JSON.parse(new TextDecoder().decode(decode() as Uint8Array)),
  [TAG_DICTIONARY]: (decode) => Object.setPrototypeOf(Object.fromEntries(decode() as [string, unknown][]), null),
};

/** Keys keep their order, because a command can see it. */
export function encodeOptions(typeEncoders: Readonly<Record<string, TypeEncoder>>): EncodeOptions {
  return { typeEncoders, mapSorter: undefined } as unknown as EncodeOptions;
}

export function tagged(tag: number, content: unknown, options?: EncodeOptions) {
  return [new cbor.Token(cbor.Type.tag, tag), cbor.objectToTokens(content, options)];
}

const ENCODE = encodeOptions(TYPE_ENCODERS);
const DECODE: DecodeOptions = { tags: TAG_DECODERS };

/**
 * @param subject and `root` name the value in an error
 * @throws {DataError} unless the value is plain data
 */
export function checkData(value: unknown, subject: string, root: string): void {
  if (isSimpleData(value)) return;
  let objects = 0;
  const enter = (_: object, depth: number) => {
    if (++objects > MAX_OBJECTS) return `one of more than ${MAX_OBJECTS} objects`;
    return depth < MAX_DEPTH || `nested more than ${MAX_DEPTH} levels deep, or contains itself`;
  };
  for (const _ of walk(value, { subject, root, isState: false, enter }));
}

/** @param value plain data; see {@link checkData} */
export function encodeData(value: unknown): Uint8Array {
  return encodeSmall(value)?.slice() ?? cbor.encode(value, ENCODE);
}

/** Like {@link encodeData}, for a caller that copies the bytes before anything else is encoded. */
export function encodeTransient(value: unknown): Uint8Array {
  return encodeSmall(value) ?? cbor.encode(value, ENCODE);
}

/** The value shares no memory with the bytes. */
export function decodeData(bytes: Uint8Array): unknown {
  const value = decodeSmall(bytes);
  return value === UNSUPPORTED ? cbor.decode(bytes, DECODE) : value;
}

/** @throws {DataError} */
export function copyData(value: unknown, subject: string, root: string): unknown {
  checkData(value, subject, root);
  return typeof value === "object" ? decodeData(encodeTransient(value)) : value;
}
