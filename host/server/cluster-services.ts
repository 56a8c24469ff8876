/** The services of a node in its cluster: the store, the administration, the leader router, and the monitors of version and identity. */

import { guarded, guardOf } from "../kv/guard.js";
import type { KvMachine, KvResult } from "../kv/machine.js";
import { encodeRequest, IDENTITY_VERSION, NOBODY } from "../kv/request.js";
import type { RemovalMonitorOptions } from "../member/removal-monitor.js";
import { IdentityMonitor } from "../node/monitors/identity-monitor.js";
import type { RaftNode } from "../node/raft-node.js";
import { Administration } from "../port/cluster/administration.js";
import { LeaderRouter } from "../port/cluster/leader-router.js";
import type { AdministeredNode } from "../port/cluster/served-node.js";
import type { Route } from "../port/net/http/route.js";
import type { Tracer } from "../port/net/tracer.js";
import type { ServerRuntime } from "../port/runtime.js";
import type { SocketAddress } from "../transport/address.js";
import { NO_IDENTITY } from "../transport/cluster-identity.js";
import type { CredentialSource } from "../transport/tls/credentials.js";
import { storeRoutes } from "./api/peer/store-routes.js";
import { revisionRoute } from "./api/v1/revision-routes.js";
import { AuthActivation, type AuthActivationOptions, type UsersMemory } from "./auth/auth-activation.js";
import type { Passwords } from "./auth/passwords.js";
import { RemoteAuthorizer } from "./auth/remote-authorizer.js";
import { UsersPoll } from "./auth/users-poll.js";
import type { ClusterKind } from "./cluster/cluster-kind.js";
import type { ClusterRecord } from "./cluster/cluster-record.js";
import { Forwarder } from "./cluster/forwarder.js";
import type { MemberClient } from "./environment/member-client.js";
import { askListing } from "./service/listing.js";
import { type BackendNode, NodeBackend } from "./service/node-backend.js";
import { StoreService, type StoreServiceOptions } from "./service/store-service.js";
import { VersionMonitor } from "./service/version-monitor.js";

export interface ClusterServicesOptions {
  readonly node: BackendNode &
    AdministeredNode &
    Pick<RaftNode<KvResult>, "maxCommandBytes" | "members" | "requests" | "salvagedMembers">;
  /** The id made from the cluster's name. */
  readonly cluster: bigint;
  readonly record: ClusterRecord;
  /** HTTP addresses of members, for a node that is added later. */
  readonly join?: readonly SocketAddress[] | undefined;
  readonly machine: KvMachine;
  readonly kind: ClusterKind;
  /** The TLS credentials, if the nodes use TLS. */
  readonly credentials?: CredentialSource | undefined;
  /** Traces requests on their way to the leader. */
  readonly tracer?: Tracer | undefined;
  readonly client: MemberClient;
  readonly runtime: ServerRuntime;
  /** The node's record of whether the cluster has users. */
  readonly usersMemory: UsersMemory;
  /** Whether a node that knows of no users serves its status and local reads without a quorum. See `ServerConfig`. */
  readonly statusWithoutQuorum?: boolean | undefined;
  readonly isRemoved: () => boolean;
  readonly onUnrecorded: AuthActivationOptions["onUnrecorded"];
  /** The default time limit for a call, in ms. */
  readonly timeout: number;
  /** The password hasher: see {@link StoreServiceOptions}. */
  readonly passwords?: Passwords | undefined;
  readonly budget?: StoreServiceOptions["budget"];
  readonly historyBytes: number;
  readonly quotaBytes: number;
  readonly watchProgressInterval: number;
}

/** How many bytes longer than a value another node's response may be. */
const RESPONSE_OVERHEAD_BYTES = 64 << 10;

export class ClusterServices {
  /** The store's service, which the client protocols call. */
  readonly service: StoreService;
  /** Membership changes and leadership transfers, which the client protocols call. */
  readonly administration: Administration;
  /** The routes that only a cluster with versions has. Most are for the other nodes. */
  readonly routes: readonly Route[];
  /** Routes every request of this server to the leader. */
  readonly router: LeaderRouter;
  readonly forwarder: Forwarder;
  /** Asks a peer over HTTP whether this node is still a member. */
  readonly askListing: RemovalMonitorOptions["ask"];
  readonly #identity: IdentityMonitor | undefined;
  readonly #version: VersionMonitor | undefined;
  readonly #remoteAuthorizer: RemoteAuthorizer | undefined;

