/** A process on a simulated machine. It starts the production server (host/server/server.ts) in a simulated environment. */

import { type Logger, pino } from "#included/pino";
import { isError } from "../../../host/base/realms.js";
import { KvMachine } from "../../../host/kv/machine.js";
import { RaftNode } from "../../../host/node/raft-node.js";
import type { ServerRuntime } from "../../../host/port/runtime.js";
import { Passwords } from "../../../host/server/auth/passwords.js";
import type { ServerConfig } from "../../../host/server/config.js";
import type { ServerEnvironment } from "../../../host/server/environment/environment.js";
import type { MemberClient } from "../../../host/server/environment/member-client.js";
import { createDirectory } from "../../../host/server/persistence.js";
import { Server } from "../../../host/server/server.js";
import type { FileSystem } from "../../../host/storage/fs/file-system.js";
import { emptyStats } from "../../../host/transport/tcp/context.js";
import { describeError } from "../disk/errors.js";
import type { Incarnation } from "../kernel/incarnation.js";
import type { Addressee, Endpoint, Resolver, ServerContext } from "./context.js";
import { simulatedMemberClient } from "./http.js";
import { SimRaftTransport } from "./raft-transport.js";
import { simulatedRuntime } from "./runtime.js";
import { CLIENT_BYTES, CLUSTER_NAME, HTTP_PORT, isStrict, RAFT_PORT, REQUEST_TIMEOUT_MS } from "./settings.js";

/** The cost of password hashes. It is low, because the simulation has no secrets. */
const PASSWORD_COST = { ln: 4, r: 1, p: 1 };
const QUOTA_BYTES = 64 << 20;

/** The part of a server's configuration that its deployment decides. */
export type NodeConfig = Pick<
  ServerConfig,
  "id" | "data" | "origin" | "members" | "listed" | "moved" | "join" | "identity" | "loginHeaders" | "isNewCluster"
>;

/** Logic that runs beside a server, as `Companion` does in the command. */
export interface Sidecar {
  readonly failed: Promise<void>;
  beforeStop(): Promise<void>;
}

export class ServerProcess {
  readonly runtime: ServerRuntime;
  readonly memberClient: MemberClient;
  readonly log: Logger;
  endpoint: Endpoint | undefined;
  /** The state machine of the process's server. */
  machine: KvMachine | undefined;
  /** The data directory of the process's server. */
  data: string | undefined;
  /** Whether the process's server has started, and is not stopping. */
  isUp = false;
  /** The names of the events that the process has logged. */
  readonly events = new Set<string>();
  readonly #stop = new AbortController();
  readonly #stopRequested = new Promise<"stop">((resolve) => {
    this.#stop.signal.addEventListener("abort", () => resolve("stop"));
  });

  constructor(
    private readonly world: ServerContext,
    private readonly host: Addressee & { readonly name: string },
    readonly incarnation: Incarnation,
    readonly fileSystem: FileSystem,
    private readonly resolve: Resolver,
  ) {
    this.runtime = simulatedRuntime(incarnation, world.fork());
    this.memberClient = simulatedMemberClient(world, incarnation, resolve);
    const write = (line: string) => {
      if (!incarnation.alive) return;
      world.logged(`node ${host.id} logs ${line.trimEnd()}`);
      const [, event] = /"event":"([^"]+)"/.exec(line) ?? [];
      if (event !== undefined) this.events.add(event);
    };
    // Stacks hold the paths of this installation, and a run must be the same everywhere.
    this.log = pino({ base: null, timestamp: false, serializers: { err: String } }, { write });
  }

  /** Aborted when the process is asked to stop. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  requestStop(): void {
    this.#stop.abort();
  }

  /** Closes the server's ports. */
  closeEndpoint(): void {
    const { endpoint } = this;
    this.endpoint = undefined;
    this.isUp = false;
    for (const reset of [...(endpoint?.connections ?? [])]) reset();
  }

  /** Runs a server until the process is asked to stop, or the sidecar ends it. Rejects if the node fails. */
  async serve(config: NodeConfig, accompany?: (server: Server) => Sidecar | undefined): Promise<void> {
    const server = this.#listen(config);
    this.data = config.data;
    try {
      await server.start();
      this.isUp = true;
      this.world.probe("servers started");
      const sidecar = accompany?.(server);
      const end = await Promise.race([this.#stopRequested, server.failed, ...(sidecar ? [sidecar.failed] : [])]);
      if (isError(end)) throw end;
      if (end === "stop") await sidecar?.beforeStop();
      this.isUp = false;
      await server.stop({ handOver: end === "stop" });
      this.world.probe("servers stopped");
    } finally {
      this.closeEndpoint();
    }
  }

  /** Runs `metalraft create`. */
  create(config: NodeConfig & { readonly data: string }): Promise<void> {
    return createDirectory({ ...this.#commonConfig(), ...config }, this.fileSystem, this.runtime);
  }

  /** Starts a server that no client or peer can call. */
  startUnreachable(config: NodeConfig): Promise<void> {
    const server = this.#listen(config);
    this.closeEndpoint();
    return server.start();
  }

  #listen(config: NodeConfig): Server {
    const { host, incarnation, memberClient, runtime, world } = this;
    let raft: SimRaftTransport | undefined;
    const environment: ServerEnvironment = {
      runtime,
      hasSockets: false,
      createTimers: () => incarnation.timers,
      openFileSystem: () => this.fileSystem,
      openNetwork: (options) => {
        const transport = new SimRaftTransport(world, host, incarnation, this.resolve, options);
        raft = transport;
        return { transport, memberClient, stats: emptyStats };
      },
      createNode: (options) => {
        if (options.machine instanceof KvMachine) this.machine = options.machine;
        if (world.settings.servers.large) Object.defineProperty(options.machine, "isLarge", { value: true });
        return new RaftNode({ ...options, core: world.module });
      },
    };
    const server = new Server({ ...this.#commonConfig(), ...config }, environment);
    if (raft === undefined) throw new Error("the server has opened no network");
    this.endpoint = { server, incarnation, raft, connections: new Set() };
    return server;
  }

  #commonConfig(): Omit<ServerConfig, keyof NodeConfig> {
    const { host, incarnation, log, runtime, world } = this;
    const { capacity, snapshotEntries } = world.settings;
    return {
      cluster: CLUSTER_NAME,
      listen: { host: host.name, port: RAFT_PORT },
      http: { host: host.name, port: HTTP_PORT },
      capacity,
      electionTimeout: capacity.electionTimeout,
      electionJitter: capacity.electionJitter,
      heartbeat: capacity.heartbeat,
      keepEntries: capacity.keepEntries,
      leaseDrift: capacity.leaseDrift,
      quiesceRounds: capacity.quiesceRounds,
      snapshotEntries,
      requestTimeout: REQUEST_TIMEOUT_MS,
      quotaBytes: QUOTA_BYTES,
      clientRate: 0,
      statusWithoutQuorum: !isStrict(host.id),
      clientBytes: CLIENT_BYTES,
      passwords: new Passwords(PASSWORD_COST, { randomBytes: runtime.randomBytes, isSynchronous: true }),
      log,
      onError: (error) => {
        if (incarnation.alive) world.violate("internal error", `node ${host.id}: ${describeError(error)}`);
      },
    };
  }
}
