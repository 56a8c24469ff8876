/** A server's log, snapshots and small files: in its data directory or, without one, in memory. */

import { resolve } from "node:path";
import { UsageError } from "../base/usage-error.js";
import {
  checkDirectory,
  hasLog,
  hasNodeFile,
  initialMembersOf,
  isNodeRecordLost,
  type NodeRecord,
  type NodeStart,
  readNodeRecord,
  writeNodeRecord,
} from "../member/directory/node-record.js";
import { MemberRecord, NO_FACTS, ROSTER_FILE } from "../member/directory/record.js";
import { expectKind, listIfThere } from "../storage/fs/directory-kind.js";
import type { FileSystem } from "../storage/fs/file-system.js";
import { OwnerFile } from "../storage/fs/owner-file.js";
import { MemoryStorage } from "../storage/memory.js";
import { writeOffline } from "../storage/offline-writes.js";
import { MemorySnapshotStore } from "../storage/snapshot/memory.js";
import type { SnapshotStore } from "../storage/snapshot/store.js";
import { type WalStats, WalStorage } from "../storage/wal/wal.js";
import type { Storage } from "../traits/storage.js";
import { formatAddress, type SocketAddress } from "../transport/address.js";
import { NO_IDENTITY } from "../transport/cluster-identity.js";
import { UDP_FRAME_HEADER_BYTES } from "../transport/udp/udp-frame.js";
import type { UsersMemory } from "./auth/auth-activation.js";
import { type ClusterKind, clusterKindOf } from "./cluster/cluster-kind.js";
import { type ClusterRecord, MemoryClusterRecord } from "./cluster/cluster-record.js";
import { needsCreate, type ServerConfig } from "./config.js";
import type { ServerEnvironment } from "./environment/environment.js";
import { formatMember, type MemberSpec } from "./lifecycle/cluster-spec.js";
import { NodeFile } from "./lifecycle/node-file.js";
import { NodeFileChanges } from "./lifecycle/node-file-changes.js";
import { recordOf } from "./lifecycle/tls-settings.js";
import { UsersFile } from "./lifecycle/users-file.js";
import type { NodeEvents } from "./observe/monitors/node-events.js";
import { ReportedSnapshots } from "./observe/monitors/reported-snapshots.js";

export interface Persistence {
  readonly storage: Storage;
  readonly snapshots: SnapshotStore;
  readonly usersMemory: UsersMemory;
  readonly record: ClusterRecord;
  readonly roster: MemberRecord;
  stats(): WalStats;
  /**
   * Checks that the stored data is this node's. Call it before the node starts.
   * @param onRepair called if node.json is damaged, and will be written again
   * @returns the initial members, if the directory names them
   * @throws {UsageError | StorageError} if the data is another node's
   */
  verify(onRepair: () => void): Promise<readonly number[] | undefined>;
  /** Call it after the node has started: records whose data this is, and how the node was started. */
  recordOwner(): Promise<void>;
  close(): Promise<void>;
}

export interface PersistenceEvents {
  readonly events: NodeEvents;
  /** Called after each sync of the log, with its duration in ms. */
  readonly onSync: (duration: number) => void;
  /** The index that the node has applied. */
  readonly applied: () => number;
}

export function openPersistence(
  config: ServerConfig,
  kind: ClusterKind,
  environment: ServerEnvironment,
  { applied, events, onSync }: PersistenceEvents,
): Persistence {
  const { data, log, signal } = config;
  if (data === undefined) return inMemory(config);
  const { runtime } = environment;
  const fileSystem = environment.openFileSystem({
    onWaiting: (message) => log.warn(message),
    ...(signal === undefined ? {} : { signal }),
  });
  let hasRun = false;
  const storage = new WalStorage({
    ...logOptions(data, fileSystem, runtime),
    describeLoss: () => (hasRun ? `${data} holds node ${config.id}, but its log (wal-*.log) is missing` : undefined),
    onSync,
    onNotice: (torn) => events.tornTail(torn),
  });
  const snapshots = new ReportedSnapshots({ directory: data, fileSystem }, ({ index }) => {
    const begun = runtime.now();
    // A node has not applied the snapshot that it receives from a leader.
    const isReceived = index > applied();
    return (info) => events.snapshot(info, runtime.now() - begun, isReceived);
  });
  const usersMemory = new UsersFile(data, fileSystem, (error) =>
    log.warn({ err: error }, "cannot keep whether there are users"),
  );
  const identity = identityOf(config, kind);
  const record = new NodeFile(data, fileSystem, identity);
  const roster = new MemberRecord(new OwnerFile(data, fileSystem, ROSTER_FILE), NO_FACTS);
  let changes: NodeFileChanges | undefined;
  return {
    record,
    roster,
    storage,
    snapshots,
    usersMemory,
    stats: () => storage.stats,
    verify: async (onRepair) => {
      expectKind("server", data, fileSystem);
      changes = new NodeFileChanges(data, fileSystem);
      // First, because the errors below are about the copy.
      if (changes.isFromCopy) {
        log.warn({ event: "repaired" }, changes.describeRepair());
        onRepair();
      }
      checkDirectory(data, identity, fileSystem);
      hasRun = hasNodeFile(data, fileSystem);
      if (!hasRun && !hasLog(data, fileSystem) && needsCreate(config)) {
        throw new UsageError(
          `${data} is empty, so node ${config.id} would create a new cluster. If it has run before, mount its volume. ` +
            "Otherwise, first run metalraft create once, with the flags of serve",
        );
      }
      if (listIfThere(data, fileSystem).includes(ROSTER_FILE)) roster.load();
      record.load(config.identity || BigInt(roster.facts.identity ?? NO_IDENTITY));
      if (isNodeRecordLost(data, fileSystem)) {
        log.warn(
          `a power failure left node.json in ${data} empty, or it is damaged: it is written again from the flags`,
        );
      }
      const found = readNodeRecord(data, fileSystem);
      if (roster.facts.hasLog) expectSameWitnesses(found?.start?.members ?? [], config.members);
      return found && initialMembersOf(found);
    },
    recordOwner: async () => {
      try {
        await record.save();
        const lost = changes?.describeLostEdits();
        if (lost !== undefined) log.warn(lost);
      } catch (error) {
        // A directory that already names its owner only lacks a convenience.
        if (readNodeRecord(data, fileSystem) === undefined) throw error;
        log.warn({ err: error }, "could not save how this node was started: repeat all flags the next time");
      }
    },
    close: async () => {
      await Promise.all([usersMemory.close(), record.close(), roster.idle()]);
    },
  };
}

