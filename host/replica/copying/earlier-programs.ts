/** The log before a member's last restart may have run with other code. These steps keep a new or returning member from running it differently. */

import { sleep } from "../../base/runtime.js";
import type { PeerMonitor } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import { appliedFromLog } from "../cluster/store-position.js";
import { isResyncPending, type ProgramContext } from "../context.js";
import { StateNeededError } from "../state/interpreter.js";
import type { StateReplacement } from "./state-replacement.js";

export class EarlierPrograms {
  /** Why this member applies nothing; undefined unless it has found no peer that sends it a state. */
  fault: string | undefined;
  /** This member has joined, and has run nothing itself. So it has no outcomes that would check a replay, and copies even as the leader. */
  #isNew: boolean;
  readonly #hasEmptyStore: boolean;
  /** The snapshot for new members, with the time at which it was requested. */
  #joinSnapshot: "none" | { readonly since: number } | "ended" = "none";

  /** @param joins whether this member is added to a running cluster */
  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
    private readonly replacement: StateReplacement,
    private readonly joins: boolean,
  ) {
    const { interpreter, record, store } = context;
    const { hasLog } = record.facts;
    const { journal, storedIndex } = interpreter;
    const isDurable = store.durability !== undefined;
    // The last run may have ended after the leader's snapshot, and before the copy.
    const lastApplied = isDurable ? appliedFromLog(record, storedIndex) : journal.last;
    this.#isNew = joins && (!hasLog || lastApplied === 0);
    this.#hasEmptyStore = hasLog && isDurable && storedIndex === 0;
  }

  /** Runs in the machine's queue, before the first entry. */
  prepareReplay(): Promise<void> {
    const { interpreter, record } = this.context;
    const { joinedAt = Number.POSITIVE_INFINITY } = record.facts;
    if (Math.max(interpreter.index, interpreter.storedIndex) >= joinedAt) this.#isNew = false;
    return this.#isNew || this.#hasEmptyStore ? this.#takeState() : this.#borrowOutcomes();
  }

  /** Call this when the member has caught up. Members that still counted as new at a later start could wait for each other. */
  noteJoin(): void {
    const { interpreter, record, signal } = this.context;
    // A stop also ends the wait for the machine's queue.
    if (!this.joins || signal.aborted || record.facts.joinedAt !== undefined) return;
    record.update({ joinedAt: this.#isNew ? interpreter.resumedAt : 0 }).catch(() => undefined);
  }

  /**
   * Before the leader adds a member: takes a snapshot if the newest is from before this run. The member would otherwise receive both
   * that snapshot and the state.
   * @returns whether that is done, or cannot be done now
   */
  prepareJoin(): boolean {
    const { electionTimeout, interpreter, node, queue, runtime } = this.context;
    const { snapshotIndex } = node.status;
    if (this.#joinSnapshot === "none" && snapshotIndex > 0 && snapshotIndex < interpreter.resumedAt) {
      this.#joinSnapshot = { since: runtime.now() };
      void this.replacement.snapshotSoon().then(() => {
        this.#joinSnapshot = "ended";
      });
    }
    if (typeof this.#joinSnapshot === "string") return true;
    // The machine's queue may be waiting for the very member that the new one replaces.
    return queue.isStreaming && !queue.isReading && runtime.now() - this.#joinSnapshot.since > electionTimeout;
  }

  /** Whether no peer is known to have this member's state. A member becomes a voter before it has its copy. */
  async hasOnlyState(): Promise<boolean> {
    const { interpreter, peers, standing } = this.context;
    const isShared = () =>
      peers().some((peer) => hasState(this.monitor.statusOf(peer)) && !isResyncPending(this.context, peer));
    if (interpreter.versions.version === 0 || standing().sendsState === "never" || isShared()) return false;
    await this.monitor.round();
    return !isShared();
  }

  /** A member without a state takes a peer's, in place of the log before that peer's last restart. It never gives up while a peer has one. */
  async #takeState(): Promise<void> {
    const { heartbeat, id, interpreter, node, notices, runtime, signal } = this.context;
    for (; this.#isNew || !node.isLeader; await sleep(runtime, heartbeat, signal)) {
      if (signal.aborted) throw new StateNeededError("this member has no state yet", "start it again");
      const statuses = await this.#pollSources();
      const index = Math.max(0, ...statuses.map(replayStartOf));
      const isSettled = statuses.some(hasState) || !statuses.includes(undefined);
      const mustCopy = index > Math.max(interpreter.index, interpreter.storedIndex);
      if (mustCopy ? await this.replacement.replace(index) : isSettled) break;
      this.fault = `member ${id} waits for a member that can send its state`;
      const hint =
        "start the others, or remove those that are lost. " +
        "If an activation waits for this member, remove it, and join again afterwards";
      if (!signal.aborted) notices.once({ kind: "state-needed", message: `${this.fault}: ${hint}` });
    }
    this.fault = undefined;
  }

  /** The leader's status or, if the leader has no state either, those of all peers. */
  async #pollSources(): Promise<(ProgramStatus | undefined)[]> {
    const { id, node, peers } = this.context;
    const { leader } = node.status;
    const statuses = leader === 0 || leader === id ? [] : [await this.monitor.poll(leader)];
    if (statuses.some(hasState)) return statuses;
    const others = peers().filter((peer) => peer !== leader);
    return [...statuses, ...(await Promise.all(others.map((peer) => this.monitor.poll(peer))))];
  }

  /** Waits for the leader's status, which brings the outcomes that this member has missed, and the commands that are skipped. */
  async #borrowOutcomes(): Promise<void> {
    const { heartbeat, id, node, runtime, signal } = this.context;
    for (let { leader } = node.status; leader !== 0 && leader !== id && !signal.aborted; { leader } = node.status) {
      if ((this.monitor.statusOf(leader) ?? (await this.monitor.poll(leader))) !== undefined) return;
      await sleep(runtime, heartbeat, signal);
    }
  }
}

/** A starting member may have only an old snapshot, and still need its copy. Release 0.2.0 does not tell. */
function hasState(status: ProgramStatus | undefined): boolean {
  if (status === undefined || status.stateIndex === 0) return false;
  return status.standing !== "copying" && status.standing !== "starting";
}

/** The index up to which a new member must not run the log itself, as far as one peer knows. */
function replayStartOf(status: ProgramStatus | undefined): number {
  return Math.max(status?.resumedAt ?? 0, ...Object.keys(status?.failedActivations ?? {}).map(Number));
}
