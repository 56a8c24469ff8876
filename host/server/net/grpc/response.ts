/** How calls end on their streams of HTTP/2. */

import { TIME_SLICER } from "../../../base/time-slicer.js";
import { encodeFields } from "../http2/hpack/encoder.js";
import type { Http2Stream } from "../http2/stream.js";
import { Code, type RpcError } from "./status.js";

const HEADERS = { ":status": "200", "content-type": "application/grpc" };
const ENCODED_HEADERS = encodeFields(HEADERS);
const OK_TRAILERS = encodeFields({ "grpc-status": `${Code.OK}` });

/** Answers are about to follow, and then {@link end}. */
export function respond(stream: Http2Stream): void {
  stream.respond(ENCODED_HEADERS);
}

/**
 * Ends a call with its only answer.
 * @returns what the client was told
 */
export function answer(stream: Http2Stream, frame: Uint8Array): Code {
  if (stream.destroyed) return Code.CANCELLED;
  respond(stream);
  stream.write(frame);
  stream.end(OK_TRAILERS);
  return Code.OK;
}

/**
 * The same with a long answer, as fast as the client reads it.
 * @param pieces of its frame
 */
export async function answerLong(stream: Http2Stream, pieces: Iterable<Uint8Array>): Promise<Code> {
  if (stream.destroyed) return Code.CANCELLED;
  respond(stream);
  await writeLong(stream, pieces);
  if (stream.destroyed) return Code.CANCELLED;
  stream.end(OK_TRAILERS);
  return Code.OK;
}

/** Sends pieces of long frames as fast as the client reads them, until it has gone. Other work continues. */
export async function writeLong(stream: Http2Stream, pieces: Iterable<Uint8Array>): Promise<void> {
  for (const piece of pieces) {
    if (!stream.write(piece)) await stream.drained();
    if (!TIME_SLICER.hasTime()) await TIME_SLICER.next();
    if (stream.destroyed) return;
  }
}

/** The same for short frames. They do not wait for long work: they are events. */
export async function writeAll(stream: Http2Stream, pieces: Iterable<Uint8Array>): Promise<void> {
  for (const piece of pieces) {
    if (!stream.write(piece)) await stream.drained();
    if (stream.destroyed) return;
  }
}

/** Ends a call with nothing more than its status. */
export function end(stream: Http2Stream, { code, message }: Pick<RpcError, "code" | "message">): void {
  const trailers = {
    "grpc-status": `${code}`,
    ...(message === "" ? {} : { "grpc-message": encodeMessage(message) }),
  };
  stream.end(encodeFields(stream.hasResponded ? trailers : { ...HEADERS, ...trailers }));
}

/** Percent-encodes "%" and what is no printable ASCII, and nothing else: grpc-js would leave an encoded colon as it is, and clients tell
 * etcd's errors by their texts. */
function encodeMessage(message: string): string {
  return message.replace(/[^ -$&-~]+/gu, encodeURIComponent);
}
