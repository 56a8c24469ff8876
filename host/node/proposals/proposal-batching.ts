/**
 * Proposal batching: the time that proposals wait before they go to the leader's disk and to the followers.
 *
 * Proposals that come while others are in flight wait until those are done, but not for longer than MAX_BATCH_DELAY_MS. So they share a
 * write, a sync and a message to each follower. A client that is alone never waits, and followers far away add no more than that.
 */

import { Header, MessageFormat, MessageKind, Role } from "../../core/abi.js";
import type { CoreNode } from "../../core/node.js";
import type { Runtime } from "../runtime.js";

/** The longest time that a proposal waits for a batch, in ms: a few syncs on a good disk. */
export const MAX_BATCH_DELAY_MS = 2;
/** The most newly committed entries whose announcement may wait. Of more, followers hear at once, and apply them. */
const MAX_DEFERRED_COMMIT = 128;

export class ProposalBatching {
  readonly #core: Pick<CoreNode, "role" | "commit" | "durable" | "applied" | "last">;
  readonly #runtime: Pick<Runtime, "after">;
  readonly #scheduleTick: () => void;
  /** Index of the last entry that has gone to the disk and to the followers. */
  #gone = 0;
  /** The commit index at the end of the last tick. */
  #announced = 0;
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

  /** Schedules a tick, now or a little later, after a proposal or news of entries in flight. */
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

  /** Whether a message only announces a small commit. Its callers may propose again at once, and one write can then carry both. */
  isCommitNotice(message: Uint8Array): boolean {
    const committed = this.#core.commit - this.#announced;
    const isEmptyAppend = message[Header.kind] === MessageKind.APPEND && message.length === MessageFormat.APPEND;
    return isEmptyAppend && committed > 0 && committed <= MAX_DEFERRED_COMMIT;
  }

  /** Call this when a tick has sent all pending proposals. */
  endTick(): void {
    this.#gone = this.#core.last;
    this.#announced = this.#core.commit;
    this.#cancel?.();
    this.#cancel = undefined;
  }
}
