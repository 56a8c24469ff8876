/** A member whose state cannot follow the log, or whose database is damaged, takes the state of a peer. */

import { describeError } from "../base/fs-errors.js";
import { isMalformed } from "../machine/store-errors.js";
import type { Platforms } from "./cluster/platforms.js";
import { isOnlyMember, type ProgramContext, RESYNC_HINT } from "./context.js";
import type { StateReplacement } from "./copying/state-replacement.js";
import type { Resync } from "./divergence/resync.js";
import { StateNeededError } from "./state/interpreter.js";
import { ChangedOutcomeError } from "./state/outcome-journal.js";
import { ActivationError } from "./state/versions.js";
import type { FailedActivations } from "./upgrades/failed-activations.js";

export interface StateRecoveryOptions {
  readonly replacement: StateReplacement;
  readonly failedActivations: FailedActivations;
  readonly resync: Resync;
  readonly platforms: Platforms;
}

function hintForLostMigration(index: number): string {
  return (
    "start a member on which it has passed. If a resync is pending, order a new one from that member. " +
    "If all such members are lost, give up the commands since the activation: " +
    "start all members with the previous release, empty directories and the option restore, after this command: " +
    `metalraft inspect DIRECTORY --machine PREVIOUS --until ${index - 1} --backup before.backup`
  );
}

export class StateRecovery {
  /** The value of `Interpreter.resumedAt` for the database that a read has found damaged. */
  #damagedAt: number | undefined;

  constructor(
    private readonly context: ProgramContext,
    private readonly options: StateRecoveryOptions,
  ) {}

  /**
   * Recovers from an entry that could not be applied, by a peer's state or by a skip on all members.
   * @throws the reason for stopping
   */
  async applyFailed(cause: unknown): Promise<void> {
    if (cause instanceof ActivationError) {
      if (await this.options.failedActivations.cancel(cause)) return void this.options.replacement.snapshotSoon();
      return this.applyFailed(new StateNeededError(cause.message, hintForLostMigration(cause.index)));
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
    throw new Error(`${describeError(error)}. Start the member again: it then rebuilds its database`, { cause: error });
  }

  /** Handles the error of a query, a snapshot or a digest: a damaged database is replaced by a peer's state. */
  readFailed(error: unknown): void {
    const { id, interpreter, notice, queue } = this.context;
    const { resumedAt } = interpreter;
    if (!isMalformed(error) || this.#damagedAt === resumedAt) return;
    this.#damagedAt = resumedAt;
    void queue.exclusively(async () => {
      if (interpreter.resumedAt !== resumedAt) return;
      if ((await this.#markIfMalformed(error)) && !(await this.#replaceState(error))) {
        const message = `${describeError(error)}. Restart member ${id}: it then rebuilds its database`;
        notice({ kind: "damage-found", message });
      }
    });
  }

  /** Handles a replay that has changed an outcome. It throws the error, unless a resync replaces the state. */
  async #replayChanged(error: ChangedOutcomeError): Promise<void> {
    if (this.context.peers().length === 0) throw error;
    if (await this.options.resync.rescue()) return;
    error.message += `. To take another member's state instead, ${RESYNC_HINT}, and start this member again${this.options.platforms.note()}`;
    throw error;
  }

  async #markIfMalformed(error: unknown): Promise<boolean> {
    const isolation = isMalformed(error) ? this.context.store.durability?.isolation : undefined;
    await isolation?.markMalformed();
    return isolation !== undefined;
  }

  async #replaceState(cause: unknown): Promise<boolean> {
    const { interpreter } = this.context;
    if (isOnlyMember(this.context)) return false;
    const reason = cause instanceof StateNeededError ? cause.reason : describeError(cause);
    const isReplaced = await this.options.replacement.replace(interpreter.heldIndex, reason);
    if (isReplaced) this.#damagedAt = undefined;
    return isReplaced;
  }
}
