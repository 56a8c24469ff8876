/**
 * A migration that has passed its rehearsal may still fail at its index. The log cannot tell whether it did, and a corrected program would succeed
 * there. So the members agree on it, and keep the result in their records:
 *
 *   "failed"      this member has undone its migration, and never runs that entry again
 *   "stands"      the same, and a peer has passed: it may have acknowledged commands of the new version
 *   "cancelled"   all members have failed, so the entry has no effect
 *
 * If any member has passed, the activation stands, and the others copy that member's state. A member tells its peers
 * of a failure or a pass only once its record has that, because its next run might otherwise have the other result.
 */

import { reasonOf } from "../../base/fs-errors.js";
import { invariant } from "../../base/invariant.js";
import { sleep } from "../../base/runtime.js";
import { decodeData } from "../../machine/codec.js";
import type { ActivationFailure } from "../../member/directory/replica-record.js";
import type { NodeId } from "../../traits/transport.js";
import type { PeerMonitor, PeerSubscriber } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import { nameMembers, type ProgramContext, peersToAsk } from "../context.js";
import type { QueuedEntry } from "../state/batches.js";
import { decodeEntry } from "../state/entry.js";
import type { Activation, ActivationError } from "../state/versions.js";
import type { Rehearsals } from "./rehearsals.js";

export class FailedActivations implements PeerSubscriber {
  /** The index of the last activation that this run has begun without a result from an earlier run. */
  #begunAt = 0;

