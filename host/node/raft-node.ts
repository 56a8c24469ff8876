/**
 * A running node, as the embedding program sees it: the core and one implementation of each trait, run by
 * node/engine.ts.
 */

import { expectBytes, kindOf } from "../base/checks.js";
import { warnOfUnknownOptions } from "../base/warning.js";
import { Role } from "../core/abi.js";
import type { ConfigurationInfo, MemberInfo } from "../core/configuration.js";
import type { SnapshotInfo } from "../storage/snapshot/store.js";
import type { NodeId } from "../traits/transport.js";
import type { PeerRequests } from "../transport/requests/peer-requests.js";
import { Engine } from "./engine.js";
import { CorruptError, type RaftError, StoppedError } from "./errors.js";
import {
  type ChangeOptions,
  Membership,
  type NewMember,
  type ReconfigureOptions,
  type RemovalOptions,
} from "./membership/membership.js";
import { DEFAULT_CHANGE_TIMEOUT, type RaftNodeOptions } from "./options.js";
import type { ReadConsistency } from "./reads/reads.js";
import type { NodeHealth } from "./repair/coordinator.js";
import { type Decision, isTieBreak } from "./repair/verdict.js";
import { membersOf, type NodeReport, type NodeStatus, stalenessOf, statusOf } from "./status.js";

export type { ChangeOptions, NewMember, ReconfigureOptions, RemovalOptions } from "./membership/membership.js";
export type { NodeNotice, RaftNodeOptions, SnapshotThresholds } from "./options.js";
export type { Progress } from "./peers.js";
export type { ReadConsistency } from "./reads/reads.js";
export type { NodeHealth } from "./repair/coordinator.js";
export type { Corruption } from "./repair/verdict.js";
export { EVENT_LOOP, type Runtime } from "./runtime.js";
export type { MemberReport, NodeReport, NodeStatus } from "./status.js";

/**
 * One Raft node: the core, run with your state machine, storage, transport and timers. It takes commands as bytes, and
 * only while it is the leader. Most applications use `startReplica` instead, which adds typed calls from any member and
 * safe retries. docs/reference/raft-node.md has whole programs.
 * @example
 * const node = new RaftNode({ cluster, id, members, machine, storage, transport, timers: new RealTimers() });
 * await node.start();
 * // Once `node.isLeader` is true:
 * const result = await node.propose(command);
 */
export class RaftNode<Result> {
  readonly #engine: Engine<Result>;
  readonly #membership: Membership;
  readonly #aroundTransfer: NonNullable<RaftNodeOptions<Result>["aroundTransfer"]>;

  constructor(options: RaftNodeOptions<Result>) {
    this.#engine = new Engine(options);
    this.#aroundTransfer = options.aroundTransfer ?? ((transfer) => transfer());
    const timeout = options.changeTimeout ?? DEFAULT_CHANGE_TIMEOUT;
    this.#membership = new Membership(this.#engine, this.#engine.changes, timeout, this.#engine.runtime);
  }

  /** Recovers from storage and joins the cluster. Rejects if storage, snapshots or transport cannot be opened. A damaged disk is
   * repaired first. If that needs peers which are not there, this resolves meanwhile, and `status.running` stays false until then. */
  start(): Promise<void> {
    return this.#engine.start();
  }

  /**
   * Proposes a command; resolves with what `machine.apply` returned for it on this node, once it is committed.
   * @throws {NotLeaderError | BusyError | TransferringError | TooLargeError | LostError | OutcomeUnknownError | StoppedError}
   */
  propose(command: Uint8Array): Promise<Result> {
    return this.#engine.propose(command);
  }

  /**
   * Like {@link propose}, for a caller that learns the outcome from the state machine. Commands enter the log in the order of the calls.
   * @returns undefined if the command is in the leader's log now, and may be committed; otherwise why it is not
   */
  append(command: Uint8Array): RaftError | undefined {
    expectBytes("the command", command);
    return this.#engine.append(command);
  }

  /**
   * Resolves when the state machine of this node, leader or not, may be read linearizably: it has everything that was
   * committed when the call was made. All reads in one tick of the event loop share a promise, so any number of them
   * costs one round.
   * @throws {NotLeaderError | NotReadyError | ReadRefusedError | CorruptError | StoppedError} nothing is lost: try again
   */
  read(kind: ReadConsistency): Promise<void> {
    if (kind !== "index" && kind !== "lease") {
      return Promise.reject(new TypeError(`a read of kind ${kindOf(kind)}: give "index" or "lease"`));
    }
    if (this.isCorrupt) return Promise.reject(new CorruptError());
    return this.#engine.running ? this.#engine.reads.read(kind) : Promise.reject(new StoppedError());
  }

  /**
   * Like `read("index")`, for a caller that only waits for the log, and so does not mind a state that differs.
   * @internal
   */
  catchUp(): Promise<void> {
    return this.#engine.running ? this.#engine.reads.read("index") : Promise.reject(new StoppedError());
  }

