/** The two formats of calls: JSON for any language, and CBOR for exact values. */

import { concat } from "../base/bytes.js";
import { reasonOf } from "../base/fs-errors.js";
import { isInstance } from "../base/realms.js";
import { CBOR_TYPE, type Reply } from "../client/replica/protocol.js";
import { FREE_RESPONSE_BYTES } from "../http/backpressure.js";
import { badRequest } from "../http/http-error.js";
import type { HttpRequest } from "../http/message.js";
import { checkData, decodeData, decodeUntrusted, encodeData } from "../machine/codec.js";
import { encodeBase64, encodeJson } from "../machine/json.js";
import type { Body } from "./call-target.js";

const decoder = new TextDecoder("utf-8", { fatal: true });
const encoder = new TextEncoder();
/** `{ result: [` in CBOR, up to the list's length in two bytes. */
const CBOR_LIST_START = Uint8Array.of(0xa1, 0x66, ...encoder.encode("result"), 0x99);

export interface Format {
  readonly name: string;
  readonly type: string;
  decode(bytes: Uint8Array): unknown;
  encode(reply: Reply): Body;
  /** Joins encoded replies into the reply to their batch. */
  join(replies: readonly Body[]): Body;
  /** Turns CBOR into the data of a server-sent event. */
  eventData(bytes: Uint8Array): string;
}

export const JSON_FORMAT: Format = {
  name: "JSON",
  type: "application/json; charset=utf-8",
  decode: (bytes) => JSON.parse(decoder.decode(bytes)),
  encode(reply) {
    const text = `${encodeJson(reply)}\n`;
    // A long text would stay on the heap while a slow client reads it.
    return text.length > FREE_RESPONSE_BYTES ? bytesOf(text) : text;
  },
  join: (replies) =>
    concat(['{"result":[', ...replies.flatMap((reply, at) => (at > 0 ? [",", reply] : [reply])), "]}\n"].map(bytesOf)),
  eventData: (bytes) => encodeJson(decodeData(bytes)),
};

export const CBOR_FORMAT: Format = {
  name: "CBOR",
  type: CBOR_TYPE,
  decode: decodeUntrusted,
  encode: encodeData,
  join: (replies) =>
    concat([CBOR_LIST_START, Uint8Array.of(replies.length >> 8, replies.length), ...replies.map(bytesOf)]),
  eventData: encodeBase64,
};

/** The format of a request's body. Any type but CBOR counts as JSON, because `curl -d` sends the type of a form. */
export function requestFormat({ headers }: HttpRequest): Format {
  return headers["content-type"]?.toLowerCase().startsWith(CBOR_TYPE) === true ? CBOR_FORMAT : JSON_FORMAT;
}

export function responseFormat(request: HttpRequest): Format {
  const { accept = "" } = request.headers;
  if (accept.includes(CBOR_TYPE)) return CBOR_FORMAT;
  return accept.includes("application/json") ? JSON_FORMAT : requestFormat(request);
}

/**
 * Decodes a call's input. An empty body is the input `undefined`.
 * @throws {HttpError} if the input is malformed, or too deep for a schema and the log
 */
export function decodeInput(format: Format, bytes: Uint8Array): unknown {
  try {
    const input = bytes.length === 0 ? undefined : format.decode(bytes);
    checkData(input, "it exceeds a limit", "input");
    return input;
  } catch (error) {
    throw badRequest(
      `the input cannot be read as ${format.name}: ${isInstance(error, RangeError) ? "it is nested too deeply" : reasonOf(error)}`,
    );
  }
}

export function bytesOf(body: Body): Uint8Array {
  return typeof body === "string" ? encoder.encode(body) : body;
}
