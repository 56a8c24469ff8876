/** Everything that a replica takes from outside. start.ts makes these from a program's options; a simulator makes its own. */

import { PlanLimit } from "../core/abi.js";
import type { CoreModule } from "../core/module.js";
import { type Capacity, SERVER_CAPACITY } from "../core/plan.js";
import type { Machine } from "../machine/machine.js";
import type { BackupOwner } from "../member/backup-label.js";
import type { ReplicaRecord } from "../member/directory/replica-record.js";
import type { MemberRuntime } from "../member/runtime.js";
import type { NodeNotice, RaftNodeOptions, SnapshotThresholds } from "../node/options.js";
import type { SnapshotFile } from "../storage/snapshot/file.js";
import type { SnapshotInfo, SnapshotStore } from "../storage/snapshot/store.js";
import type { EntryPosition } from "../traits/machine.js";
import type { Observer } from "../traits/observer.js";
import type { Storage } from "../traits/storage.js";
import type { Timers } from "../traits/timer.js";
import type { NodeId, Transport } from "../traits/transport.js";
import type { CredentialSource } from "../transport/tls/credentials.js";
import type { TlsMode } from "../transport/tls/mode.js";
import type { Member } from "./cluster/membership.js";
import type { Events } from "./events.js";
import type { ProgressFile } from "./faulty-code/progress-file.js";
import type { KeptBundles } from "./state/bundles.js";
import type { KeySettings } from "./state/deduplication.js";
import type { StateObserver } from "./state/interpreter.js";
import type { OutcomeFile } from "./state/outcome-file.js";
import type { ResponseFiles } from "./state/response-files.js";
import type { Watchdog } from "./state/stall-monitor.js";
import type { ExpectedSchemas } from "./upgrades/expected-schemas.js";

export const DEFAULT_TIMEOUT = 30_000;
export const DEFAULT_MAX_PENDING = 65_536;
export const COMPARE_MODES = ["periodic", "snapshot", "never"] as const;

/** The parts that hold a replica's data. */
export interface ReplicaData {
  readonly storage: Storage;
  readonly snapshots: SnapshotStore;
  readonly record: ReplicaRecord;
  /** The data directory, with listeners for the ms that each sync of the log took, and for a torn tail. */
  readonly disk?: {
    readonly directory: string;
    readonly syncListeners: Set<(ms: number) => void>;
    readonly noticeListeners: Set<(notice: NodeNotice) => void>;
  };
  /** The file of the commands' outcomes. Set if the data outlives the process; a clean stop then takes a snapshot. */
  readonly outcomes?: OutcomeFile;
  readonly responses?: ResponseFiles;
  readonly progress?: ProgressFile | undefined;
  /** Creates the directory of a durable machine, and returns its path. */
  directory?(): Promise<string>;
  /** Throws if another process has taken over the directory. */
  readonly expectOwner?: () => void;
  /** Called last when the replica stops. */
  release?(): void;
}

export type BackupContents = Pick<SnapshotFile, "close" | "info" | "name" | "pieces">;

export type BackupWriter = (
  file: string,
  position: EntryPosition,
  pieces: AsyncIterable<Uint8Array>,
) => Promise<SnapshotInfo>;

/** The settings of a replica that a program may give. */
export interface ReplicaSettings {
  /** The default time limit of calls, in ms. Default 30,000. */
  readonly timeout?: number | undefined;
  /** The most calls that may be pending on this replica; more fail with an OverloadedError. Default 65,536. */
  readonly maxPending?: number | undefined;
  /** The lifetime and the memory of idempotency keys. They apply to the calls that this member takes. */
  readonly keys?: KeySettings | undefined;
  /**
   * Overrides for the Raft core's settings (SERVER_CAPACITY), such as `electionTimeout`. Must be the same on all
   * members.
   */
  readonly capacity?: Partial<Capacity> | undefined;
  /** When snapshots are taken. */
  readonly snapshot?: SnapshotThresholds | undefined;
  /**
   * When members compare their states, in addition to at startup. Default: "periodic". An in-memory state above 1 MiB
   * blocks commands while it is hashed, so by default it is compared after each snapshot, and otherwise every 30 s up
   * to 10 MB and less often above that (every 50 minutes at 100 MB). Must be the same on all members.
   */
  readonly compare?: (typeof COMPARE_MODES)[number] | undefined;
  /**
   * For a replica that is alone, while you edit its code. The start first stops an earlier replica of this process on the same directory, as a
   * hot reload leaves one behind. After a crash, it replays the log even if the code was edited. Default false.
   */
  readonly development?: boolean | undefined;
  /** How long a handler may run, in ms, before it is reported as stalled. Default 10,000. */
  readonly stallTimeout?: number | undefined;
  /** With `join`: the id of a dead member whose place this one takes. It may have the same address. Later starts ignore it. */
  readonly replaces?: NodeId | undefined;
  /** Aborts the wait for the data directory's lock, or for the cluster to join. */
  readonly signal?: AbortSignal | undefined;
  /** The core to run. Default: the shipped one. */
  readonly core?: CoreModule | undefined;
  /** Receives the events of the Raft core. */
  readonly observer?: Observer | undefined;
}

