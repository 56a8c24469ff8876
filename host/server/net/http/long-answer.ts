/** Answers in JSON that may take too long to be made at once. */

import { joined, sendPieces } from "../backpressure.js";
import { LONG_MESSAGE_BYTES } from "../protobuf/parts.js";
import type { HttpResponse } from "./message.js";
import { type Answer, jsonAnswer } from "./response.js";

/**
 * Returns a short answer for the caller to send. Sends a long one itself, as fast as the client reads it, and returns it without a body.
 * @param texts the JSON, in parts that take little time to make
 */
export async function longJsonAnswer(
  texts: Iterable<string>,
  response: HttpResponse,
  more: Answer["headers"] = {},
): Promise<Answer> {
  const { headers, status } = jsonAnswer(200, {}, more);
  const pieces = joined(texts);
  const [first, second] = [pieces.next(), pieces.next()];
  if (first.done === true || second.done === true) return { status, headers, body: `${first.value ?? ""}\n` };
  function* all(...taken: string[]): Generator<string> {
    yield* taken;
    yield* pieces;
  }
  response.retain(LONG_MESSAGE_BYTES);
  response.writeHead(status, { "cache-control": "no-store", ...headers });
  await sendPieces(response, all(first.value, second.value), "\n");
  return { status, headers, body: "" };
}