  /** True: this is a leader with a lease, and its state machine may be read linearizably right now, before the next
   * `await`. False: use {@link read}, which waits or says why not. */
  tryRead(kind: ReadConsistency): boolean {
    return kind === "lease" && !this.isCorrupt && this.#engine.reads.tryLease();
  }

  /**
   * The minimum age of this node's state, in ms: the time since it last heard from a leader or, as a leader, had
   * contact with a quorum. Infinity before the first contact. Entries committed since then may be missing, and so may
   * entries that are on their way or wait to be applied. When a leader has just woken this node from quiescence, the
   * time counts from before that until the leader's next message.
   */
  staleness(): number {
    return stalenessOf(this.#engine.core, this.#engine.now(), this.#engine.hadLeader);
  }

  /**
   * Changes the members to any others, and resolves when that is committed. Call it on the leader. New voters must be
   * learners that hold the log, unless `catchUp` gives them time to become so.
   * @throws {NotLeaderError | NotReadyError | ChangePendingError | NotCaughtUpError | NoQuorumError | NoVoterError |
   * BadChangeError | BadConfigurationError | TransferringError | LostError | OutcomeUnknownError | StoppedError}
   */
  reconfigure(target: readonly MemberInfo[], options: ReconfigureOptions = {}): Promise<void> {
    warnOfUnknownOptions("reconfigure", options, ["timeout", "force", "joint", "catchUp", "base"]);
    return this.#membership.reconfigure(target, options);
  }

  /**
   * Adds a member as a learner. With `promote` it becomes a voter once it holds the log, and the promise resolves then.
   * @throws as {@link reconfigure}
   */
  addMember(member: NewMember, options: ChangeOptions & { readonly promote?: boolean } = {}): Promise<void> {
    warnOfUnknownOptions("addMember", options, ["timeout", "promote"]);
    return this.#membership.add(member, options);
  }

  /**
   * Removes a member, even the leader, which then steps down.
   * @throws UnknownNodeError, and as {@link reconfigure}
   */
  removeMember(id: NodeId, options: RemovalOptions = {}): Promise<void> {
    warnOfUnknownOptions("removeMember", options, ["timeout", "force"]);
    return this.#membership.remove(id, options);
  }

  /**
   * Replaces a lost node with a new one, which first becomes a learner and gets the log. If the call fails meanwhile, it remains a learner:
   * the same call, on whichever node leads then, continues from there.
   * @throws UnknownNodeError, and as {@link reconfigure}
   */
  replaceMember(
    dead: NodeId,
    by: NewMember,
    options: ChangeOptions & { readonly catchUp?: number } = {},
  ): Promise<void> {
    warnOfUnknownOptions("replaceMember", options, ["timeout", "catchUp"]);
    return this.#membership.replace(dead, by, options);
  }

  /**
   * Makes a learner a voter; with `wait`, as soon as it holds the log.
   * @throws UnknownNodeError, and as {@link reconfigure}
   */
  promoteMember(id: NodeId, options: ChangeOptions & { readonly wait?: boolean } = {}): Promise<void> {
    warnOfUnknownOptions("promoteMember", options, ["timeout", "wait"]);
    return this.#membership.promote(id, options);
  }

  /**
   * Changes the address or priority of a member.
   * @throws UnknownNodeError, and as {@link reconfigure}
   */
  updateMember(
    id: NodeId,
    change: { readonly address?: string; readonly priority?: number },
    options: ChangeOptions = {},
  ): Promise<void> {
    warnOfUnknownOptions("the change of a member", change, ["address", "priority"]);
    warnOfUnknownOptions("updateMember", options, ["timeout"]);
    return this.#membership.update(id, change, options);
  }

  /** The members of the configuration in effect. */
  members(): readonly Required<MemberInfo>[] {
    return this.#engine.changes.configuration.members;
  }

  /** The roles of a member, as bits of `MemberRole`, of this node unless another one is named; 0 if it is no member. */
  roles(id: NodeId = this.#engine.id): number {
    return this.#engine.core.rolesOf(id);
  }

  /** The configuration in effect, the index of its entry, and whether that is still uncommitted. */
  configuration(): ConfigurationInfo & { readonly index: number; readonly pending: boolean } {
    const { configuration, isPending: pending } = this.#engine.changes;
    return { ...configuration, index: this.#engine.core.configurationIndex, pending };
  }

  /**
   * Transfers leadership, to the most suitable member unless one is named. Resolves with the new leader.
   * @throws {NotLeaderError | UnknownNodeError | TransferFailedError | StoppedError}
   */
  transfer(target: NodeId = 0): Promise<NodeId> {
    return this.#aroundTransfer(() => this.#engine.transfers.transfer(target));
  }

  /**
   * Takes a snapshot now.
   * @throws {SnapshotError | StoppedError}
   */
  snapshot(): Promise<SnapshotInfo> {
    return this.#engine.snapshots.demand();
  }

  /** Requests to and from other members, over this node's transport. Handlers may be set before the start. */
  get requests(): PeerRequests {
    return this.#engine.requests;
  }

  /** The longest allowed command, in bytes. */
  get maxCommandBytes(): number {
    return this.#engine.maxCommandBytes;
  }

  /** The current term, as {@link status} has it. */
  get term(): number {
    return this.#engine.core.term;
  }

  get status(): NodeStatus {
    const { applied, core, disk, module, pendingProposals, running } = this.#engine;
    const status = statusOf(core, module.sha256, { applied, running, pendingProposals, diskHangs: disk.hangs });
    return this.#engine.isRestarting ? { ...status, role: "FOLLOWER", leader: 0 } : status;
  }

  /**
   * Resolves when the node no longer waits for a repair: with true if the node runs, with false if it was stopped or has failed.
   * @example
   * await node.start();
   * if (await node.repaired()) await node.read("index");
   */
  repaired(): Promise<boolean> {
    return this.#engine.repaired();
  }

  /** Damage, repairs, and the result of comparing the members' states. */
  get health(): NodeHealth {
    return this.#engine.repairs.health;
  }

  /**
   * While the node waits for a repair, and so has no configuration: the latest members in its intact data. Otherwise none.
   * @example const members = node.status.running ? node.members() : node.salvagedMembers();
   */
  salvagedMembers(): readonly MemberInfo[] {
    return this.#engine.repairs.salvagedMembers;
  }

  /**
   * Counts damage in {@link health} that the program has found and repaired in a file of its own.
   * @example node.countRepair();
   */
  countRepair(): void {
    this.#engine.repairs.countRepair();
  }

  /** Whether a comparison has found this node's state to be wrong. Do not read its machine then. */
  get isCorrupt(): boolean {
    return this.#engine.repairs.isCorrupt;
  }

  /**
   * The last verdict on the members' states, if no majority has decided it.
   * @internal
   */
  get tieBreak(): Decision | undefined {
    const decision = this.#engine.repairs.comparison?.decision;
    return isTieBreak(decision) ? decision : undefined;
  }

  /**
   * Passes on the {@link tieBreak} of a peer, which this node may have missed.
   * @internal
   */
  learnTieBreak(decision: Decision): void {
    this.#engine.repairs.comparison?.learn(decision);
  }

  /**
   * The index of the last comparison of states that this node took part in, if a majority has outvoted it there.
   * @internal
   */
  get differedAt(): number | undefined {
    return this.#engine.repairs.comparison?.differedAt;
  }

  /**
   * Leads a comparison of the members' states now.
   * @param onDigests gets the digests of the members that took part
   * @returns false if another attempt may reach more members
   * @internal
   */
  async compareStates(onDigests?: (digests: ReadonlyMap<NodeId, string>) => void): Promise<boolean> {
    return (await this.#engine.repairs.comparison?.compareNow(onDigests)) ?? true;
  }

  /**
   * Ends the alarm that states differ, where no comparison can run that would end it.
   * @internal
   */
  clearAlarm(): void {
    this.#engine.repairs.clearAlarm();
  }

  /**
   * Takes a snapshot, and drops all earlier snapshots and entries.
   * @internal
   */
  renewSnapshot(): Promise<SnapshotInfo> {
    return this.#engine.snapshots.renew();
  }

  /**
   * Reports that the transport has withheld an applied entry from a member. The core no longer counts it as in flight,
   * and copies of `padding` push it out of the core's window, without waiting for a commit.
   * @returns whether the entry has left the window
   * @internal
   */
  withheld(peer: NodeId, index: number, padding: Uint8Array): boolean {
    return this.#engine.withheld(peer, index, padding);
  }

  /** The status, with the members and, on a leader, the progress of each. */
  report(): NodeReport {
    const members = membersOf(this.#engine.core, this.#engine.changes.configuration, this.#engine.now());
    return { ...this.status, members, staleness: this.staleness(), snapshotActivity: this.#engine.snapshots.activity };
  }

  get isLeader(): boolean {
    return this.#engine.running && this.#engine.core.role === Role.LEADER;
  }

  /** Resolves when the node has stopped, for any reason. */
  get stopped(): Promise<void> {
    return this.#engine.stopped;
  }

  /**
   * The first step of {@link close}, for a leader that has more to do before it stops.
   * @returns the new leader, or why there is none
   * @internal
   */
  handOver(): Promise<NodeId | Error> {
    return this.#aroundTransfer(() => this.#engine.transfers.handOver());
  }

  /** Stops like {@link stop}. With `handOver`, a leader first transfers leadership, if another member can take over in
   * time. */
  async close(options: { readonly handOver?: boolean } = {}): Promise<void> {
    warnOfUnknownOptions("close", options, ["handOver"]);
    if (options.handOver && this.isLeader) await this.handOver();
    await this.stop();
  }

  /** Stops the node: written data becomes durable, and proposals without an outcome are rejected as unknown. */
  stop(): Promise<void> {
    return this.#engine.stop();
  }
}
