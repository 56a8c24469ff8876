/** The parts that make up a running node, and its limits. */

import type { ConfigurationInfo, MemberInfo } from "../core/configuration.js";
import type { CoreInstance } from "../core/instance.js";
import type { CoreModule } from "../core/module.js";
import type { Capacity } from "../core/plan.js";
import type { SnapshotStore } from "../storage/snapshot/store.js";
import type { StateMachine } from "../traits/machine.js";
import type { Observer } from "../traits/observer.js";
import type { Storage } from "../traits/storage.js";
import type { Timers } from "../traits/timer.js";
import type { NodeId, Transport } from "../traits/transport.js";
import type { NodeFailedError } from "./errors.js";
import type { Decision, Rule } from "./repair/verdict.js";
import type { Runtime } from "./runtime.js";

/** The options of `RaftNode`: its identity, the initial members, and one implementation of each trait. */
export interface RaftNodeOptions<Result> {
  /** The cluster's id, not 0. The node rejects messages of other clusters. */
  readonly cluster: bigint;
  /** The group within the cluster; 0 unless stated. */
  readonly group?: number;
  /** This node's id: 1 to 4294967295, unique. Never use it again after the node lost its disk. */
  readonly id: NodeId;
  /** The members that the cluster starts with, including this node; the same on all nodes, and at each start: members change with
   * `addMember` and `removeMember`. Once the log contains a configuration, that one applies, and the addresses given here are only for
   * members that have none there. */
  readonly members: readonly MemberInfo[];
  /**
   * Whether the node will be added to a running cluster. It starts without a configuration, and `members` only gives
   * the addresses of members that it must answer.
   */
  readonly joins?: boolean;
  /** Refuses to start, as a board does, if the cluster has just its initial members and `members` names a majority of others: those
   * would bootstrap a second cluster. True by default. With false, `members` is checked only until the log or a snapshot has a configuration. */
  readonly strictMembers?: boolean;
  /**
   * Whether no other node can reach this one. If damage has taken its list of members, its start then rejects instead
   * of waiting for them.
   */
  readonly standalone?: boolean;
  readonly transport: Transport;
  readonly storage: Storage;
  readonly timers: Timers;
  readonly machine: StateMachine<Result>;
  /** For a machine that keeps its state across restarts: the last entry that it has applied from this node's log. The node stops rather
   * than let a leader replace the entries up to it. */
  readonly appliedIndex?: number;
  /** Where snapshots are stored. Without it, the node neither takes nor receives any. */
  readonly snapshots?: SnapshotStore;
  /** When snapshots are taken automatically. */
  readonly snapshot?: SnapshotThresholds;
  /** Returns the machine's state as bytes that are equal on all members at the same index, like `StateMachine.snapshot`. With it, the
   * members compare digests of their states, and one that differs from a majority refuses reads. */
  readonly comparedState?: (() => Iterable<Uint8Array> | AsyncIterable<Uint8Array>) | undefined;
  readonly comparison?: ComparisonPolicy | undefined;
  readonly observer?: Observer;
  /** The fields of the core's memory plan that differ from SERVER_CAPACITY. */
  readonly capacity?: Partial<Capacity>;
  /** How long `propose` waits for an outcome, in ms. Default 10,000. */
  readonly proposalTimeout?: number;
  /** How long a membership change may take, in ms. Default 30,000. */
  readonly changeTimeout?: number;
  /** How long `transfer` waits for the next leader, in ms. Default: ten election timeouts, and at least 10,000. */
  readonly transferTimeout?: number;
  /** The source of later ticks, alarms and randomness. Default: this process's. */
  readonly runtime?: Runtime;
  /** The core to run. Default: the shipped one. */
  readonly core?: CoreModule;
  /** The core instance that holds the node, next to other nodes. Default: an instance of its own. */
  readonly instance?: CoreInstance;
  /** Called when the node follows another leader (0: none), or leads itself. */
  readonly onLeader?: (leader: NodeId, term: number) => void;
  /** Wraps each call of `transfer` and `handOver`, so that the leader can finish its own work first. */
  readonly aroundTransfer?: <Value>(transfer: () => Promise<Value>) => Promise<Value>;
  /** Called when another configuration takes effect, committed or not. */
  readonly onConfiguration?: (configuration: ConfigurationInfo) => void;
  /** Called with an event that the node can handle, but its operator should know about. Default: a process warning. */
  readonly onNotice?: (notice: NodeNotice) => void;
  /** Called when the node has stopped because it cannot continue. Without it, the error is thrown uncaught. */
  readonly onFailure?: (error: NodeFailedError) => void;
}

