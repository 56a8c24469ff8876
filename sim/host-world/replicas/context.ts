/** The interfaces between the parts of a world of replicas: the world, its hosts, and the workload that uses and checks them. */

import type { Capacity } from "../../../host/core/plan.js";
import type { Machine, StateStore } from "../../../host/machine/machine.js";
import type { MemberRuntime } from "../../../host/member/runtime.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import type { KeySettings } from "../../../host/replica/state/deduplication.js";
import type { StateObserver } from "../../../host/replica/state/interpreter.js";
import type { FileSystem } from "../../../host/storage/fs/file-system.js";
import type { World, WorldSettings } from "../kernel/world.js";
import type { RealWork } from "./real-work.js";

export interface ReplicaWorldSettings extends WorldSettings {
  /** The number of members at the beginning. */
  readonly members: number;
  readonly capacity: Capacity;
  /** Applied entries after which a member takes a snapshot; 0: only when the operator asks. */
  readonly snapshotEntries: number;
  readonly keys?: KeySettings;
}

/** One run of a member's program. */
export interface MemberProcess {
  readonly id: number;
  /** Whether an earlier process ran on this member. */
  readonly isRestart: boolean;
  readonly isUpgraded: boolean;
  /** Whether the process still runs. After a crash, its code may run on for a moment, without any effect. */
  isAlive(): boolean;
}

/** Gets the parts of a process before they are used, and may wrap their methods. */
export interface ProcessWatcher {
  watchDisk(disk: FileSystem): void;
  watchStore(store: StateStore): void;
  watchReplica(replica: RunningReplica): void;
}

/** The program that a process runs. */
export interface Program {
  readonly machine: Machine;
  readonly observer: StateObserver;
  readonly watcher?: ProcessWatcher;
  /** Called when the replica takes calls. Code that waits on `runtime` pauses and dies with the process. */
  started?(replica: RunningReplica, runtime: MemberRuntime): void;
}

export type ProgramFactory = (process: MemberProcess) => Program;

/** A member's machine, as the workload and the operator see it. */
export interface MemberHost {
  readonly id: number;
  /** Whether its next process runs the new program. */
  readonly isUpgraded: boolean;
  /**
   * The host's state. `leaving`: the operator is removing it. `retired`: it is gone. `former`: it runs in an earlier
   * cluster.
   */
  state: "member" | "leaving" | "retired" | "former";
  /** The replica, while it takes calls. */
  readonly up: RunningReplica | undefined;
  /** Whether the member's disk is beyond repair, so that another member must replace it. */
  readonly isLost: boolean;
  /** The error of the member's time of day, in ms. */
  skew: number;
  /** Resolves when the member's present process ends. */
  readonly ended: Promise<void>;
  boot(): void;
  /** Restarts the member with the new program. */
  upgrade(): void;
  retire(): void;
}

type Kernel = Pick<
  World,
  "queue" | "random" | "faults" | "network" | "isRunning" | "violate" | "probe" | "spawn" | "sleep" | "within"
>;

export interface ReplicaContext extends Kernel {
  readonly settings: ReplicaWorldSettings;
  readonly programOf: ProgramFactory;
  readonly realWork: RealWork;
  readonly hosts: readonly MemberHost[];
  /** A replica that believes it leads: the one with the latest term. */
  leader(): RunningReplica | undefined;
  mayDamage(host: { readonly id: number }): boolean;
  /** Creates a host that joins the cluster. */
  addHost(): MemberHost;
  /** Reports that a host's disk is beyond repair, so that the operator replaces it. */
  lose(host: MemberHost): void;
}
