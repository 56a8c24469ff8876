/**
 * The log before a member's last restart may have run with other code. These steps keep a new or returning member from
 * running it differently.
 *
 *   state     the member
 *   new       has joined, and has no outcomes that would check a replay. So it takes a state, even as the leader
 *   emptied   has a log and an empty durable store. It takes a state, unless it leads
 *   waiting   was new or emptied, and has found no peer that sends it a state
 *   joined    was new, and may now run the log
 *   resumed   was not new, and may run the log
 */

import { invariant } from "../../base/invariant.js";
import { sleep } from "../../base/runtime.js";
import type { NodeId } from "../../traits/transport.js";
import type { PeerMonitor } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import { appliedFromLog } from "../cluster/store-position.js";
import { isResyncPending, type ProgramContext, peersToAsk } from "../context.js";
import { RIGHTS } from "../standing.js";
import { StateNeededError } from "../state/interpreter.js";
import type { StateReplacement } from "./state-replacement.js";

type State = "new" | "emptied" | "waiting" | "joined" | "resumed";

const NEXT: Readonly<Record<State, readonly State[]>> = {
  new: ["emptied", "waiting", "joined", "resumed"],
  emptied: ["waiting", "resumed"],
  waiting: ["waiting", "joined", "resumed"],
  joined: [],
  resumed: [],
};

/** The number of polls that a member must miss to count as lost. */
const POLLS_OF_SILENT = 2;

export class EarlierPrograms {
  #state: State;
  /** This member's initial `#state` in this run, unless it is new. */
  readonly #stateOnReturn: "emptied" | "resumed";
  #isTakingState = false;
  /** The snapshot for new members, with the time at which it was requested. */
  #joinSnapshot: "none" | { readonly since: number } | "ended" = "none";