  constructor(options: ClusterServicesOptions) {
    const { client, cluster, credentials, kind, record, machine, node, runtime, timeout, tracer } = options;
    const { budget, historyBytes, passwords, quotaBytes, watchProgressInterval } = options;
    const { isRemoved, onUnrecorded, usersMemory } = options;
    const forwarder = new Forwarder(node.status.id, node.maxCommandBytes + RESPONSE_OVERHEAD_BYTES, {
      client,
      credentials,
      tracer,
      cluster: () => ({ cluster, identity: record.identity }),
      onMisdirected: () => this.#identity?.check(),
    });
    this.askListing = (peer) => askListing(node, forwarder, peer);
    const router = new LeaderRouter({ node, forwarder, isRemoved, runtime });
    this.router = router;
    this.forwarder = forwarder;
    this.administration = new Administration({
      node,
      router,
      remoteLeader: kind.remoteLeader(node),
      // The state must be sound, because it has the users.
      catchUp: () => node.read("index"),
      now: () => runtime.now(),
    });
    const withoutVersions = kind.checkFeature("revisions");
    const checkVersion = (version: number) => withoutVersions ?? this.#version?.checkVersion(version);
    const isVersionPending = (version: number) => this.#version?.isVersionPending(version) ?? false;
    const authStore = () => machine.space.authStore;
    const activation = new AuthActivation({
      node,
      forwarder,
      memory: usersMemory,
      authStore,
      onUnrecorded,
    });
    const backend = new NodeBackend({
      node,
      machine,
      router,
      activation,
      runtime,
      isRemoved,
      checkVersion,
      isVersionPending,
    });
    if (withoutVersions === undefined) {
      const version = () => machine.space.clusterVersion;
      const take = (request: Uint8Array) => backend.take(guarded(request, guardOf(machine.space.authStore)));
      const isUnwritten = () => machine.space.history.revision === 0 && machine.size === 0;
      const onRaised = () => {
        this.#identity?.check();
        // The snapshot records the version too, so a release that lacks it cannot load this state.
        void node.snapshot().catch(() => undefined);
      };
      this.#version = new VersionMonitor({
        node,
        record,
        runtime,
        version,
        isUnwritten,
        prepare: () => activation.completeRecords(),
        onRaised,
        take,
      });
      this.#identity = new IdentityMonitor({
        node,
        runtime,
        store: record,
        log: {
          isSupported: () => version() >= IDENTITY_VERSION,
          applied: () => machine.space.identity,
          propose: (identity, replaces) => take(encodeRequest({ kind: "identify", identity, replaces }, NOBODY)),
        },
      });
      this.#remoteAuthorizer = createRemoteAuthorizer(options, { activation, backend, forwarder });
    }
    const remoteAuthorizer = this.#remoteAuthorizer;
    const limits = { budget, historyBytes, passwords, quotaBytes, watchProgressInterval };
    this.service = new StoreService({ machine, backend, runtime, timeout, remoteAuthorizer, ...limits });
    const { maxCommandBytes } = node;
    const { access } = this.service;
    const leaseLeft = (id: bigint) => this.service.leaseLeft(id);
    const routes = storeRoutes({ node, backend, router, maxCommandBytes, access, leaseLeft, remoteAuthorizer });
    this.routes = withoutVersions === undefined ? [...routes, activation.route, revisionRoute(this.service)] : [];
  }

  /** Call this when the node has read its log. */
  started(): void {
    this.#remoteAuthorizer?.started();
  }

  /** Call this when the node follows another leader, or leads. */
  leaderChanged(): void {
    this.router.leaderChanged();
    this.#identity?.check();
    this.#version?.run();
    this.#remoteAuthorizer?.leaderChanged();
    this.service.leaderChanged();
  }

  /** Call this when the node learns that it was removed from the cluster. */
  removed(): void {
    this.#remoteAuthorizer?.removed();
    this.service.removed();
  }

  /** Ends watches and periodic tasks. Requests in flight can still reach the leader. */
  stop(): void {
    this.#version?.stop();
    this.#remoteAuthorizer?.stop();
    this.service.close();
  }

  /** Call this after the last request: the leader refuses forwarded ones until this node has the cluster identity. */
  close(): void {
    this.#identity?.stop();
  }
}

function createRemoteAuthorizer(
  { join, machine, node, record, runtime, statusWithoutQuorum, timeout, usersMemory }: ClusterServicesOptions,
  { activation, backend, forwarder }: { activation: AuthActivation; backend: NodeBackend; forwarder: Forwarder },
): RemoteAuthorizer {
  const authStore = () => machine.space.authStore;
  const hasNoRecord = () => record.identity !== NO_IDENTITY && !usersMemory.hasUsers && !authStore().isEnabled;
  return new RemoteAuthorizer({
    node,
    forwarder,
    join,
    runtime,
    memory: usersMemory,
    activation,
    poll: new UsersPoll({ node, hasNoRecord }),
    statusWithoutQuorum,
    authStore,
    refresh: ({ deadline = runtime.now() + timeout, givesUp, signal }) =>
      backend.read("linearizable", { deadline, givesUp, signal }),
  });
}