/**
 * A snapshot is taken when either limit is reached since the last one; 0 disables a limit. While a follower is catching
 * up, the log is not compacted any further until it reaches four times the bytes of a snapshot, or of this limit if
 * that is more.
 */
export interface SnapshotThresholds {
  /** The number of applied entries after which a snapshot is taken. Default 100,000. */
  readonly entries?: number;
  /** The bytes of entries after which a snapshot is taken. Default 64 MiB. */
  readonly bytes?: number;
}

/** Adapts the comparison of states to a kind of machine. */
export interface ComparisonPolicy {
  /** Whether a state of this size is compared after each snapshot and when a member starts, instead of periodically. */
  followsSnapshots(bytes: number): boolean;
  /** The ms without a snapshot after which a state that follows snapshots is compared anyway. Default: never. */
  maxInterval?(bytes: number): number;
  /** The likely cause of a difference, with a hint. */
  explain(): string;
  /** The members to trust: if a majority of them agrees, their state is the right one, whatever the others have. */
  trusted?(): readonly number[];
  /** Names the way in which the state is read at present. Members that differ in it are not compared with each other. */
  method?(): string;
  /**
   * Which members go on serving if their states differ. Default: "majority".
   * @internal
   */
  rule?(): Rule;
  /**
   * Keeps the winners of a verdict across restarts.
   * @internal
   */
  readonly decisions?: { load(): Decision | undefined; save(decision: Decision | undefined): void };
  /**
   * By name, the hashes of the parts of the state that was read last.
   * @internal
   */
  parts?(): Readonly<Record<string, string>> | undefined;
  /**
   * Decides `RaftNode.isCorrupt`, for a caller that knows more than the comparison. It then hands over the lead itself.
   * @internal
   */
  isCorrupt?(byComparison: boolean): boolean;
  /**
   * Whether the node must give its snapshots to no peer, although it is not corrupt.
   * @internal
   */
  withholdsState?(): boolean;
  /**
   * Called with the members that differ, and with those that took part in the round if it has just ended.
   * @internal
   */
  onResult?(differing: readonly number[], compared: readonly number[]): void;
}

/** A report of something that a node handles by itself, and that its operator should know. */
export interface NodeNotice {
  readonly kind: /** A snapshot on disk was damaged, and the previous one, or the log, was used instead. */
    | "snapshot-damaged"
    /** The log or a snapshot is damaged. The node repairs it. */
    | "damage-found"
    /** The end of the log was being written when the node last stopped, and was cut off. */
    | "torn-tail"
    /** The damage is repaired. */
    | "repaired"
    /** The repair needs a member that does not answer, or has failed and will be tried again. */
    | "repair-waits"
    /** No member has a copy of some entries. The node waits, and takes no part. */
    | "entries-lost"
    /** The members' states differ; see `comparedState`. */
    | "corrupt"
    /** The members' states agree again, after a "corrupt" notice. */
    | "states-agree"
    /** A snapshot could not be taken, received or removed. The node will try again. */
    | "snapshot-failed"
    /** A peer's snapshot is still being received or loaded. The notice repeats every ten seconds. */
    | "snapshot-progress"
    /** The log did not continue the newest snapshot, which covers it, and was discarded. */
    | "log-superseded"
    /** Leader: a follower lost entries that it had acknowledged. The leader sends them again. */
    | "follower-regressed"
    /** A new host of groups waits for the other hosts of its groups. */
    | "members-missing"
    /** The disk hangs without an error, and the node is silent; or the disk works again. */
    | "disk-hangs"
    /** A method of the state machine returned a promise, which the node does not await. Reported once per method. */
    | "machine-returned-promise"
    /** There is a snapshot store, but the state machine has no method `snapshot`, so the log grows forever. */
    | "machine-without-snapshot";
  readonly message: string;
}

export const DEFAULT_PROPOSAL_TIMEOUT = 10_000;
export const DEFAULT_CHANGE_TIMEOUT = 30_000;
/** The core gives up a transfer after at most seven election timeouts, and the election may take three more. */
export const defaultTransferTimeout = (electionTimeout: number): number => Math.max(10_000, 10 * electionTimeout);
export const DEFAULT_SNAPSHOT_ENTRIES = 100_000;
export const DEFAULT_SNAPSHOT_BYTES = 64 << 20;
