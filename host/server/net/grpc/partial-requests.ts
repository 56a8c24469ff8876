/**
 * Requests of which only a part has arrived. HTTP/2 lets their clients send on, because the rest would never come otherwise. So their
 * memory has a limit of its own, for all connections together.
 */

import type { Recipient } from "./call.js";
import { FrameReader } from "./frames.js";
import { Code, RpcError } from "./status.js";

/** Some forty of the longest requests. */
export const MAX_PARTIAL_BYTES = 64 << 20;

/** Takes the next piece of a request. @returns the messages that are complete with it. @throws {RpcError} if it is refused */
export type MessageReader = (piece: Uint8Array) => Uint8Array[];

export class PartialRequests {
  #held = 0;

  /** @param maxMessageBytes the longest message that is taken */
  constructor(private readonly maxMessageBytes: number) {}

  /** @param call whose end frees what is left of its request */
  reader(call: Recipient): MessageReader {
    const reader = new FrameReader(this.maxMessageBytes);
    let held = 0;
    const hold = (bytes: number) => {
      this.#held += bytes - held;
      held = bytes;
    };
    call.once("close", () => hold(0));
    return (piece) => {
      const messages = reader.push(piece);
      if (!call.destroyed) hold(reader.held);
      if (this.#held <= MAX_PARTIAL_BYTES) return messages;
      throw new RpcError(Code.RESOURCE_EXHAUSTED, "grpc: too many large requests are arriving: try again in a moment");
    };
  }
}