export interface ReplicaParts extends ReplicaSettings, ReplicaData {
  readonly id: NodeId;
  /** The cluster's id. Default: {@link clusterOf} the machine. */
  readonly cluster?: bigint;
  /** The members that the cluster starts with; ignored with `join`. */
  readonly members: readonly Member[];
  /** The bundles with which this member has been started. Set only if the machine is that of a bundle. */
  readonly bundles?: KeptBundles | undefined;
  /** The values of the environment variable METALRAFT_SKIP. */
  readonly skipValues?: readonly string[] | undefined;
  /** The schemas that the machine's versions expect. Without them, a SQLite database's schema is not checked. */
  readonly schemas?: ExpectedSchemas;
  /** Set if this replica asks to be added to a running cluster. */
  readonly join?: {
    /** The address at which the other members reach this one. */
    readonly address: string;
    /** Finds any member. A voter calls it only while it has no leader. */
    contact(signal?: AbortSignal): Promise<Member>;
  };
  readonly transport: Transport;
  /** The transport's TLS credentials, for the metric of their expiry. */
  readonly credentials?: CredentialSource | undefined;
  readonly tlsMode?: TlsMode | undefined;
  /** Whether the replica runs alone, without a network. See `RaftNodeOptions.standalone`. */
  readonly standalone?: boolean;
  /** Whether these settings are refused on an empty directory, so that they never create a second cluster. */
  readonly needsDirectory?: boolean;
  /** Opens the backup that a new member begins with. */
  readonly restore?: (() => BackupContents) | undefined;
  /** Writes a backup to a file; undefined where there are no files. */
  readonly writeBackup?: BackupWriter | undefined;
  /** The thread that names a blocking handler; undefined where there are no threads. */
  readonly watchdog?: Watchdog | undefined;
  readonly timers: Timers;
  readonly runtime: MemberRuntime;
  /** The replica's events, with the listeners that must hear those of the start too. */
  readonly events?: Events;
  readonly stateObserver?: StateObserver;
  /** Lets a simulator put its checks around the node's machine and callbacks. */
  readonly wrapNodeOptions?: (options: RaftNodeOptions<void>) => RaftNodeOptions<void>;
}

/** The `addressBytes` of a capacity: room for the longest addresses, unless its messages are too short for them. */
export function addressBytesFor(capacity: ReplicaSettings["capacity"]): number {
  const { addressBytes, maxMessage, nodes } = { ...SERVER_CAPACITY, ...capacity };
  return 2 * nodes * PlanLimit.ADDRESS <= maxMessage ? PlanLimit.ADDRESS : addressBytes;
}

/** The name by which members and data directories tell machines apart. */
export function fullNameOf({ fingerprint, name }: Machine): string {
  return fingerprint === undefined ? name : `${name}@${fingerprint}`;
}

export function backupOwnerOf(machine: Machine): BackupOwner {
  return { machine: fullNameOf(machine), isDurable: machine.isDurable === true };
}

/** The cluster id of a machine's replicas: FNV-1a of its name, with 64 bits. Transports and cores refuse any other. */
export function clusterOf(machine: Machine): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of new TextEncoder().encode(`machine ${fullNameOf(machine)}`)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  }
  return hash === 0n ? 1n : hash;
}
