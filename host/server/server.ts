/**
 * The assembly of a server: a Raft node, the key-value store, its service and its APIs. `serve`, `pod`, `startServer`
 * and the simulator all construct this class, with their own configuration and environment.
 */

import { MemoryBudget } from "../base/memory-budget.js";
import { KvMachine, type KvResult } from "../kv/machine.js";
import { SLABS } from "../kv/mvcc/slabs.js";
import type { ClusterContext } from "../member/context.js";
import { decisionsIn } from "../member/directory/record.js";
import { GatedTransport } from "../member/gate.js";
import { MemberLifecycle } from "../member/lifecycle.js";
import { upgradeStatusOf } from "../member/upgrade-status.js";
import { type NodeStatus, RaftNode, type RaftNodeOptions } from "../node/raft-node.js";
import { MAX_ADDRESS_BYTES } from "../port/cluster/member-address.js";
import { httpAddressIn } from "../port/cluster/served-node.js";
import { callerHeaders } from "../port/net/caller.js";
import type { LocalRequest, LocalResponse } from "../port/net/http/in-process.js";
import { RateLimiter } from "../port/net/rate-limiter.js";
import { isFinal, NO_IDENTITY } from "../transport/cluster-identity.js";
import { expectTls, mayBeOpen } from "../transport/exposure.js";
import { Credentials } from "../transport/tls/credentials.js";
import { type TlsPolicy, tlsPolicyOf } from "../transport/tls/mode.js";
import { EtcdApi } from "./api/etcd/etcd-api.js";
import { backupRoute } from "./api/v1/backup-routes.js";
import { toHttpError } from "./api/v1/errors.js";
import { pageRoutes } from "./api/v1/page-routes.js";
import { nodeCaller } from "./auth/tokens.js";
import { BackupSource } from "./cluster/backup-source.js";
import { type ClusterKind, clusterKindOf } from "./cluster/cluster-kind.js";
import { ClusterServices } from "./cluster-services.js";
import { type ServerConfig, tuningOf } from "./config.js";
import { viaMemberClient } from "./environment/admin-transport.js";
import type { PeerNetwork, ServerEnvironment } from "./environment/environment.js";
import { HttpServer } from "./http-server.js";
import { memberInfo } from "./lifecycle/cluster-spec.js";
import { Joining } from "./lifecycle/joining.js";
import { createMonitors, type Monitor } from "./lifecycle/monitors.js";
import { MovedMembers } from "./lifecycle/moved.js";
import { SYSTEM_ENVIRONMENT } from "./lifecycle/system-environment.js";
import { certificateOf } from "./lifecycle/tls-settings.js";
import { NodeEvents } from "./observe/monitors/node-events.js";
import { openPersistence, type Persistence } from "./persistence.js";
import { effectiveQuota, MAX_MESSAGE_BYTES } from "./service/limits.js";
import { usedBytesOf } from "./service/quota.js";
import type { StoreService } from "./service/store-service.js";
import type { ServerTuning } from "./tuning.js";

const TIE_BREAK_HINT =
  "that does not prove its state right, so check its data before you replace the others, and keep their directories";

export class Server {
  /** Resolves with the reason when the node cannot continue. The reason has been logged. */
  readonly failed: Promise<Error>;
  /** The server's use of TLS. Its certificates are reloaded when their files change. */
  readonly tls: TlsPolicy<Credentials>;
  readonly node: RaftNode<KvResult>;
  readonly #config: ServerConfig;
  readonly #tuning: ServerTuning;
  readonly #environment: ServerEnvironment;
  readonly #kind: ClusterKind;
  readonly #events: NodeEvents;
  readonly #moved: MovedMembers;
  readonly #machine: KvMachine;
  readonly #network: PeerNetwork;
  readonly #persistence: Persistence;
  readonly #services: ClusterServices;
  readonly #etcd: EtcdApi;
  readonly #http: HttpServer;
  readonly #joining: Joining;
  readonly #monitors: readonly Monitor[];
  readonly #lifecycle: MemberLifecycle;
  readonly #running = new AbortController();
  #fail: (error: Error) => void = () => undefined;

