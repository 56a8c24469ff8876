/**
 * The HTTP service of a node: it accepts requests, finds their handlers, answers each in time, and stops in order.
 * With credentials it uses TLS. Without them nothing is encrypted and no client is authenticated, which suits only
 * trusted networks.
 */

import { sleep } from "../base/runtime.js";
import type { HttpErrorName } from "../http/http-error.js";
import type { RequestHandler } from "../http/message.js";
import type { KvResult } from "../kv/machine.js";
import type { Administration } from "../port/cluster/administration.js";
import type { LeaderRouter } from "../port/cluster/leader-router.js";
import type { AdministeredNode, ServedNode } from "../port/cluster/served-node.js";
import { CLOSE_GRACE_MS, DEFAULT_REQUEST_TIMEOUT_MS, Dispatcher } from "../port/dispatcher.js";
import { Metrics, type StoreStats } from "../port/metrics.js";
import { ConnectionLimiter } from "../port/net/connection-limiter.js";
import { expectKnownHost, type HostCheckOptions } from "../port/net/host-check.js";
import { type LocalRequest, type LocalResponse, requestInProcess } from "../port/net/http/in-process.js";
import type { RequestContext } from "../port/net/http/request-context.js";
import type { Route, RouteAccess } from "../port/net/http/route.js";
import { ClientListener, type ClientListenerOptions } from "../port/net/listener.js";
import type { RateLimiter } from "../port/net/rate-limiter.js";
import type { ClientSecurity } from "../port/net/security.js";
import type { Tracer } from "../port/net/tracer.js";
import { adminRoutes } from "../port/routes/admin.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../port/runtime.js";
import type { SocketAddress } from "../transport/address.js";
import { NO_IDENTITY } from "../transport/cluster-identity.js";
import { clusterRoute } from "./api/v1/cluster-routes.js";
import { permit } from "./api/v1/errors.js";
import { keyRoutes, type ReadableMachine } from "./api/v1/key-routes.js";
import { leaseRoutes } from "./api/v1/lease-routes.js";
import { listRoutes } from "./api/v1/list-routes.js";
import { LocalState } from "./api/v1/local-state.js";
import { type NodeSources, nodeRoutes, statusBody } from "./api/v1/node-routes.js";
import { LOGIN, ROOT_ROLE } from "./auth/required-permissions.js";
import { expectOwnCluster, type OwnCluster } from "./cluster/cluster-check.js";
import { type ClusterKind, SERVER_CLUSTER } from "./cluster/cluster-kind.js";
import type { Forwarder } from "./cluster/forwarder.js";
import { LeaderHistory } from "./cluster/leader-history.js";
import type { StoreService } from "./service/store-service.js";

export interface HttpServerOptions extends Omit<NodeSources, "status"> {
  /** The Raft node. Its configuration contains the HTTP addresses of the members: see member-address.ts. */
  readonly node: ServedNode<KvResult> & AdministeredNode;
  readonly machine: ReadableMachine;
  readonly cluster: bigint;
  /** The kind of cluster. By default, a cluster of servers. */
  readonly kind?: ClusterKind;
  /** The administration that is shared with other protocols. */
  readonly administration: Administration;
  readonly store: StoreService;
  /** Further routes. */
  readonly routes?: readonly Route[];
  /** The time limit for answering a request, in ms; 5,000 by default. */
  readonly requestTimeout?: number;
  /** The TLS settings. Omit them if neither this port nor those of the other nodes use TLS. */
  readonly security?: ClientSecurity | undefined;
  readonly runtime?: ServerRuntime;
  /** Handles gRPC calls. */
  readonly onCall?: ClientListenerOptions["onCall"];
  readonly admits?: ClientListenerOptions["admits"];
  /** Called when a request failed because of a bug in this program. */
  readonly onError?: (error: unknown) => void;
  /** The data directory, whose disk the metrics describe. */
  readonly directory?: string;
  /** Limits the rate of requests from each address. It does not count gRPC calls. */
  readonly rates?: RateLimiter | undefined;
  /** Traces requests. */
  readonly tracer?: Tracer | undefined;
  readonly router: LeaderRouter;
  readonly forwarder: Forwarder;
  /** The cluster's identity, as far as this node knows it. */
  readonly identity?: () => bigint;
  /** The store's statistics, for the metrics. */
  readonly storeStats?: () => StoreStats;
  /** Which names in the Host header the API answers to; by default all. */
  readonly hosts?: HostCheckOptions;
}

/** The names of the routes on the separate port for metrics and health, and that port's connection limit. */
const PROBED = ["metrics", "healthz", "livez", "readyz"];
const PROBE_SLOTS = 64;

export class HttpServer {
  readonly #history = new LeaderHistory(() => this.#runtime.timeOfDay());
  readonly #node: ServedNode<KvResult>;
  readonly #metrics: Metrics;
  readonly #store: StoreService;
  readonly #cluster: () => OwnCluster;
  readonly #runtime: ServerRuntime;
  readonly #onRequest: RequestHandler;
  readonly #listener: ClientListener;
  /** The listener of the separate port for metrics and health. */
  readonly #probes: ClientListener;
  readonly #requestTimeout: number;
  readonly #onError: (error: unknown) => void;
  /** The requests in flight that came without a socket. */
  readonly #local = new Set<Promise<unknown>>();
  #closing = false;

