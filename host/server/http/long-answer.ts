/** Answers in JSON that take too long to be made at once. */

import { sendPieces } from "../drained.js";
import { type Answer, jsonAnswer } from "./answer.js";
import type { HttpResponse } from "./message.js";

/** Sends the answer as fast as the client reads it. @returns what stands for it, with nothing left to send */
export async function sendLongJson(pieces: Iterable<string>, response: HttpResponse): Promise<Answer> {
  response.writeHead(200, { ...jsonAnswer(200, {}).headers, "cache-control": "no-store" });
  await sendPieces(response, pieces, "\n");
  return { status: 200, headers: {}, body: "" };
}

/** The same for pieces of any number. A single one is an answer like any other, with its length. */
export async function jsonOfPieces(pieces: Generator<string, void>, response: HttpResponse): Promise<Answer> {
  const [first, second] = [pieces.next(), pieces.next()];
  if (first.done === true || second.done === true) return { ...jsonAnswer(200, {}), body: `${first.value ?? ""}\n` };
  function* all(...taken: string[]): Generator<string> {
    yield* taken;
    yield* pieces;
  }
  return sendLongJson(all(first.value, second.value), response);
}
