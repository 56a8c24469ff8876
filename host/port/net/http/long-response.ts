/** Long JSON responses, which are made and sent in pieces. */

import { joined, sendPieces } from "../../../http/backpressure.js";
import type { HttpResponse } from "../../../http/message.js";
import { type BufferedResponse, jsonResponse } from "../../../http/response.js";

/** The memory that a page of keys holds while it is sent: the longest value. */
const USUAL_RETAINED_BYTES = 2 << 20;

/**
 * Returns a short response for the caller to send. Sends a long one itself, as fast as the client reads it, and returns it without a body.
 * @param texts the JSON, in parts that take little time to make
 * @param retained the bytes that `texts` holds in memory
 */
export async function longJsonResponse(
  texts: Iterable<string>,
  response: HttpResponse,
  more: BufferedResponse["headers"] = {},
  retained = USUAL_RETAINED_BYTES,
): Promise<BufferedResponse> {
  const { headers, status } = jsonResponse(200, {}, more);
  await response.retain(retained);
  const pieces = joined(texts);
  const [first, second] = [pieces.next(), pieces.next()];
  if (first.done === true || second.done === true) return { status, headers, body: `${first.value ?? ""}\n` };
  function* all(...taken: string[]): Generator<string> {
    yield* taken;
    yield* pieces;
  }
  response.writeHead(status, { "cache-control": "no-store", ...headers });
  await sendPieces(response, all(first.value, second.value), "\n");
  return { status, headers, body: "" };
}
