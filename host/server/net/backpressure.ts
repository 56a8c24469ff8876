/** Backpressure: writing to slow readers, and the limits on the memory and time that they may cost. */

import type { Writable } from "node:stream";
import { type MemoryBudget, Reservation } from "../../base/memory-budget.js";
import type { Runtime } from "../../node/runtime.js";
import type { HttpResponse } from "./http/message.js";

/** {@link joined} ends a piece once it has this many characters. */
const PIECE_LENGTH = 16 << 10;
/** A response may hold this much for any time, as a watch of a paused client does. */
const FREE_BYTES = 64 << 10;
/** ms after which a larger backlog is charged to the budget. Fast readers are done by then, and are never refused. */
export const SLOW_READER_MS = 1000;
/** ms after that until the response is broken off, so that others get its memory. */
export const STALLED_READER_MS = 60_000;

export interface ClientResources {
  /** The total for all that is held for clients. */
  readonly budget: MemoryBudget;
  readonly runtime: Pick<Runtime, "after">;
}

/** The writing side of a response over a socket. */
export class Outbox {
  readonly #reservation: Reservation;
  #retained = 0;
  #cancelTimer: (() => void) | undefined;

  /** @param evict breaks the response off, because its reader is too slow */
  constructor(
    private readonly sink: Writable,
    private readonly resources: ClientResources,
    private readonly evict: () => void,
  ) {
    this.#reservation = new Reservation(resources.budget);
  }

  /** @returns false if the writer should wait for {@link drained} */
  write(chunk: Uint8Array | string): boolean {
    const hasRoom = this.sink.write(chunk);
    if (!hasRoom) this.#monitor();
    return hasRoom;
  }

  end(chunk?: Uint8Array | string): void {
    this.sink.end(chunk);
    this.#monitor();
  }

  /** States how many bytes the writer keeps in memory besides those written. */
  retain(bytes: number): void {
    this.#retained = bytes;
  }

  /** Resolves when the client has read on, or has disconnected. */
  drained(): Promise<void> {
    return new Promise((resolve) => (this.sink.destroyed ? resolve() : this.#onProgress(resolve)));
  }

  #onProgress(listener: () => void): void {
    const done = () => {
      this.sink.off("drain", done).off("close", done);
      listener();
    };
    this.sink.on("drain", done).on("close", done);
  }

  get #backlog(): number {
    return this.sink.writableLength + this.#retained;
  }

  #monitor(): void {
    if (this.#cancelTimer !== undefined || this.#backlog <= FREE_BYTES || this.sink.destroyed) return;
    const { runtime } = this.resources;
    const evict = () => {
      this.#reservation.release();
      this.evict();
    };
    this.#cancelTimer = runtime.after(SLOW_READER_MS, () => {
      if (this.#reservation.resize(this.#backlog)) this.#cancelTimer = runtime.after(STALLED_READER_MS, evict);
      else evict();
    });
    this.#onProgress(() => {
      this.#cancelTimer?.();
      this.#cancelTimer = undefined;
      this.#reservation.release();
    });
  }
}

/**
 * Writes a long response as fast as the client reads it, while other work continues. It stops if the client disconnects.
 * If a piece fails, the response is broken off.
 * @param end the text after the pieces
 */
export async function sendPieces(
  response: HttpResponse,
  pieces: Iterable<Uint8Array | string>,
  end?: string,
): Promise<void> {
  await writePieces(response, pieces);
  if (!response.closed) response.end(end);
}

/** Writes pieces without ending the response. The first piece is written at once. An empty piece only lets other work run. */
export async function writePieces(response: HttpResponse, pieces: Iterable<Uint8Array | string>): Promise<void> {
  let count = 0;
  try {
    for (const piece of pieces) {
      // A wait for a fast reader may end in the same tick.
      if (count++ > 0 && !response.slicer.hasTime()) await response.slicer.next();
      if (response.closed) return;
      if (piece.length > 0 && !response.write(piece)) await response.drained();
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