  constructor(config: ServerConfig, environment: ServerEnvironment = SYSTEM_ENVIRONMENT) {
    const { id, insecure, log, tls, tracing } = config;
    this.#config = config;
    this.#environment = environment;
    const kind = clusterKindOf(config.boards, environment.runtime);
    this.#kind = kind;
    this.failed = new Promise((resolve) => {
      this.#fail = (error) => {
        this.#events.failed(error);
        resolve(error);
      };
    });
    const events = new NodeEvents({
      id,
      log,
      monitorsPeers: kind.transport === "tcp",
      traceOf: (change) => tracing?.traceOf(change),
    });
    this.#events = events;
    const credentials =
      tls && new Credentials({ ...certificateOf(tls, config), onNotice: (...notice) => events.credentials(...notice) });
    this.tls = tlsPolicyOf(credentials, config.tlsMode);
    if (environment.hasSockets) expectTls(config.http, this.tls, insecure);
    this.#moved = new MovedMembers(config.moved ?? [], environment.runtime);
    this.#machine = new KvMachine(kind.sessions, SLABS);
    this.#persistence = openPersistence(config, kind, environment, {
      events,
      applied: () => this.status.applied,
      onSync: (duration) => {
        this.#http.observeSync(duration);
        tracing?.synced(duration);
        events.synced(duration);
      },
    });
    const quota = effectiveQuota(config.quotaBytes);
    if (quota.warning !== undefined) log.warn({ event: "quota-above-memory" }, quota.warning);
    this.#tuning = { ...tuningOf(config), quotaBytes: quota.bytes };
    this.#network = this.#openNetwork();
    const transport = new GatedTransport(
      this.#network.transport,
      environment.runtime,
      (config.addresses ?? []).map(memberInfo),
    );
    this.node = this.#createNode(transport);
    this.#lifecycle = this.#createLifecycle(transport);
    kind.start({ node: this.node, cluster: config.cluster, rpc: this.#network.rpc });
    this.#services = this.#createServices();
    const backups = new BackupSource({ node: this.node, machine: this.#machine, runtime: environment.runtime });
    const rates = new RateLimiter(this.#tuning.clientRate);
    this.#etcd = this.#createEtcdApi(backups, rates);
    this.#http = this.#createHttpApi(backups, rates);
    const adminTransport = viaMemberClient(this.#network.memberClient, config.loginHeaders);
    this.#joining = new Joining({
      nodes: config.join ?? [],
      transport: this.#network.transport,
      log,
      adminTransport,
      runtime: environment.runtime,
      isMember: () => this.node.members().length > 0,
    });
    const { data } = config;
    const { diskSpace } = environment;
    this.#monitors = createMonitors({
      cluster: config.cluster,
      listen: config.listen,
      http: config.http,
      node: this.node,
      events,
      adminTransport,
      credentials,
      diskSpace: data === undefined || diskSpace === undefined ? undefined : () => diskSpace(data),
      checkStoreSpace: () => this.store.checkSpace()?.message,
      connected: kind.transport === "tcp" ? () => transport.connectedPeers() ?? [] : undefined,
    });
  }

  get status(): NodeStatus {
    return this.node.status;
  }

  /** The identity of the cluster; 0n until this node has learned it. */
  get identity(): bigint {
    return this.#persistence.record.identity;
  }

  /** Whether the node belongs to the cluster, according to its own log. */
  get isMember(): boolean {
    return this.node.members().some(({ id }) => id === this.#config.id);
  }

  /** Whether every other member would notice if this node returned without its data. */
  get isKnownToAll(): boolean {
    return this.#lifecycle.roster.isKnownToAll;
  }

  /** The store's service, which both APIs translate to. */
  get store(): StoreService {
    return this.#services.service;
  }

  /**
   * The headers with which this node proves to other members that it is one; undefined until it has the auth store of a
   * cluster with users.
   */
  nodeLogin(): Readonly<Record<string, string>> | undefined {
    const { authStore } = this.#machine.space;
    if (!authStore.isEnabled || !this.store.isReady) return undefined;
    return callerHeaders(nodeCaller(authStore, Math.floor(this.#environment.runtime.timeOfDay() / 1000)));
  }

  /** The port on which the API listens. */
  get port(): number {
    return this.#http.port;
  }

  /**
   * Serves a request of `/v1`, or of etcd's JSON gateway, without a socket.
   * @example await server.handle({ method: "PUT", url: "/v1/kv/greeting", body: "hello" })
   */
  handle(request: LocalRequest): Promise<LocalResponse> {
    return this.#http.handle(request);
  }

  /** Starts the server. Rejects, with everything closed again, if an address or the data directory cannot be used. */
  async start(): Promise<void> {
    const { data, http, listen, log, metrics } = this.#config;
    const { hasSockets, runtime } = this.#environment;
    try {
      const initial = await this.#persistence.verify(() => this.node.countRepair());
      // The API comes first, so that the process responds to probes while a long log is recovered.
      if (hasSockets) await this.#http.listen(http, metrics);
      await this.node.start();
      let recording: Promise<void> | undefined;
      const accepted = () => {
        if (recording === undefined) this.#services.started();
        recording ??= this.#persistence.recordOwner();
        return recording;
      };
      // A node that waits for a repair cannot check its settings yet.
      await this.#lifecycle.start(initial, { awaitsRepair: accepted, accepted });
    } catch (error) {
      await this.stop({ handOver: false });
      throw error;
    }
    const { abiVersion, core, lastIndex, term } = this.status;
    const { transport } = this.#kind;
    this.#events.started(this.node.members(), { core, abiVersion, data, transport, listen, http, term, lastIndex });
    for (const monitor of this.#monitors) monitor.start(runtime);
    this.#joining.run().catch((error: unknown) => log.error({ err: error }, "joining failed"));
  }

  /**
   * Finishes the requests in flight, then stops the node.
   * @param handOver whether a leader first transfers leadership, so that clients hardly notice
   */
  async stop({ handOver }: { readonly handOver: boolean }): Promise<void> {
    this.#joining.stop();
    for (const monitor of this.#monitors) monitor.stop();
    if (handOver && this.node.isLeader && this.node.members().length > 1) await this.#handOver();
    this.#running.abort();
    this.#services.stop();
    this.#etcd.close();
    await this.#http.close();
    this.#services.close();
    this.#kind.stop();
    this.#network.memberClient.close();
    await this.#persistence.close();
    await this.node.stop();
    await this.#config.tracing?.close();
  }

  #openNetwork(): PeerNetwork {
    const { cluster, id, insecure, listen, tlsMode } = this.#config;
    return this.#environment.openNetwork({
      id,
      cluster,
      identity: () => this.identity,
      listen,
      credentials: this.tls.accepting,
      tlsMode,
      insecure,
      datagrams: this.#kind.datagrams,
      boardIdentity: { node: () => this.node, store: this.#persistence.record, runtime: this.#environment.runtime },
      addressOf: this.#moved.addressOf,
      onNotice: (notice) => this.#events.connection(notice),
      onKeyNotice: (...notice) => this.#events.credentials(...notice),
    });
  }

  #createLifecycle(transport: GatedTransport): MemberLifecycle {
    const { addresses, id, listed, members, origin } = this.#config;
    const context: ClusterContext = {
      id,
      node: this.node,
      transport,
      record: this.#persistence.roster,
      runtime: this.#environment.runtime,
      electionTimeout: this.#tuning.electionTimeout,
      heartbeat: this.#tuning.heartbeat,
      signal: this.#running.signal,
      notice: (notice) => this.#events.memberNotice(notice),
    };
    return new MemberLifecycle(context, {
      joins: origin === "joined",
      listed: (listed ?? members).map(memberInfo),
      mayBeOutdated: listed !== undefined,
      address: (addresses ?? listed)?.map(memberInfo).find((member) => member.id === id)?.address,
      hasIdentity: () => this.identity !== NO_IDENTITY,
      identity: () => (isFinal(this.identity) ? this.identity : NO_IDENTITY),
      // Boards cannot be asked.
      askListing: this.#kind.checkFeature("revisions") === undefined ? (peer) => this.#services.askListing(peer) : null,
      onRemoved: () => {
        this.#events.removed();
        this.#services.removed();
      },
      onReturned: () => this.#services.leaderChanged(),
      readmitsLearners: true,
      mayBeMute: this.#network.mayBeMute,
      onFailure: (error) => this.#fail(error),
    });
  }

  #createNode(transport: GatedTransport): RaftNode<KvResult> {
    const { capacity, cluster, id, members, onMembers, origin, tracing } = this.#config;
    const tuning = this.#tuning;
    const { runtime } = this.#environment;
    const events = this.#events;
    const options: RaftNodeOptions<KvResult> = {
      cluster,
      id,
      members: members.map(memberInfo),
      joins: origin === "joined",
      standalone: this.#config.listen === undefined,
      // ListCheck refuses an edited list.
      strictMembers: false,
      machine: this.#machine,
      comparedState: () => this.#machine.snapshot(),
      comparison: {
        followsSnapshots: () => false,
        explain: () => (this.node.tieBreak === undefined ? "replace it" : TIE_BREAK_HINT),
        // Boards are never compared, so a majority of all members might never end a tie-break.
        rule: () => (this.#kind.transport === "udp" ? "majority" : "largest group"),
        decisions: decisionsIn(this.#persistence.roster),
      },
      transport,
      storage: this.#persistence.storage,
      snapshots: this.#persistence.snapshots,
      timers: this.#environment.createTimers(),
      runtime,
      capacity: {
        addressBytes: MAX_ADDRESS_BYTES,
        maxMessage: MAX_MESSAGE_BYTES,
        ...this.#kind.capacity,
        ...capacity,
        electionTimeout: tuning.electionTimeout,
        electionJitter: tuning.electionJitter,
        heartbeat: tuning.heartbeat,
        keepEntries: tuning.keepEntries,
        leaseDrift: tuning.leaseDrift,
        quiesceRounds: tuning.quiesceRounds,
      },
      snapshot: { entries: tuning.snapshotEntries, bytes: tuning.snapshotBytes },
      proposalTimeout: tuning.requestTimeout,
      // Many parts react to a new leader: they get a tick of their own.
      onLeader: (leader, term) => runtime.nextTurn(() => this.#leaderChanged(leader, term)),
      onConfiguration: (configuration) => {
        events.configuration(configuration);
        onMembers?.(configuration.members.map((member) => member.id));
      },
      onNotice: (notice) => {
        this.#lifecycle.noticed(notice);
        events.notice(notice, this.status.diskHangs);
      },
      onFailure: (error) => this.#fail(error),
    };
    if (tracing !== undefined) return tracing.node(options, (peer) => this.#network.roundTrip?.(peer));
    return this.#environment.createNode?.(options) ?? new RaftNode(options);
  }

  #createServices(): ClusterServices {
    const { clientBytes, cluster, join, passwords, tracing } = this.#config;
    return new ClusterServices({
      node: this.node,
      machine: this.#machine,
      cluster,
      record: this.#persistence.record,
      join,
      kind: this.#kind,
      runtime: this.#environment.runtime,
      client: this.#network.memberClient,
      credentials: this.tls.dialing,
      tracer: tracing?.tracer,
      usersMemory: this.#persistence.usersMemory,
      statusWithoutQuorum: this.#config.statusWithoutQuorum,
      passwords,
      budget: clientBytes === undefined ? undefined : new MemoryBudget(clientBytes),
      timeout: this.#tuning.requestTimeout,
      watchProgressInterval: this.#tuning.watchProgressInterval,
      historyBytes: this.#tuning.historyBytes,
      quotaBytes: this.#tuning.quotaBytes,
      isRemoved: () => this.#lifecycle.isRemoved,
      onUnrecorded: (ids) => this.#events.usersUnrecorded(ids),
    });
  }

  #createEtcdApi(backups: BackupSource, rates: RateLimiter): EtcdApi {
    return new EtcdApi({
      store: this.store,
      administration: this.#services.administration,
      backups,
      cluster: this.#config.cluster,
      requestTimeout: this.#tuning.requestTimeout,
      maxCommandBytes: this.node.maxCommandBytes,
      rates,
      tracer: this.#config.tracing?.tracer,
      runtime: this.#environment.runtime,
      isSecure: this.tls.dialing !== undefined,
      onError: (error) => this.#requestFailed(error),
      onCall: (path, status, seconds) => this.#http.observeRequest("POST", path, status, seconds),
      onRefused: (error) => this.#http.refused(toHttpError(error).error),
    });
  }

  #createHttpApi(backups: BackupSource, rates: RateLimiter): HttpServer {
    const { allowedHosts = [], cluster, data, explorer = false, tracing } = this.#config;
    const { node, store } = this;
    const { accepting: credentials, isRequired } = this.tls;
    const machine = this.#machine;
    return new HttpServer({
      node,
      machine,
      store,
      administration: this.#services.administration,
      cluster,
      rates,
      requestTimeout: this.#tuning.requestTimeout,
      router: this.#services.router,
      forwarder: this.#services.forwarder,
      identity: () => this.identity,
      upgrade: () => upgradeStatusOf(machine.space.clusterVersion, credentials !== undefined, this.#config.tlsMode),
      tracer: tracing?.tracer,
      routes: [...this.#services.routes, ...this.#etcd.routes, backupRoute(backups), ...(explorer ? pageRoutes() : [])],
      kind: this.#kind,
      ...(data === undefined ? {} : { directory: data }),
      admits: () => store.admits(),
      hosts: {
        listen: this.#config.http.host,
        allowed: allowedHosts,
        isProtected: () => isRequired || machine.space.authStore.isEnabled,
        mayMissUsers: () => this.#mayMissUsers(),
        memberHosts: () =>
          [this.#config.hostName, ...node.members().map(({ address }) => httpAddressIn(address)?.host)].flatMap(
            (host) => host ?? [],
          ),
      },
      storeStats: () => ({
        keys: machine.size,
        bytes: machine.space.history.dataBytes,
        usedBytes: usedBytesOf(machine.space),
        quotaBytes: this.#tuning.quotaBytes,
        revision: machine.space.revision,
        watchers: store.watchers,
      }),
      security: credentials && { credentials, isRequired, checkAnonymous: () => this.#checkAnonymous() },
      transport: () => this.#network.stats(),
      storage: () => this.#persistence.stats(),
      onCall: this.#etcd.handleCall,
      runtime: this.#environment.runtime,
      onError: (error) => this.#requestFailed(error),
    });
  }

  /** Whether the cluster may have users that this node has not loaded. It then lets other members decide. */
  #mayMissUsers(): boolean {
    return this.#persistence.usersMemory.hasUsers && !this.store.isReady;
  }

  /** Why a client needs a certificate; undefined if it does not. Until there are users, nothing else keeps it out. */
  #checkAnonymous(): string | undefined {
    const { http, insecure, tls } = this.#config;
    if (tls?.anonymousClients !== true) return "see metalraft certs";
    if (this.#machine.space.authStore.isEnabled || this.#mayMissUsers() || mayBeOpen(http.host, insecure))
      return undefined;
    return "--anonymous-clients applies only after metalraft auth enable, or with --insecure";
  }

  #requestFailed(error: unknown): void {
    this.#config.log.error({ event: "request-failed", err: error }, "a request failed");
    this.#config.onError?.(error);
  }

  #leaderChanged(leader: number, term: number): void {
    const { id, log, onLeader } = this.#config;
    this.#events.leader(leader, term);
    this.#lifecycle.leaderChanged();
    this.#services.leaderChanged();
    this.#http.leaderChanged();
    this.#kind.leaderChanged();
    if (leader === id) {
      this.#moved
        .correct(this.node)
        .catch((error: unknown) => log.error({ err: error }, "addresses are not corrected"));
    }
    onLeader?.(leader, term);
  }

  async #handOver(): Promise<void> {
    const { runtime } = this.#environment;
    const begun = runtime.now();
    const outcome = await this.node.handOver();
    if (typeof outcome === "number") this.#events.transferred(outcome, runtime.now() - begun);
    else
      this.#config.log.warn(
        { reason: outcome.message },
        "could not transfer leadership: the others will elect a leader",
      );
  }
}
