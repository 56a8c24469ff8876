/**
 * Proposal batching: the time that proposals wait before they go to its disk and to the followers.
 *
 * Proposals that come while others are in flight wait until those are done, but not for longer than MAX_BATCH_DELAY_MS. So they share a
 * write, a sync and a message to each follower. A client that is alone never waits, and followers far away add no more than that.
 */

import { Role } from "../../core/abi.js";
import type { CoreNode } from "../../core/node.js";
import type { Runtime } from "../runtime.js";

/** A few times as long as a sync takes on a good disk. */
export const MAX_BATCH_DELAY_MS = 2;

export class ProposalBatching {
  readonly #core: Pick<CoreNode, "role" | "commit" | "durable" | "applied" | "last">;
  readonly #runtime: Pick<Runtime, "after">;
  readonly #scheduleTick: () => void;
  /** Index of the last entry that has gone to the disk and to the followers. */
  #gone = 0;
  /** Cancels the tick that ends the wait. */
  #cancel: (() => void) | undefined;

  constructor(
    core: Pick<CoreNode, "role" | "commit" | "durable" | "applied" | "last">,
    runtime: Pick<Runtime, "after">,
    scheduleTick: () => void,
  ) {
    this.#core = core;
    this.#runtime = runtime;
    this.#scheduleTick = scheduleTick;
  }

  /** There is a proposal, or news of entries in flight: schedules a tick, now or a little later. */
  noteEntries(): void {
    const { applied, commit, durable, role } = this.#core;
    const done = Math.min(commit, durable);
    if (role !== Role.LEADER || done >= this.#gone || done > applied) {
      this.#scheduleTick();
      return;
    }
    this.#cancel ??= this.#runtime.after(MAX_BATCH_DELAY_MS, () => {
      this.#cancel = undefined;
      this.#scheduleTick();
    });
  }

  /** A tick has sent all pending proposals. */
  endTick(): void {
    this.#gone = this.#core.last;
    this.#cancel?.();
    this.#cancel = undefined;
  }
}
