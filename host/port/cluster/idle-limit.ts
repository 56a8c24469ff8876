/** The pieces of a backup, for a client that may stop reading. */

import { type ServerRuntime, SYSTEM_RUNTIME } from "../runtime.js";
import { ClusterError } from "./cluster-error.js";

/** A client that takes longer than this for one piece of a backup counts as gone. */
const MAX_IDLE_MINUTES = 5;
const MINUTE_MS = 60_000;
export const MAX_IDLE_MS = MAX_IDLE_MINUTES * MINUTE_MS;
/** Longer pieces are divided, so that progress within a large value counts. */
const MAX_PIECE_BYTES = 128 << 10;

/** An iterator with an idle timeout. It closes its source then, so that the store need not keep its history. */
export class IdleLimit implements IterableIterator<Uint8Array, undefined> {
  #pieces: Iterator<Uint8Array> | undefined;
  /** The unread part of a divided piece. */
  #rest: Uint8Array | undefined;
  #idleMinutes = 0;
  readonly #stopChecks: () => void;

  constructor(pieces: Iterable<Uint8Array>, runtime: Pick<ServerRuntime, "every"> = SYSTEM_RUNTIME) {
    this.#pieces = pieces[Symbol.iterator]();
    this.#stopChecks = runtime.every(MINUTE_MS, () => {
      if (++this.#idleMinutes > MAX_IDLE_MINUTES) this.return();
    });
  }

  [Symbol.iterator](): this {
    return this;
  }

  /** @throws {ClusterError} if the reader comes back too late */
  next(): IteratorResult<Uint8Array, undefined> {
    if (this.#idleMinutes > MAX_IDLE_MINUTES) {
      throw new ClusterError("too slow", `nothing was read for ${MAX_IDLE_MINUTES} minutes: begin again`);
    }
    this.#idleMinutes = 0;
    const piece: Uint8Array | undefined = this.#rest ?? this.#pieces?.next().value;
    if (piece === undefined) return this.return();
    this.#rest = piece.length > MAX_PIECE_BYTES ? piece.subarray(MAX_PIECE_BYTES) : undefined;
    return { done: false, value: piece.subarray(0, MAX_PIECE_BYTES) };
  }

  return(): IteratorReturnResult<undefined> {
    this.#stopChecks();
    this.#pieces?.return?.();
    this.#pieces = undefined;
    this.#rest = undefined;
    return { done: true, value: undefined };
  }
}