  constructor(options: HttpServerOptions) {
    const {
      administration,
      cluster,
      kind = SERVER_CLUSTER,
      machine,
      node,
      storage,
      store,
      tracer,
      transport,
    } = options;
    const { maxCommandBytes } = node;
    this.#runtime = options.runtime ?? SYSTEM_RUNTIME;
    this.#store = store;
    this.#node = node;
    this.#requestTimeout = options.requestTimeout ?? DEFAULT_REQUEST_TIMEOUT_MS;
    this.#onError = options.onError ?? (() => undefined);
    const sources: NodeSources = { status: () => node.status, storage, transport, upgrade: options.upgrade };
    const {
      directory,
      storeStats = () => ({ keys: machine.size, bytes: 0, usedBytes: 0, quotaBytes: 0, revision: 0, watchers: 0 }),
    } = options;
    const traces = tracer === undefined ? undefined : () => tracer.stats;
    this.#metrics = new Metrics({
      ...sources,
      directory,
      identity: options.identity,
      health: () => node.health,
      report: () => node.report(),
      store: storeStats,
      traces,
    });
    const { identity = () => NO_IDENTITY, forwarder, router } = options;
    this.#cluster = () => ({ cluster, identity: identity(), admitsOlderMembers: kind.transport === "udp" });
    const local = new LocalState({ node, kind, store });
    const told = {
      ...sources,
      node,
      cluster,
      identity,
      local,
      keys: () => machine.size,
      metrics: this.#metrics,
    };
    const routes = [
      ...keyRoutes({ node, machine, router, kind, local, store }),
      ...listRoutes(store, local),
      ...leaseRoutes({ store, maxCommandBytes }),
      ...adminRoutes({ node, identity, administration }),
      ...(options.routes ?? []),
      ...kind.routes,
      ...nodeRoutes(told),
      clusterRoute({
        node,
        kind,
        forwarder,
        leaders: this.#history,
        now: () => this.#runtime.now(),
        status: () => statusBody(told),
      }),
    ];
    this.#onRequest = this.#dispatch(routes, tracer, options.hosts);
    const probed = nodeRoutes(told).filter(({ name }) => PROBED.includes(name));
    const probeRoutes = probed.map((route): Route => ({ ...route, access: "everybody" }));
    this.#probes = new ClientListener({
      onRequest: this.#dispatch(probeRoutes, tracer),
      limiter: new ConnectionLimiter(PROBE_SLOTS),
      onError: this.#onError,
    });
    this.#listener = new ClientListener({
      onRequest: this.#onRequest,
      budget: store.budget,
      rates: options.rates,
      onRefused: (reason) => this.refused(reason),
      onCall: options.onCall,
      admits: options.admits,
      security: options.security,
      onError: this.#onError,
    });
  }

  /**
   * Begins to listen.
   * @param probes also serves metrics and health here, without TLS and users
   * @throws {ServiceError} that says what to do when a port is taken
   */
  async listen(address: SocketAddress, probes?: SocketAddress): Promise<void> {
    await this.#listener.listen(address);
    if (probes === undefined) return;
    try {
      await this.#probes.listen(probes);
    } catch (error) {
      await this.#listener.close(0);
      throw error;
    }
  }

  /**
   * Serves a request without a socket.
   * @example await server.handle({ method: "PUT", url: "/v1/kv/greeting", body: "hello" })
   */
  handle(request: LocalRequest): Promise<LocalResponse> {
    if (this.#closing) return Promise.reject(new Error("the server is stopping, and accepts no requests"));
    const response = requestInProcess(this.#onRequest, request, this.#runtime.turns);
    const forget = () => this.#local.delete(response);
    this.#local.add(response);
    response.then(forget, forget);
    return response;
  }

  /** The port listened on. */
  get port(): number {
    return this.#listener.port;
  }

  /** Call this when the node follows another leader. */
  leaderChanged(): void {
    const { leader, term } = this.#node.status;
    this.#metrics.leaderChanged(leader, term);
    this.#history.note(this.#node.status);
  }

  /** Records how many ms a sync of the log took. */
  observeSync(duration: number): void {
    this.#metrics.observeSync(duration);
  }

  /** Records the metrics of a request that did not come through this server's routes, such as a gRPC call. */
  observeRequest(method: string, route: string, status: number, seconds: number): void {
    this.#metrics.observeRequest(method, route, status, seconds);
  }

  refused(reason: HttpErrorName): void {
    this.#metrics.refused(reason);
  }

  /** Finishes the pending requests, accepts no others, and closes all connections. */
  async close(): Promise<void> {
    this.#closing = true;
    const timeoutMs = this.#requestTimeout + CLOSE_GRACE_MS;
    await Promise.all([this.#listener.close(timeoutMs), this.#probes.close(timeoutMs), this.#drainLocal(timeoutMs)]);
  }

  /** Waits for the requests without a socket, for at most `timeout` ms. */
  async #drainLocal(timeout: number): Promise<void> {
    const drained = new AbortController();
    void Promise.allSettled(this.#local).then(() => drained.abort());
    await sleep(this.#runtime, timeout, drained.signal);
  }

  #dispatch(routes: readonly Route[], tracer: Tracer | undefined, hosts?: HostCheckOptions): RequestHandler {
    return new Dispatcher({
      routes,
      metrics: this.#metrics,
      budget: this.#store.budget,
      runtime: this.#runtime,
      timeout: this.#requestTimeout,
      tracer,
      check: (context) => {
        if (hosts !== undefined) expectKnownHost(hosts, context);
        expectOwnCluster(this.#cluster(), context);
      },
      authorize: (context, access) => this.#admit(context, access),
      isClosing: () => this.#closing,
      onError: this.#onError,
    }).onRequest;
  }

  /** @throws {HttpError} when the cluster has users, and the caller may not use the resource */
  async #admit({ caller, deadline, method }: RequestContext, access: RouteAccess | undefined): Promise<void> {
    const required = access === "users" && method === "GET" ? LOGIN : ROOT_ROLE;
    await permit(this.#store.access, () => [required], { caller, deadline });
  }
}
