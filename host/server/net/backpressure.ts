/** Writing to slow readers. */

import type { Writable } from "node:stream";
import { TIME_SLICER } from "../../base/time-slicer.js";

/** {@link joined} ends a piece once it has this many characters. */
const PIECE_LENGTH = 16 << 10;

/** Resolves when the client has read on, or has gone. */
export function drained(stream: Writable): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      stream.off("drain", done).off("close", done);
      resolve();
    };
    stream.on("drain", done).on("close", done);
  });
}

/**
 * Writes a long answer as fast as the client reads it, while other work continues. If the client disconnects, that ends it. If a piece
 * cannot be had, the client is disconnected: it must not take what it has for the whole answer.
 * @param end what follows the pieces
 */
export async function sendPieces(
  response: Writable,
  pieces: Iterable<Uint8Array | string>,
  end?: string,
): Promise<void> {
  await writePieces(response, pieces);
  if (!response.closed) response.end(end);
}

/** Writes pieces without ending the answer. The first piece is written at once. An empty piece only lets other work run. */
export async function writePieces(response: Writable, pieces: Iterable<Uint8Array | string>): Promise<void> {
  let count = 0;
  try {
    for (const piece of pieces) {
      // A wait for a fast reader may end in the same turn.
      if (count++ > 0 && !TIME_SLICER.hasTime()) await TIME_SLICER.next();
      if (response.closed) return;
      if (piece.length > 0 && !response.write(piece)) await drained(response);
    }
  } catch (error) {
    response.destroy();
    throw error;
  }
}

/** Joins short texts into pieces that take a fraction of a millisecond to make. */
export function* joined(texts: Iterable<string>): Generator<string, void> {
  let piece = "";
  for (const text of texts) {
    piece += text;
    if (piece.length < PIECE_LENGTH) continue;
    yield piece;
    piece = "";
  }
  if (piece !== "") yield piece;
}