  /** `joins` says whether this member is added to a running cluster. */
  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
    private readonly replacement: StateReplacement,
    private readonly joins: boolean,
  ) {
    const { interpreter, record, store } = context;
    const { hasLog, joinedAt = 0 } = record.facts;
    const { journal, storedIndex } = interpreter;
    const isDurable = store.durability !== undefined;
    // The last run may have ended after the leader's snapshot, and before the copy.
    const lastApplied = isDurable ? appliedFromLog(record, storedIndex) : journal.last;
    this.#stateOnReturn = hasLog && isDurable && storedIndex === 0 ? "emptied" : "resumed";
    // A state in memory loses its copy if no snapshot has it. That shows once the disk is read.
    this.#state = joins && (!hasLog || lastApplied === 0 || joinedAt > 0) ? "new" : this.#stateOnReturn;
  }

  /** Why this member applies nothing; undefined unless it is waiting. */
  get fault(): string | undefined {
    if (this.#state !== "waiting") return undefined;
    return `member ${this.context.id} waits for a member that can send its state`;
  }

  /** Whether this member has yet to get its state from its peers. */
  get lacksState(): boolean {
    // A member that has caught up before may still be "new" here, because only its next entry ends that state.
    return this.#isTakingState || (this.#state === "new" && this.context.record.facts.joinedAt === undefined);
  }

  /** Gets a peer's state or outcomes, if a replay needs them. Runs in the machine's queue, before the first entry. */
  prepareReplay(): Promise<void> {
    const { interpreter, record } = this.context;
    const { joinedAt = Number.POSITIVE_INFINITY } = record.facts;
    const hasJoined = interpreter.heldIndex >= joinedAt;
    if (this.#state === "new" && hasJoined) this.#enter(this.#stateOnReturn);
    return this.#state === "resumed" ? this.#borrowOutcomes() : this.#takeState();
  }

  /** Records that this member is no longer new, once it has caught up. New members could wait for each other. */
  noteJoin(): void {
    const { interpreter, record, signal } = this.context;
    // A stop also ends the wait for the machine's queue.
    if (!this.joins || signal.aborted || record.facts.joinedAt !== undefined) return;
    const wasNew = this.#state === "new" || this.#state === "joined";
    record.update({ joinedAt: wasNew ? interpreter.resumedAt : 0 }).catch(() => undefined);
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
    const isHeldUp = queue.isStreaming ? !queue.isReading : interpreter.isAhead;
    return isHeldUp && runtime.now() - this.#joinSnapshot.since > electionTimeout;
  }

  /**
   * Whether one of these members has a state that none of the others is known to have. A member becomes a voter before
   * it has its copy. One that does not respond counts as lost, and so has no state.
   */
  async haveOnlyState(leaving: readonly NodeId[]): Promise<boolean> {
    for (let round = 0; ; round++) {
      const statuses = this.monitor.statuses();
      const going = statuses.flatMap(([member, status]) => (leaving.includes(member) ? [status] : []));
      const index = Math.max(0, ...going.map((status) => status?.lastMigration ?? 0));
      const canStandIn = ([member, status]: (typeof statuses)[number]) =>
        !leaving.includes(member) &&
        hasState(status) &&
        (status?.stateIndex ?? index) >= index &&
        !isResyncPending(this.context, member);
      if (going.length === 0 || statuses.some(canStandIn)) return false;
      if (round >= (going.includes(undefined) ? POLLS_OF_SILENT : 1)) return going.some(mayBeSource);
      await this.monitor.round();
    }
  }

  /**
   * The index of the last migration that this member has passed, or whose result it has copied. It may still fail on
   * a peer that has not got past it, and without this member, the peers would then cancel it.
   */
  get lastMigration(): number {
    const { failedActivations = {}, migratedAt = 0 } = this.context.record.facts;
    const copied = Object.entries(failedActivations).flatMap(([at, result]) => (result === "stands" ? Number(at) : []));
    return Math.max(migratedAt, ...copied);
  }

  /** Takes a peer's state in place of the log before that peer's last restart. Never gives up while a peer has one. */
  async #takeState(): Promise<void> {
    const { heartbeat, interpreter, node, notices, runtime, signal } = this.context;
    const isNew = this.#state === "new";
    this.#isTakingState = true;
    for (; isNew || !node.isLeader; await sleep(runtime, heartbeat, signal)) {
      if (signal.aborted) throw new StateNeededError("this member has no state yet", "start it again");
      const { isComplete } = peersToAsk(this.context);
      const statuses = await this.#pollSources();
      const index = Math.max(0, ...statuses.map(replayStartOf));
      const isSettled = statuses.some(hasState) || (isComplete && !statuses.includes(undefined));
      const mustCopy = index > interpreter.heldIndex;
      if (mustCopy ? await this.replacement.replace(index) : isSettled) break;
      this.#enter("waiting");
      const hint =
        "start the others, or remove those that are lost. " +
        "If an activation waits for this member, remove it, and join again afterwards";
      if (!signal.aborted) notices.once({ kind: "state-needed", message: `${this.fault}: ${hint}` });
    }
    this.#isTakingState = false;
    this.#enter(isNew ? "joined" : "resumed");
  }

  #enter(next: State): void {
    invariant(NEXT[this.#state].includes(next), `a member that is ${this.#state} may become ${next}`);
    this.#state = next;
  }

  /** The leader's status or, if the leader has no state either, those of all peers. */
  async #pollSources(): Promise<(ProgramStatus | undefined)[]> {
    const { id, node } = this.context;
    const { leader } = node.status;
    const statuses = leader === 0 || leader === id ? [] : [await this.monitor.poll(leader)];
    if (statuses.some(hasState)) return statuses;
    const others = peersToAsk(this.context).ids.filter((peer) => peer !== leader);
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

/**
 * Whether a peer's status shows a state that it can send. A wrong one is never sent, and a starting member may have
 * only an old snapshot, and still need its copy.
 */
function hasState(status: ProgramStatus | undefined): boolean {
  if (status === undefined || status.stateIndex === 0) return false;
  return status.standing !== "wrong" && status.standing !== "copying" && status.standing !== "starting";
}

/** Whether a member could send a state, now or once it has caught up. */
function mayBeSource(status: ProgramStatus | undefined): boolean {
  // Before the first activation, no member has a state.
  if (status === undefined || (status.stateIndex === 0 && replayStartOf(status) === 0)) return false;
  return RIGHTS[status.standing].sendsState !== "never";
}

/** The index up to which a new member must not run the log itself, as far as one peer knows. */
function replayStartOf(status: ProgramStatus | undefined): number {
  return Math.max(status?.resumedAt ?? 0, ...Object.keys(status?.failedActivations ?? {}).map(Number));
}