/**
 * Creates the directory of a new cluster's only node: an empty log, and node.json. It opens no port.
 * @throws {UsageError} if a node has run there
 */
export async function createDirectory(
  config: ServerConfig & { readonly data: string },
  fileSystem: FileSystem,
  runtime: ServerEnvironment["runtime"],
): Promise<void> {
  const { boards, data } = config;
  expectKind("server", data, fileSystem);
  if (hasNodeFile(data, fileSystem))
    throw new UsageError(`${data} already holds a node: start it with metalraft serve`);
  await writeOffline(new WalStorage(logOptions(data, fileSystem, runtime)), ({ lastIndex }) => {
    if (lastIndex > 0) throw new UsageError(`${data} already holds a log: start it with metalraft serve`);
  });
  await writeNodeRecord(data, identityOf(config, clusterKindOf(boards, runtime)), fileSystem);
}

function logOptions(directory: string, fileSystem: FileSystem, { randomBytes }: ServerEnvironment["runtime"]) {
  // node.json says more than the note of the owner.
  return { directory, fileSystem, notesOwner: false, random: () => Buffer.from(randomBytes(4)).readUInt32LE() };
}

/** Refuses a list that turns an initial member into a witness, or back. A witness has no values to serve. */
function expectSameWitnesses(recorded: readonly string[], members: readonly MemberSpec[]): void {
  for (const { id, witness } of members) {
    const before = recorded.find((member) => Number.parseInt(member, 10) === id);
    if (before !== undefined && before.includes(",witness") !== witness)
      throw new UsageError(`members[${id}].witness was ${!witness} at the first start, and cannot change: set it back`);
  }
}

function inMemory({ identity = NO_IDENTITY }: ServerConfig): Persistence {
  let hasUsers = false;
  return {
    record: new MemoryClusterRecord(identity),
    roster: new MemberRecord(undefined, NO_FACTS),
    storage: new MemoryStorage(),
    snapshots: new MemorySnapshotStore(),
    usersMemory: {
      get hasUsers() {
        return hasUsers;
      },
      keep: (present) => {
        hasUsers = present;
      },
      record: async () => {
        hasUsers = true;
      },
    },
    stats: () => ({ syncs: 0, bytes: 0 }),
    verify: async () => undefined,
    recordOwner: async () => undefined,
    close: async () => undefined,
  };
}

/** The contents of node.json. */
function identityOf(config: ServerConfig, kind: ClusterKind): NodeRecord {
  const { cluster, id, listen, origin } = config;
  return {
    cluster: `0x${cluster.toString(16)}`,
    id,
    origin,
    transport: kind.transport,
    ...(listen === undefined ? {} : { start: startOf(config, kind, listen) }),
  };
}

function startOf(config: ServerConfig, { datagrams, storeBytes }: ClusterKind, listen: SocketAddress): NodeStart {
  const { http, join = [], members, metrics, otlp, tls } = config;
  const format = ({ host, port }: SocketAddress) => formatAddress(host, port);
  const start: NodeStart = {
    listen: format(listen),
    http: format(http),
    members: members.map(formatMember),
    join: join.map(format),
  };
  if (tls !== undefined) start.tls = recordOf(tls, config.tlsMode);
  if (config.insecure === true) start.insecure = true;
  if (metrics !== undefined) start.metrics = format(metrics);
  if (otlp !== undefined) start.otlp = otlp;
  if (datagrams?.keyFile !== undefined) start.datagramKey = resolve(datagrams.keyFile);
  if (datagrams !== undefined) start.maxDatagram = datagrams.maxMessageBytes + UDP_FRAME_HEADER_BYTES;
  if (storeBytes !== undefined) start.storeBytes = storeBytes;
  return start;
}
