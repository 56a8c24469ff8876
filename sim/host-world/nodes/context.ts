/** The interfaces between the parts of a world of nodes: the world, its hosts, and the application that runs on them. */

import type { CoreInstance } from "../../../host/core/instance.js";
import type { CoreModule } from "../../../host/core/module.js";
import type { RaftNode, RaftNodeOptions } from "../../../host/node/raft-node.js";
import type { FileSystem } from "../../../host/storage/fs/file-system.js";
import type { SnapshotRecord } from "../disk/checked-snapshots.js";
import type { LogRecord } from "../disk/log-record.js";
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
  /** After a disaster, a recovered cluster has replaced the previous one. */
  generationBegins(generation: Generation): void;
  /**
   * The request that a client still waits for; undefined if none waits. After faults stop, this must become undefined.
   */
  pending(): string | undefined;
  /** Commits one more command, so that a further snapshot can be taken. */
  write(): Promise<void>;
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
  /** Any `RaftNode`. The world operates it, and leaves commands to the application. */
  readonly node: Omit<RaftNode<unknown>, "propose">;
  /** Usually a `CheckedMachine`. */
  readonly machine: {
    /** Index of the last command applied, at the most. */
    readonly last: number;
    /** Whether the node has just received the state for a snapshot. Asked once for each snapshot. */
    takes(): boolean;
  };
  start(): Promise<void>;
  stop(): Promise<void>;
  /** Equal on two members exactly if their states are equal. */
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
  /** The rate of its clock. */
  readonly rate: number;
  readonly volume: Volume;
  readonly log: LogRecord;
  readonly snapshots: SnapshotRecord;
  readonly votes: Votes;
}

/** A node's disk, and what can be done to its process. */
export interface SimulatedHost extends DiskState, Omit<ChaosTarget, "volume"> {
  /** `lost`: its disk cannot be trusted, and another node must replace it. `retired`: it is no longer a member.
   * `halted`: the operator keeps it from running. */
  readonly state: "member" | "lost" | "retired" | "halted";
  /** Highest index that it has ever applied. */
  readonly applied: number;
  /** The node, while it is up. */
  readonly up: Running | undefined;
  /** Starts a process, unless one runs or none should. */
  boot(): void;
  halt(ending: Ending, outage: number): void;
  release(generation: Generation): void;
  retire(): void;
  /** Faults stop: planned ends of the process are cancelled, and the disk is repaired. */
  spare(): void;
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

/** The world of nodes. */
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
  /** The core reported an event. */
  observed(kind: number): void;
  /** Something is about to happen to a node, which is checked after the event. */
  touched(host: SimulatedHost): void;
  /** A node is the leader of a term of its cluster. */
  leads(id: number, term: number, generation?: Generation): void;
  /** A node that believes it leads: the one with the latest term. */
  leader(): Running | undefined;
  /** Whether durable data on a host's disk may be destroyed: only if a quorum of the voters does not need it. */
  mayDamage(host: SimulatedHost): boolean;
  /** Creates a node that will join. */
  addHost(): SimulatedHost;
  /** A new member has joined, and may have replaced another one. */
  replaced(old: SimulatedHost | undefined, by: SimulatedHost): void;
  /** Another cluster replaces the current one. */
  begins(generation: Generation): void;
}
