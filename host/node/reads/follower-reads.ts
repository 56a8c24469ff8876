/**
 * Reads old entries for followers that lag, a part in each tick. The core would take as many as a follower's credit allows: several MiB,
 * which hold up the event loops of both nodes.
 */

import { READ_LATER, type Storage } from "../../traits/storage.js";

/** When a tick has read so many bytes, the rest waits for the next one. */
export const TICK_BYTES = 512 << 10;

export interface NodeTicks {
  /** The number of the present tick. */
  readonly tick: () => number;
  /** Asks for another tick. */
  readonly flushAgain: () => void;
}

export class FollowerReads {
  #tick = 0;
  /** The bytes read in the current tick. */
  #bytes = 0;

  constructor(
    private readonly storage: Pick<Storage, "read">,
    private readonly ticks: NodeTicks,
  ) {}

  /** Reads entries like {@link Storage.read}, but only as many as the current tick has room for. */
  read(index: number, count: number, into: Uint8Array): number {
    const { storage, ticks } = this;
    // The core reads a single entry for its term, and needs the following ones in the same flush.
    if (count === 1) return storage.read(index, count, into);
    if (this.#tick !== ticks.tick()) this.#bytes = 0;
    this.#tick = ticks.tick();
    if (this.#bytes >= TICK_BYTES) {
      ticks.flushAgain();
      return READ_LATER;
    }
    const length = storage.read(
      index,
      into.length > TICK_BYTES ? this.#entriesPerTick(index, count, into) : count,
      into,
    );
    this.#bytes += length;
    return length;
  }

  /** How many entries are about one tick's bytes, if they are as long as the first. */
  #entriesPerTick(index: number, count: number, into: Uint8Array): number {
    const first = this.storage.read(index, 1, into);
    return first > 0 ? Math.min(count, Math.ceil(TICK_BYTES / first)) : 1;
  }
}