  /** `isCopying` says whether the machine's queue waits for the state of a peer. */
  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
    private readonly rehearsals: Rehearsals,
    private readonly isCopying = () => false,
  ) {}

  /**
   * Takes over a peer's results for activations that this member's state has not reached. It must pass over a
   * cancelled one, also after a restart. While it is copying, it gives up a failed one too: its sources send nothing
   * until they have its result.
   */
  learn(_: NodeId, { failedActivations = {} }: ProgramStatus): void {
    const { interpreter, record } = this.context;
    for (const [key, theirs] of Object.entries(failedActivations)) {
      const index = Number(key);
      const own = record.facts.failedActivations?.[index];
      if (own === theirs || index <= interpreter.modifiedIndex) continue;
      const givesUp = own === undefined && this.isCopying() && !this.#hasPassedBefore(index);
      const isCancelled = theirs === "cancelled" && (own === undefined || this.isCopying());
      if (givesUp || isCancelled) this.#keep(index, theirs).catch(() => undefined);
    }
  }

  /** Whether this member has begun an activation that may still fail. */
  get isUndecided(): boolean {
    return this.context.interpreter.completedIndex < this.#begunAt;
  }

  status(): Pick<ProgramStatus, "failedActivations" | "stateIndex"> {
    const { interpreter, record } = this.context;
    const { migratedAt = 0 } = record.facts;
    const index = interpreter.confirmedIndex;
    const isNoted = migratedAt === (record.durableFacts.migratedAt ?? 0);
    return {
      failedActivations: record.durableFacts.failedActivations,
      stateIndex: isNoted ? index : Math.min(index, migratedAt - 1),
    };
  }

  /** Makes sure that a failed migration can be undone. It runs in the machine's queue, before an activation. */
  async prepare({ bytes, index }: QueuedEntry): Promise<void> {
    const { interpreter, record } = this.context;
    if (index <= interpreter.heldIndex) return;
    if (record.facts.failedActivations?.[index] !== undefined) return;
    const activation = decodeData(decodeEntry(bytes).body) as Activation;
    if (this.#hasPassedBefore(index) && !this.rehearsals.hasPassed(activation.version)) return;
    this.#begunAt = index;
    await this.rehearsals.renewSavepoint(activation);
  }

  /** Records that this member has got past an activation. Call this when one has raised the version. */
  notePass(index: number): void {
    const { record } = this.context;
    if (index > (record.facts.migratedAt ?? 0)) record.update({ migratedAt: index }).catch(() => undefined);
  }

  /**
   * Cancels an activation that has failed, if it has on all members. Call this from the machine's queue.
   * @returns false if the activation stands, or the replica stops
   * @throws the error, if it is this member's own
   */
  async cancel(error: ActivationError): Promise<boolean> {
    const { interpreter, record } = this.context;
    const { index } = error;
    if (index === this.#begunAt) await this.#undo(error);
    else if (record.facts.failedActivations?.[index] === undefined) throw error;
    if (!(await this.#hasFailedEverywhere(error))) return false;
    await this.#keep(index, "cancelled");
    invariant(record.durableFacts.failedActivations?.[index] === "cancelled", "only a durable cancellation counts");
    invariant(interpreter.completedIndex < index, "no caller has heard of an activation that is cancelled");
    await interpreter.skipActivation(index);
    const message =
      `${reasonOf(error)}. It had passed its rehearsal. The cluster stays at version ${interpreter.versions.version}: ` +
      "correct the migration, or go back to the earlier program";
    this.rehearsals.reportFailure(message, error.cause);
    return true;
  }

  /** Whether an earlier run has got past an activation. Peers and callers may rely on that, so it must stand. */
  #hasPassedBefore(index: number): boolean {
    const { interpreter, record } = this.context;
    return index <= Math.max(record.facts.migratedAt ?? 0, interpreter.journal.last);
  }

  /** Undoes the migration, and records the failure. A store that cannot go back does so with its next start. */
  async #undo(error: ActivationError): Promise<void> {
    const { record, store } = this.context;
    const { cause, index } = error;
    if (store.durability?.isFatal(cause.cause) === true) throw error;
    const isUndone = await this.rehearsals.restoreState();
    if (((await store.durability?.appliedIndex()) ?? 0) >= index) throw error;
    await this.#keep(index, record.facts.failedActivations?.[index] ?? "failed");
    invariant(record.durableFacts.failedActivations?.[index] !== undefined, "a restart finds a failed migration");
    if (isUndone) return;
    error.message += ". Start this member again: it then goes on without that migration";
    throw error;
  }

  async #hasFailedEverywhere(error: ActivationError): Promise<boolean> {
    const { electionTimeout, heartbeat, notices, record, runtime, signal } = this.context;
    const failureOf = (status: Pick<ProgramStatus, "failedActivations"> | undefined) =>
      status?.failedActivations?.[error.index];
    const noticeAt = runtime.now() + electionTimeout;
    for (; !signal.aborted; await sleep(runtime, heartbeat, signal)) {
      const { ids: members, isComplete } = peersToAsk(this.context);
      const statuses = await Promise.all(members.map((peer) => this.monitor.poll(peer)));
      if (statuses.some((status) => failureOf(status) === "cancelled")) return true;
      if (statuses.some((status) => (status?.stateIndex ?? 0) >= error.index)) {
        await this.#keep(error.index, "stands");
        return false;
      }
      const awaited = members.filter((_, at) => failureOf(statuses[at]) === undefined);
      if (awaited.length === 0 && isComplete)
        return [record.facts, ...statuses].every((each) => failureOf(each) === "failed");
      if (runtime.now() < noticeAt) continue;
      const message = `${reasonOf(error)}. ${describeWait(awaited)}`;
      notices.once({ kind: "upgrade-waits", message }, `activation ${error.index} ${awaited}`);
    }
    return false;
  }

  #keep(index: number, failure: ActivationFailure): Promise<void> {
    const { record } = this.context;
    return record.update({ failedActivations: { ...record.facts.failedActivations, [index]: failure } });
  }
}

/** Says why a failed activation is not yet cancelled. `awaited` has the members whose result is unknown. */
function describeWait(awaited: readonly NodeId[]): string {
  if (awaited.length === 0)
    return "Commands wait until a change of the members is committed: start or reconnect the unreachable members";
  return (
    `Commands wait for its result on ${nameMembers(awaited)}: start each. Remove only a member that is lost: ` +
    "if it had passed, the commands that it has acknowledged since then run under the old version"
  );
}
