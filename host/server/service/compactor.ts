/**
 * The compactor limits the memory for history if no client compacts it. When history takes more than its limit, and more than the
 * keys themselves, the leader compacts the older half. Clients that compact by themselves never notice this. In a store
 * that is full, history makes room: otherwise deleting keys would free nothing.
 */

import type { KeySpace } from "../../kv/key-space.js";
import type { StoreRequest } from "../../kv/request.js";

export interface CompactorOptions {
  readonly space: () => KeySpace;
  /** How many bytes of memory history may take in any case. */
  readonly bytes: number;
  /** Whether keys and history have used up the quota. */
  readonly isFull: () => boolean;
  readonly leads: () => boolean;
  readonly propose: (request: StoreRequest) => Promise<unknown>;
}

/** In a full store, history is compacted after this many ticks, so that paged lists can be read to their end. */
const TICKS_WHEN_FULL = 5;

export class Compactor {
  readonly #options: CompactorOptions;
  /** The store's revision at the latest ticks. */
  readonly #revisions: number[] = [];
  #isProposing = false;

  constructor(options: CompactorOptions) {
    this.#options = options;
  }

  /** Compacts the history if it is too large and this node leads. Call this periodically. */
  async tick(): Promise<void> {
    const { isFull, leads, propose } = this.#options;
    const space = this.#options.space();
    this.#revisions.push(space.revision);
    const earlier = this.#revisions.length > TICKS_WHEN_FULL ? this.#revisions.shift() : undefined;
    const revision = isFull() ? (earlier ?? 0) : this.#surplusOf(space);
    // The history from before an import counts as compacted already, so each node frees it by itself.
    space.release(isFull() ? space.compacted : revision);
    if (this.#isProposing || !leads() || revision <= space.compacted) return;
    this.#isProposing = true;
    try {
      await propose({ kind: "compact", revision });
    } catch {
      // The next tick tries again.
    } finally {
      this.#isProposing = false;
    }
  }

  /** The revision up to which history must be compacted to fit its limit; 0 if it fits. */
  #surplusOf(space: KeySpace): number {
    const { history } = space;
    const max = Math.max(this.#options.bytes, history.newestBytes);
    return history.olderBytes <= max ? 0 : space.shown(history.changeAfter(history.olderBytes - max / 2));
  }
}
