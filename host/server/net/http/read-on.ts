/** Pieces for a client that may stop reading. */

import { HttpError } from "./http-error.js";

/** A client that takes longer for one piece, in ms, has stopped. */
const PATIENCE_MS = 300_000;

/** Passes pieces on while their reader keeps asking for them. Afterwards they are let go: the store keeps its history for them. */
export class ReadOn implements IterableIterator<Uint8Array, undefined> {
  #pieces: Iterator<Uint8Array> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(pieces: Iterable<Uint8Array>) {
    this.#pieces = pieces[Symbol.iterator]();
  }

  [Symbol.iterator](): this {
    return this;
  }

  /** @throws {HttpError} if the reader comes back too late */
  next(): IteratorResult<Uint8Array, undefined> {
    if (this.#pieces === undefined) {
      const minutes = PATIENCE_MS / 60_000;
      throw new HttpError(408, "too slow", `nothing was read for ${minutes} minutes: begin again`, true);
    }
    const result = this.#pieces.next();
    if (result.done === true) return this.return();
    this.#timer ??= setTimeout(() => {
      this.#pieces = undefined;
    }, PATIENCE_MS).unref();
    this.#timer.refresh();
    return result;
  }

  return(): IteratorReturnResult<undefined> {
    clearTimeout(this.#timer);
    this.#pieces?.return?.();
    return { done: true, value: undefined };
  }
}
