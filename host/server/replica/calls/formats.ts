/** The two formats of calls: JSON for any language, and CBOR for exact values. */

import * as cbor from "#included/cborg";
import { reasonOf } from "../../../base/fs-errors.js";
import { CBOR_TYPE } from "../../../client/replica/protocol.js";
import { badRequest } from "../../../http/http-error.js";
import { checkData, decodeData, encodeData, TAG_DECODERS } from "../../../machine/codec.js";
import type { RequestContext } from "../../net/http/route.js";

/** The time for a bigint grows with the square of its length. */
const MAX_BIGINT_BYTES = 256;
const decoder = new TextDecoder("utf-8", { fatal: true });
const FROM_OUTSIDE = {
  tags: {
    ...TAG_DECODERS,
    [cbor.TAG_BIGINT_POS]: (decode: () => unknown) => magnitudeOf(decode()),
    [cbor.TAG_BIGINT_NEG]: (decode: () => unknown) => -1n - magnitudeOf(decode()),
  },
};

export interface Format {
  readonly name: string;
  readonly type: string;
  decode(bytes: Uint8Array): unknown;
  encode(value: unknown): Uint8Array | string;
  /** Turns CBOR into the data of a server-sent event. */
  eventData(bytes: Uint8Array): string;
}

export const JSON_FORMAT: Format = {
  name: "JSON",
  type: "application/json; charset=utf-8",
  decode: (bytes) => JSON.parse(decoder.decode(bytes)),
  encode: (value) => `${JSON.stringify(value, toJson)}\n`,
  eventData: (bytes) => JSON.stringify(decodeData(bytes) ?? null, toJson),
};

export const CBOR_FORMAT: Format = {
  name: "CBOR",
  type: CBOR_TYPE,
  decode: (bytes) => cbor.decode(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length), FROM_OUTSIDE),
  encode: encodeData,
  eventData: (bytes) => Buffer.from(bytes).toString("base64"),
};

/** Any other type counts as JSON, because `curl -d` names that of a form. */
export function requestFormat(context: RequestContext): Format {
  return context.header("content-type")?.toLowerCase().startsWith(CBOR_TYPE) === true ? CBOR_FORMAT : JSON_FORMAT;
}

export function responseFormat(context: RequestContext): Format {
  const accepted = context.header("accept") ?? "";
  if (accepted.includes(CBOR_TYPE)) return CBOR_FORMAT;
  return accepted.includes("application/json") ? JSON_FORMAT : requestFormat(context);
}

/**
 * No bytes are the input `undefined`.
 * @throws {HttpError} if the input is malformed, or too deep for a schema and the log
 */
export function decodeInput(format: Format, bytes: Uint8Array): unknown {
  try {
    const input = bytes.length === 0 ? undefined : format.decode(bytes);
    checkData(input, "it exceeds a limit", "input");
    return input;
  } catch (error) {
    throw badRequest(
      `the input cannot be read as ${format.name}: ${error instanceof RangeError ? "it is nested too deeply" : reasonOf(error)}`,
    );
  }
}

function magnitudeOf(bytes: unknown): bigint {
  if (bytes instanceof Uint8Array && bytes.length <= MAX_BIGINT_BYTES)
    return BigInt(`0x0${Buffer.from(bytes).toString("hex")}`);
  throw new Error(`a bigint has at most ${MAX_BIGINT_BYTES} bytes`);
}

function toJson(_key: string, value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64");
  if (value instanceof Set) return [...value];
  if (!(value instanceof Map)) return value;
  const keys = [...value.keys()];
  const isRecord = keys.every((key) => typeof key === "string") || keys.every((key) => typeof key === "number");
  return isRecord ? Object.fromEntries(value) : [...value];
}
