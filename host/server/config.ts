/** The settings of a server. `serve` and `pod` make them from flags, `startServer` from its options. */

import type { Logger } from "#included/pino";
import { type Capacity, SERVER_CAPACITY } from "../core/plan.js";
import type { NodeRecord } from "../member/directory/node-record.js";
import { DEFAULT_SNAPSHOT_BYTES, DEFAULT_SNAPSHOT_ENTRIES } from "../node/options.js";
import { DEFAULT_CLIENT_RATE } from "../port/net/rate-limiter.js";
import { parseAddress, type SocketAddress } from "../transport/address.js";
import { isExposed } from "../transport/exposure.js";
import type { CredentialFiles } from "../transport/tls/credentials.js";
import type { TlsMode } from "../transport/tls/mode.js";
import type { Passwords } from "./auth/passwords.js";
import type { BoardPlan } from "./cluster/boards.js";
import type { MemberSpec } from "./lifecycle/cluster-spec.js";
import type { NodeTracing } from "./observe/node-tracing.js";
import { DEFAULT_HISTORY_BYTES, DEFAULT_WATCH_PROGRESS_MS } from "./service/limits.js";
import type { ServerTuning } from "./tuning.js";

/** The TLS of both ports: with certificates, or with a secret and the file that it was read from. */
export type ServerTls = (CredentialFiles | { readonly secret: string; readonly file?: string | undefined }) & {
  /** Whether clients may connect without a certificate. */
  readonly anonymousClients: boolean;
};

export interface ServerConfig extends Partial<ServerTuning> {
  readonly id: number;
  /** The cluster's name, as a number. */
  readonly cluster: bigint;
  /** For a new node: the identity of the only cluster that it may join. By default, that of its first leader. */
  readonly identity?: bigint | undefined;
  /** The data directory. Without one, log and snapshots are in memory, and end with the server. */
  readonly data: string | undefined;
  /** Whether the node is one of the initial members, or is added later. */
  readonly origin: NodeRecord["origin"];
  /** The initial members; none for a node that is added later. */
  readonly members: readonly MemberSpec[];
  /** Whether the deployment has made sure that this is a new cluster, as a pod does. See {@link needsCreate}. */
  readonly isNewCluster?: boolean | undefined;
  /** The new addresses, if all members have moved. */
  readonly moved?: readonly MemberSpec[] | undefined;
  /** Members whose addresses override the stored ones. The node registers its own (member/address-registration.ts). */
  readonly addresses?: readonly MemberSpec[] | undefined;
  /** The members as the flags of `serve` list them. They may be out of date (member/list-check.ts). */
  readonly listed?: readonly MemberSpec[] | undefined;
  /** HTTP addresses of members, for a node that is added later. */
  readonly join?: readonly SocketAddress[] | undefined;
  /** The headers with which a node without a certificate logs in at the members in `join`. */
  readonly loginHeaders?: (() => Readonly<Record<string, string>>) | undefined;
  /** The address for Raft; undefined for a node that has no peers. */
  readonly listen: SocketAddress | undefined;
  /** The address of the API. */
  readonly http: SocketAddress;
  /** A further address for metrics and health, without TLS and users. */
  readonly metrics?: SocketAddress | undefined;
  /** Further names that a node without TLS and users answers to (auth/host-check.ts). */
  readonly allowedHosts?: readonly string[] | undefined;
  /** Whether a restarted node shows its status before it knows that the cluster has no users (auth/remote-authorizer.ts). */
  readonly statusWithoutQuorum?: boolean | undefined;
  /** The name at which other nodes ask this one before it is a member. It answers to that name, too. */
  readonly hostName?: string | undefined;
  /** Undefined without TLS. */
  readonly tls?: ServerTls | undefined;
  readonly tlsMode?: TlsMode | undefined;
  /** Whether the node may listen beyond loopback without TLS or a key (transport/exposure.ts). */
  readonly insecure?: boolean | undefined;
  /** For a cluster with boards, over UDP; undefined for a cluster of servers. */
  readonly boards?: BoardPlan | undefined;
  /** Overrides of the core's memory plan. */
  readonly capacity?: Partial<Capacity> | undefined;
  /** The memory budget for all clients together, in bytes. For the default, see service/limits.ts. */
  readonly clientBytes?: number | undefined;
  /** Hashes passwords; by default at a cost that suits hashes on a disk. */
  readonly passwords?: Passwords | undefined;
  /** Whether the explorer's page is served at /. */
  readonly explorer?: boolean | undefined;
  readonly log: Logger;
  readonly tracing?: NodeTracing | undefined;
  /** The settings that `tracing` was made from, which the data directory keeps for the next start. */
  readonly otlp?: { readonly url: string; readonly ratio?: number } | undefined;
  /** Cancels a start that waits for the lock on the data directory. */
  readonly signal?: AbortSignal | undefined;
  /** Called when a request fails because of a bug in this program. The error has been logged. */
  readonly onError?: ((error: unknown) => void) | undefined;
  readonly onLeader?: ((leader: number, term: number) => void) | undefined;
  readonly onMembers?: ((ids: readonly number[]) => void) | undefined;
}

/**
 * Whether a node must find its directory created. On an empty one, as when its volume is not mounted, a node that lists
 * only itself would create a second cluster. That is allowed only on loopback, or for a node that cannot get peers.
 */
export function needsCreate({ http, isNewCluster, listen, members }: ServerConfig): boolean {
  if (isNewCluster === true || listen === undefined || members.length !== 1) return false;
  return [listen, http, ...members.map(({ raft }) => parseAddress(raft))].some(({ host }) => isExposed(host));
}

export const DEFAULT_TUNING: Omit<ServerTuning, "quotaBytes"> = {
  electionTimeout: SERVER_CAPACITY.electionTimeout,
  electionJitter: SERVER_CAPACITY.electionJitter,
  heartbeat: SERVER_CAPACITY.heartbeat,
  requestTimeout: 5000,
  snapshotEntries: DEFAULT_SNAPSHOT_ENTRIES,
  snapshotBytes: DEFAULT_SNAPSHOT_BYTES,
  keepEntries: SERVER_CAPACITY.keepEntries,
  historyBytes: DEFAULT_HISTORY_BYTES,
  watchProgressInterval: DEFAULT_WATCH_PROGRESS_MS,
  clientRate: DEFAULT_CLIENT_RATE,
  leaseDrift: SERVER_CAPACITY.leaseDrift,
  quiesceRounds: SERVER_CAPACITY.quiesceRounds,
};

/** The tuning before the server fills in the default quota, which depends on the data directory. */
export type GivenTuning = typeof DEFAULT_TUNING & Partial<Pick<ServerTuning, "quotaBytes">>;

/** The given tuning, with the defaults of {@link DEFAULT_TUNING}. Other fields are dropped. */
export function tuningOf(given: { readonly [Name in keyof ServerTuning]?: number | undefined }): GivenTuning {
  const tuning = { ...DEFAULT_TUNING };
  for (const name of Object.keys(tuning) as (keyof typeof tuning)[]) tuning[name] = given[name] ?? tuning[name];
  return given.quotaBytes === undefined ? tuning : { ...tuning, quotaBytes: given.quotaBytes };
}
