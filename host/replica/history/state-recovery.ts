/** A member whose state cannot follow the log, or whose database is damaged, takes the state of a peer. */

import { reasonOf } from "../../base/fs-errors.js";
import { sleep } from "../../base/runtime.js";
import { isMalformed } from "../../machine/store-errors.js";
import type { ProgramContext } from "../context.js";
import { StateNeededError } from "../state/interpreter.js";
import { ChangedOutcomeError } from "../state/outcome-journal.js";
import { ActivationError } from "../state/versions.js";
import { StateTransfer } from "./state-transfer.js";

export class StateRecovery {
  readonly #transfer: StateTransfer;
  /** A read has found the database damaged, and it has not been replaced since. */
  #isMalformed = false;

  /** @param cancelActivation resolves with whether all members skip the entry (upgrades/failed-activations.ts) */
  constructor(
    private readonly context: ProgramContext,
    private readonly cancelActivation: (error: ActivationError) => Promise<boolean>,
  ) {
    this.#transfer = new StateTransfer(context);
  }

  /**
   * An entry could not be applied. Resolves if the state of a peer has made up for it, or all members skip the entry.
   * @throws the reason for stopping
   */
  async applyFailed(cause: unknown): Promise<void> {
    if (cause instanceof ActivationError) {
      if (await this.cancelActivation(cause)) return void this.snapshotSoon();
      return this.applyFailed(new StateNeededError(cause.message, "start a member on which it has passed"));
    }
    const isBorrowed = cause instanceof ChangedOutcomeError && this.context.interpreter.journal.isBorrowed(cause.index);
    const error = isBorrowed
      ? new StateNeededError(
          `command "${cause.command}" at index ${cause.index} had another outcome under an earlier program`,
          "start that program",
        )
      : cause;
    const isDamage = await this.#markIfMalformed(error);
    if ((isDamage || error instanceof StateNeededError) && (await this.#replaceState(error))) return;
    if (!isDamage) throw error;
    throw new Error(`${reasonOf(error)}. Start the member again: it then rebuilds its database`, { cause: error });
  }

  /** A query, a snapshot or a digest has failed. */
  readFailed(error: unknown): void {
    const { id, interpreter, notice, queue } = this.context;
    const { resumedAt } = interpreter;
    if (!isMalformed(error) || this.#isMalformed) return;
    this.#isMalformed = true;
    void queue.exclusively(async () => {
      if (interpreter.resumedAt !== resumedAt) this.#isMalformed = false;
      else if ((await this.#markIfMalformed(error)) && !(await this.#replaceState(error))) {
        const message = `${reasonOf(error)}. Restart member ${id}: it then rebuilds its database`;
        notice({ kind: "damage-found", message });
      }
    });
  }

  /**
   * Replaces the state by a peer's that has an entry. Call it from the machine's queue.
   * @returns false if no peer will ever have one, or the replica stops
   */
  async takeState(index: number): Promise<boolean> {
    if (!(await this.#transfer.receive(index))) return false;
    this.#isMalformed = false;
    void this.snapshotSoon();
    return true;
  }

  /** For a state that the log cannot rebuild: takes a snapshot as soon as the log has caught up with it. */
  async snapshotSoon(): Promise<void> {
    const { heartbeat, interpreter, node, runtime, signal } = this.context;
    while (interpreter.isAhead && !signal.aborted) await sleep(runtime, heartbeat, signal);
    if (!signal.aborted) await node.snapshot().catch(() => undefined);
  }

  async #markIfMalformed(error: unknown): Promise<boolean> {
    const isolation = isMalformed(error) ? this.context.store.durability?.isolation : undefined;
    await isolation?.markMalformed();
    return isolation !== undefined;
  }

  async #replaceState(cause: unknown): Promise<boolean> {
    const { id, interpreter, node, notice, peers } = this.context;
    if (peers().length === 0 && node.roles() !== 0) return false;
    const reason = cause instanceof StateNeededError ? cause.reason : reasonOf(cause);
    notice({ kind: "state-needed", message: `member ${id} takes the state of another member, because ${reason}` });
    return this.takeState(Math.max(interpreter.index, interpreter.storedIndex));
  }
}
