/** A server of one node in memory: for tests of programs that use etcd, instead of a container. */

import { expectFunction, expectText, expectTime } from "../base/checks.js";
import { MemberRole } from "../core/abi.js";
import { StoreError } from "../kv/errors.js";
import { NO_END } from "../kv/key-range.js";
import { KvMachine, type KvResult } from "../kv/machine.js";
import { RaftNode } from "../node/raft-node.js";
import { MemoryStorage } from "../storage/memory.js";
import { MemorySnapshotStore } from "../storage/snapshot/memory.js";
import { RealTimers } from "../timer/real.js";
import { formatAddress } from "../transport/address.js";
import { MemoryNetwork, MemoryTransport } from "../transport/memory.js";
import { emptyStats } from "../transport/tcp/context.js";
import { EtcdApi } from "./api/etcd/etcd-api.js";
import { Passwords } from "./auth/passwords.js";
import { BackupSource } from "./cluster/backup-source.js";
import { formatMemberAddress, MAX_ADDRESS_BYTES } from "./cluster/member-address.js";
import { ClusterStore } from "./cluster-store.js";
import { KvService } from "./http-server.js";
import { DEFAULT_HISTORY_BYTES, DEFAULT_QUOTA_BYTES } from "./service/limits.js";
import { MAX_MESSAGE_BYTES } from "./service/message-length.js";
import type { KeyService } from "./service/store-service.js";

const ID = 1;
const CLUSTER = 1n;
const DEFAULT_HOST = "127.0.0.1";
const DEFAULT_TIMEOUT_MS = 5000;
/** There are no other members to wait for, and little memory must be prepared. */
const CAPACITY = {
  ...{ electionTimeout: 10, electionJitter: 1, heartbeat: 5, quiesceRounds: 1 },
  ...{ nodes: 3, windowEntries: 4096, windowBytes: 2 * MAX_MESSAGE_BYTES, maxMessage: MAX_MESSAGE_BYTES },
  ...{ inflightMessages: 4, inflightBytes: MAX_MESSAGE_BYTES, uncommittedBytes: 2 * MAX_MESSAGE_BYTES },
};
/** What is in memory alone is no secret that somebody could carry away. */
const PASSWORD_COST = { ln: 4, r: 1, p: 1 };
/** ms between two checks whether it answers. */
const LOOK_MS = 2;

export interface MemoryServerOptions {
  /** 127.0.0.1 by default. */
  readonly host?: string;
  /** Any free port by default. */
  readonly port?: number;
  /** The time limit for answering a request, in ms; 5,000 by default. */
  readonly requestTimeout?: number;
  /**
   * Called when a request failed because of a bug in this program. By default, the error is written to standard
   * error.
   */
  readonly onError?: (error: unknown) => void;
}

export interface MemoryServer {
  /** "host:port", the form that clients of etcd expect. */
  readonly endpoint: string;
  /** "http://host:port" */
  readonly url: string;
  readonly port: number;
  /** Closes the connections, and discards all data. */
  stop(): Promise<void>;
}

/**
 * Starts a server that speaks etcd's API and `/v1`, and resolves when it answers.
 *
 * @example
 * const server = await startServer();
 * const client = new Etcd3({ hosts: server.url });
 * // ...
 * await server.stop();
 */
export async function startServer(options: MemoryServerOptions = {}): Promise<MemoryServer> {
  const { host = DEFAULT_HOST, port = 0, requestTimeout = DEFAULT_TIMEOUT_MS, onError = console.error } = options;
  expectText("host", host);
  expectTime("requestTimeout", requestTimeout);
  expectFunction("onError", onError);
  const machine = new KvMachine();
  const listeners: (() => void)[] = [];
  const node = new RaftNode<KvResult>({
    ...{ cluster: CLUSTER, id: ID, members: [memberAt(host, port)], machine },
    transport: new MemoryTransport(new MemoryNetwork(), ID),
    storage: new MemoryStorage(),
    snapshots: new MemorySnapshotStore(),
    timers: new RealTimers(),
    capacity: { ...CAPACITY, addressBytes: MAX_ADDRESS_BYTES },
    onLeader: () => {
      for (const changed of listeners) changed();
    },
  });
  const passwords = new Passwords(PASSWORD_COST);
  const limits = {
    passwords,
    timeout: requestTimeout,
    historyBytes: DEFAULT_HISTORY_BYTES,
    quotaBytes: DEFAULT_QUOTA_BYTES,
  };
  const cluster = new ClusterStore({ node, machine, hasBoards: false, ...limits });
  const shared = { store: cluster.service, cluster: CLUSTER, requestTimeout, onError };
  const { maxCommandBytes } = node;
  const { administration } = cluster;
  const backups = new BackupSource({ node, machine });
  const etcd = new EtcdApi({ ...shared, administration, backups, maxCommandBytes });
  const service = new KvService({
    ...{ ...shared, node, machine, routes: [...cluster.routes, ...etcd.routes] },
    transport: emptyStats,
    storage: () => ({ syncs: 0, bytes: 0 }),
    callsOf: (socket) => etcd.callsOf(socket),
  });
  listeners.push(
    () => cluster.leaderChanged(),
    () => service.leaderChanged(),
  );
  const stop = async () => {
    cluster.stop();
    etcd.close();
    await service.close();
    cluster.close();
    await node.stop();
  };
  await service.listen({ host, port });
  try {
    await node.start();
    await answering(cluster.service);
    // Only now is the free port known.
    await node.reconfigure([memberAt(host, service.port)]);
  } catch (error) {
    await stop();
    throw error;
  }
  const endpoint = formatAddress(host, service.port);
  return { endpoint, url: `http://${endpoint}`, port: service.port, stop };
}

function memberAt(host: string, port: number) {
  const address = formatAddress(host, port);
  return {
    id: ID,
    roles: MemberRole.VOTER,
    priority: 0,
    address: formatMemberAddress({ raft: address, http: address }),
  };
}

/** Resolves when the node leads, and all members, which is only this one, understand all requests. */
async function answering(store: KeyService): Promise<void> {
  for (;;) {
    try {
      await store.range({ key: NO_END, end: NO_END, countOnly: true });
      return;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    }
  }
}
