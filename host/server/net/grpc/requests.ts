/** The bytes of a call with many requests, as they are wanted: the client sends more only as these are taken. */

import type { Http2Stream } from "../http2/stream.js";
import { Code, RpcError } from "./status.js";

/**
 * Listens from now on. What comes before somebody reads it is kept.
 * @param ended nothing more is taken after this
 * @returns pieces as they have come; it throws if the client goes before their end
 */
export function piecesOf(stream: Http2Stream, ended: AbortSignal): AsyncIterable<Uint8Array> {
  const pieces: Uint8Array[] = [];
  let state: "open" | "over" | "gone" = "open";
  let wake: () => void = () => undefined;
  stream.receive((piece, isLast) => {
    if (piece.length > 0) pieces.push(piece);
    if (isLast) state = "over";
    wake();
  });
  stream.once("close", () => {
    if (state === "open") state = "gone";
    wake();
  });
  const end = () => {
    if (state === "open") state = stream.destroyed ? "gone" : "over";
    wake();
  };
  ended.addEventListener("abort", end, { once: true });
  return {
    async *[Symbol.asyncIterator]() {
      for (;;) {
        const piece = pieces.shift();
        if (piece !== undefined) {
          stream.used(piece.length);
          yield piece;
        } else if (state === "over") return;
        else if (state === "gone") throw new RpcError(Code.CANCELLED, "the client has gone");
        else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    },
  };
}
