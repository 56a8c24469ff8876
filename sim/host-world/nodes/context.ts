/** The interfaces between the parts of a world of nodes: the world, its hosts, and the application that runs on them. */

import type { CoreInstance } from "../../../host/core/instance.js";
import type { CoreModule } from "../../../host/core/module.js";
import type { RaftNode, RaftNodeOptions } from "../../../host/node/raft-node.js";
import type { FileSystem } from "../../../host/storage/fs/file-system.js";
import type { SnapshotRecord } from "../disk/checked-snapshots.js";
import type { LogRecord, LogView } from "../disk/log-record.js";
import type { Volume } from "../disk/volume.js";
import type { Votes } from "../disk/votes.js";
import type { ChaosOperator, ChaosTarget, Ending } from "../kernel/chaos.js";
import type { Incarnation } from "../kernel/incarnation.js";
import type { World, WorldTotals } from "../kernel/world.js";
import type { AppliedLog, Violate } from "./applied-log.js";
import type { Contacts } from "./contacts.js";
import type { Generation } from "./generation.js";
import type { NodeSettings } from "./settings.js";

/** A state machine with its clients and its own checks. The key-value store is one (kv/application.ts). */
export interface Application {
  /** Makes the machine and the node of a process. Called at each start of a host. */
  createProcess(parts: ProcessParts): ApplicationProcess;
  /** Starts the clients. They send requests while `world.isServing`. */
  begin(): void;
  /** Called after a disaster, when a recovered cluster has replaced the previous one. */
  generationBegins(generation: Generation): void;
  /**
   * The request that a client still waits for; undefined if none waits. After faults stop, this must become undefined.
   */
  pending(): string | undefined;
  /** Commits one more command, so that a further snapshot can be taken. */
  write(): Promise<void>;
  /** Proposes a command that changes nothing at one host's node. Rejects unless it is acknowledged. */
  proposeAt(host: SimulatedHost | undefined): Promise<unknown>;
  /** The final checks, on a cluster that has recovered. They may send requests. */
  checkResults(): Promise<void>;
  totals(): Omit<WorldTotals, "commits">;
}

export interface ApplicationFactory {
  /** The applied log of the first generation: an {@link AppliedLog}, or a subclass that records more. */
  createLog(violate: Violate): AppliedLog;
  create(world: NodeContext): Application;
}

/** The parts that the world gives a process. */
export interface ProcessParts {
  /** Everything for a node but its machine: checked storage and snapshots, transport, timers and runtime. */
  readonly options: Omit<RaftNodeOptions<unknown>, "machine">;
  /** The process's clocks, timers and randomness. */
  readonly incarnation: Incarnation;
  /** The host's disk, for files of the application. */
  readonly fileSystem: FileSystem;
  readonly generation: Generation;
}

export interface ApplicationProcess {
  /** The process's `RaftNode`. The world operates it, and leaves commands to the application. */
  readonly node: Omit<RaftNode<unknown>, "propose">;
  /** The process's state machine, usually a `CheckedMachine`. */
  readonly machine: {
    /** An upper bound on the index of the last command applied. */
    readonly last: number;
    /** Whether the node has just asked this machine for a snapshot. Called once for each snapshot. */
    takes(): boolean;
  };
  start(): Promise<void>;
  stop(): Promise<void>;
  /** A digest that is equal on two members exactly if their states are equal. */
  stateDigest(): string;
}

/** A node's process while it runs. */
export interface Running extends ApplicationProcess {
  readonly incarnation: Incarnation;
  readonly instance: CoreInstance & { readonly handle: number };
  readonly contacts: Contacts;
  isUp: boolean;
}

/** The state that belongs to a node's disk, and outlives its processes. */
export interface DiskState {
  readonly id: number;
  readonly joins: boolean;
  readonly generation: Generation;
  /** The rate of the node's clock, relative to virtual time. */
  readonly rate: number;
  readonly volume: Volume;
  readonly log: LogRecord;
  readonly snapshots: SnapshotRecord;
  readonly votes: Votes;
}

/** A node's disk, and what can be done to its process. */
export interface SimulatedHost extends DiskState, Omit<ChaosTarget, "volume"> {
  /**
   * The host's state. `lost`: its disk cannot be trusted, and another node must replace it. `retired`: it is no longer
   * a member. `halted`: the operator keeps it from running.
   */
  readonly state: "member" | "lost" | "retired" | "halted";
  /** The highest index that the node has ever applied. */
  readonly applied: number;
  /** The node, while it is up. */
  readonly up: Running | undefined;
  /** Starts a process, unless one runs or none should. */
  boot(): void;
  halt(ending: Ending, outage: number): void;
  release(generation: Generation): void;
  retire(): void;
  /** Stops this host's faults: cancels planned ends of the process, and repairs the disk. */
  spare(): void;
  /** Checks a repaired log against the log before it. Returns the loss, or undefined if none matters. */
  checkRepair(before: LogView, after: LogView): string | undefined;
}

type Kernel = Pick<
  World,
  | "queue"
  | "random"
  | "faults"
  | "network"
  | "milliseconds"
  | "isServing"
  | "isPatient"
  | "isRunning"
  | "fork"
  | "violate"
  | "probe"
  | "spawn"
  | "sleep"
  | "within"
  | "calm"
  | "stepUntil"
  | "violation"
>;

/** The world of nodes, as its hosts, its operator and its application see it. */
export interface NodeContext extends Kernel {
  readonly settings: NodeSettings;
  readonly module: CoreModule;
  readonly hosts: readonly SimulatedHost[];
  readonly application: Application;
  /** The cluster that clients know. */
  readonly generation: Generation;
  readonly applications: AppliedLog;
  readonly members: readonly number[];
  readonly operator: ChaosOperator & {
    /** Whether members are changing, or must change. */
    readonly isBusy: boolean;
    replaceLost(host: SimulatedHost): void;
  };
  /** Counts an event of this kind that a core has reported. */
  observed(kind: number): void;
  /** Notes that something is about to happen to a node, so that it is checked after the event. */
  touched(host: SimulatedHost): void;
  /** Notes that a node leads a term of its cluster, and checks that no other node does. */
  leads(id: number, term: number, generation?: Generation): void;
  /** A node that believes it leads: the one with the latest term. */
  leader(): Running | undefined;
  /** Whether durable data on a host's disk may be destroyed: only if a quorum of the voters does not need it. */
  mayDamage(host: SimulatedHost): boolean;
  /** Creates a node that will join. */
  addHost(): SimulatedHost;
  /** Notes that a new member has joined, perhaps in place of an old one. */
  replaced(old: SimulatedHost | undefined, by: SimulatedHost): void;
  /** Makes a recovered cluster the current one. */
  begins(generation: Generation): void;
}
