/**
 * Reads old entries for followers that lag, a part in each turn. The core would take as many as a follower's credit allows: several MiB,
 * which hold up the event loops of both nodes.
 */

import { READ_LATER, type Storage } from "../../traits/storage.js";

/** When a turn has read so many bytes, the rest waits for the next one. */
export const TURN_BYTES = 512 << 10;

export interface NodeTurns {
  /** The number of the present turn. */
  readonly turn: () => number;
  /** Asks for another turn. */
  readonly flushAgain: () => void;
}

export class FollowerReads {
  #turn = 0;
  /** Read in that turn. */
  #bytes = 0;

  constructor(
    private readonly storage: Pick<Storage, "read">,
    private readonly turns: NodeTurns,
  ) {}

  /** Like {@link Storage.read}. */
  read(index: number, count: number, into: Uint8Array): number {
    const { storage, turns } = this;
    // The core reads a single entry for its term, and needs the following ones in the same flush.
    if (count === 1) return storage.read(index, count, into);
    if (this.#turn !== turns.turn()) this.#bytes = 0;
    this.#turn = turns.turn();
    if (this.#bytes >= TURN_BYTES) {
      turns.flushAgain();
      return READ_LATER;
    }
    const length = storage.read(index, into.length > TURN_BYTES ? this.#fitting(index, count, into) : count, into);
    this.#bytes += length;
    return length;
  }

  /** How many entries are about one turn's bytes, if they are as long as the first. */
  #fitting(index: number, count: number, into: Uint8Array): number {
    const first = this.storage.read(index, 1, into);
    return first > 0 ? Math.min(count, Math.ceil(TURN_BYTES / first)) : 1;
  }
}
