/**
 * A migration that has passed its rehearsal may still fail at its index. The log cannot tell whether it did, and a corrected program would succeed
 * there. So the members agree on it, and keep the result in their records:
 *
 *   "failed"      this member has undone its migration, and never runs that entry again
 *   "stands"      the same, and a peer has passed: it may have acknowledged commands of the new version
 *   "cancelled"   all members have failed, so the entry has no effect
 *
 * If any member has passed, the activation stands, and the others copy that member's state.
 */

import { reasonOf } from "../../base/fs-errors.js";
import { sleep } from "../../base/runtime.js";
import type { ActivationFailure } from "../../member/directory/replica-record.js";
import type { NodeId } from "../../traits/transport.js";
import type { PeerMonitor, PeerSubscriber } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import { nameMembers, type ProgramContext } from "../context.js";
import type { ActivationError } from "../state/versions.js";
import type { Rehearsals } from "./rehearsals.js";

export class FailedActivations implements PeerSubscriber {
  /** @param isCopying whether the machine's queue waits for the state of a peer */
  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
    private readonly rehearsals: Rehearsals,
    private readonly isCopying = () => false,
  ) {}

  /**
   * Takes over a peer's results for activations that this member's state has not reached. It must pass over a cancelled one, also
   * after a restart. While it is copying, it gives up a failed one too: its sources send nothing until they have its result.
   */
  learn(_: NodeId, { failedActivations = {} }: ProgramStatus): void {
    const { interpreter, record } = this.context;
    for (const [key, theirs] of Object.entries(failedActivations)) {
      const index = Number(key);
      const own = record.facts.failedActivations?.[index];
      if (own === theirs || index <= Math.max(interpreter.changedAt, interpreter.resumedAt)) continue;
      // An earlier run with later outcomes may have passed it.
      const givesUp = own === undefined && this.isCopying() && index > interpreter.journal.last;
      const isCancelled = theirs === "cancelled" && (own === undefined || this.isCopying());
      if (givesUp || isCancelled) this.#keep(index, theirs).catch(() => undefined);
    }
  }

  /**
   * Call this from the machine's queue.
   * @returns false if the activation stands, or the replica stops
   * @throws the error, if it is this member's own
   */
  async cancel(error: ActivationError): Promise<boolean> {
    const { interpreter, record } = this.context;
    const { index } = error;
    if (record.facts.failedActivations?.[index] === undefined) {
      if (!(await this.#undo(error))) throw error;
      await this.#keep(index, "failed");
    }
    if (!(await this.#hasFailedEverywhere(error))) return false;
    await this.#keep(index, "cancelled");
    await interpreter.skipActivation(index);
    const message =
      `${reasonOf(error)}. It had passed its rehearsal. The cluster stays at version ${interpreter.versions.version}: ` +
      "correct the migration, or go back to the earlier program";
    this.rehearsals.reportFailure(message, error.cause);
    return true;
  }

  /** A replay has no rehearsal, and must not cancel an activation that later commands have relied on. */
  async #undo({ cause, index }: ActivationError): Promise<boolean> {
    const { durability } = this.context.store;
    if (durability?.isFatal(cause.cause) === true) return false;
    return (await this.rehearsals.restoreState()) && ((await durability?.appliedIndex()) ?? 0) < index;
  }

  async #hasFailedEverywhere(error: ActivationError): Promise<boolean> {
    const { electionTimeout, heartbeat, notices, peers, record, runtime, signal } = this.context;
    const failureOf = (status: Pick<ProgramStatus, "failedActivations"> | undefined) =>
      status?.failedActivations?.[error.index];
    const noticeAt = runtime.now() + electionTimeout;
    for (; !signal.aborted; await sleep(runtime, heartbeat, signal)) {
      const members = peers();
      const statuses = await Promise.all(members.map((peer) => this.monitor.poll(peer)));
      if (statuses.some((status) => failureOf(status) === "cancelled")) return true;
      if (statuses.some((status) => (status?.stateIndex ?? 0) >= error.index)) {
        await this.#keep(error.index, "stands");
        return false;
      }
      const awaited = members.filter((_, at) => failureOf(statuses[at]) === undefined);
      if (awaited.length === 0) return [record.facts, ...statuses].every((each) => failureOf(each) === "failed");
      if (runtime.now() < noticeAt) continue;
      const message = `${reasonOf(error)}. Commands wait for its result on ${nameMembers(awaited)}: start each. Remove only a member that is lost: if it had passed, the commands that it has acknowledged since then run under the old version`;
      notices.once({ kind: "upgrade-waits", message }, `activation ${error.index}`);
    }
    return false;
  }

  #keep(index: number, failure: ActivationFailure): Promise<void> {
    const { record } = this.context;
    return record.update({ failedActivations: { ...record.facts.failedActivations, [index]: failure } });
  }
}
