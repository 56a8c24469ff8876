/** A member whose state cannot follow the log, or whose database is damaged, takes the state of a peer. */

import { reasonOf } from "../base/fs-errors.js";
import { sleep } from "../base/runtime.js";
import { isMalformed } from "../machine/store-errors.js";
import type { NodeId } from "../traits/transport.js";
import type { Platforms } from "./cluster/platforms.js";
import { type ProgramContext, RESYNC_HINT } from "./context.js";
import { StateTransfer } from "./copying/state-transfer.js";
import { StateNeededError } from "./state/interpreter.js";
import { ChangedOutcomeError } from "./state/outcome-journal.js";
import { ActivationError } from "./state/versions.js";

export interface StateRecoveryOptions {
  /** Resolves with whether all members skip the entry (upgrades/failed-activations.ts). */
  cancelActivation(error: ActivationError): Promise<boolean>;
  /** See `Resync.rescue`. */
  rescue(): Promise<boolean>;
  readonly platforms: Platforms;
}

export class StateRecovery {
  readonly #transfer: StateTransfer;
  /** A read has found the database damaged, and it has not been replaced since. */
  #isMalformed = false;

  constructor(
    private readonly context: ProgramContext,
    private readonly options: StateRecoveryOptions,
  ) {
    this.#transfer = new StateTransfer(context);
  }

  open(): void {
    this.#transfer.open();
  }

  /**
   * An entry could not be applied. Resolves if the state of a peer has made up for it, or all members skip the entry.
   * @throws the reason for stopping
   */
  async applyFailed(cause: unknown): Promise<void> {
    if (cause instanceof ActivationError) {
      if (await this.options.cancelActivation(cause)) return void this.snapshotSoon();
      return this.applyFailed(new StateNeededError(cause.message, "start a member on which it has passed"));
    }
    const isBorrowed = cause instanceof ChangedOutcomeError && this.context.interpreter.journal.isBorrowed(cause.index);
    if (cause instanceof ChangedOutcomeError && !isBorrowed) return this.#replayChanged(cause);
    const error = isBorrowed
      ? new StateNeededError(
          `command "${cause.command}" at index ${cause.index} had another outcome under an earlier program${this.options.platforms.note()}`,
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

  /** Like {@link takeState}, with one attempt at one peer, and without a snapshot. */
  async takeStateOf(peer: NodeId, index: number): Promise<boolean> {
    const isTaken = await this.#transfer.receiveOnce(peer, index);
    this.#isMalformed &&= !isTaken;
    return isTaken;
  }

  /** For a state that the log cannot rebuild: takes a snapshot as soon as the log has caught up with it. */
  async snapshotSoon(): Promise<void> {
    const { node, signal } = this.context;
    await this.logCaughtUp();
    if (!signal.aborted) await node.snapshot().catch(() => undefined);
  }

  /** Resolves when the state is no longer ahead of the log, or the replica stops. */
  async logCaughtUp(): Promise<void> {
    const { heartbeat, interpreter, runtime, signal } = this.context;
    while (interpreter.isAhead && !signal.aborted) await sleep(runtime, heartbeat, signal);
  }

  /** @throws the error, unless a resync replaces the state */
  async #replayChanged(error: ChangedOutcomeError): Promise<void> {
    if (this.context.peers().length === 0) throw error;
    if (await this.options.rescue()) return;
    error.message += `. To take another member's state instead, ${RESYNC_HINT}, and start this member again${this.options.platforms.note()}`;
    throw error;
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
