/** A node as `metalraft serve` runs it: Raft over TCP or UDP, log and snapshots on disk, the key-value store over
 * HTTP. */

import { resolve } from "node:path";
import type { Logger } from "#included/pino";
import { reasonOf } from "../base/fs-errors.js";
import { TIME_SLICER } from "../base/time-slicer.js";
import { holderOf } from "../cli/certs/certs-folder.js";
import { formatMember, type MemberFlag } from "../cli/flags/flags.js";
import type { MetricsFlags } from "../cli/flags/metrics-flag.js";
import type { NodeFlags } from "../cli/flags/node-flags.js";
import { credentialFiles, type TlsFlags } from "../cli/flags/tls-flags.js";
import type { BoardPlan } from "../cli/serve/serve-boards.js";
import { memberInfo } from "../cli/serve/serve-plan.js";
import { identifyAs } from "../client/admin-client.js";
import type { ConfigurationInfo } from "../core/configuration.js";
import { KvMachine, type KvResult } from "../kv/machine.js";
import { SLABS } from "../kv/mvcc/slabs.js";
import { type NodeStatus, RaftNode, type RaftNodeOptions } from "../node/raft-node.js";
import { longestMessage, MAX_MESSAGE_BYTES } from "../server/service/message-length.js";
import type { KeyService } from "../server/service/store-service.js";
import type { NodeTracing } from "../server/tracer.js";
import { NO_SESSIONS, SESSION_LIMITS } from "../session/limits.js";
import { WalStorage } from "../storage/wal/wal.js";
import { RealTimers } from "../timer/real.js";
import { formatAddress, type SocketAddress } from "../transport/address.js";
import { formatCluster } from "../transport/tcp/hello.js";
import { Credentials } from "../transport/tls/credentials.js";
import { UDP_FRAME_HEADER_BYTES } from "../transport/udp/udp-frame.js";
import { EtcdApi } from "./api/etcd/etcd-api.js";
import { backupRoute } from "./api/v1/backup-routes.js";
import { pageRoutes } from "./api/v1/page-routes.js";
import { BackupSource } from "./cluster/backup-source.js";
import { Boards } from "./cluster/boards.js";
import { MAX_ADDRESS_BYTES } from "./cluster/member-address.js";
import { ClusterStore } from "./cluster-store.js";
import { KvService } from "./http-server.js";
import {
  checkFolder,
  expectLog,
  isIdentityLost,
  type NodeIdentity,
  type NodeStart,
  readIdentity,
  writeIdentity,
} from "./lifecycle/data-dir.js";
import { warnOfStrangers } from "./lifecycle/exposure.js";
import { Joining } from "./lifecycle/joining.js";
import { MovedMembers } from "./lifecycle/moved.js";
import { successor } from "./lifecycle/successor.js";
import { makeTransport } from "./lifecycle/transport.js";
import { UsersFile } from "./lifecycle/users-file.js";
import { warmUp } from "./lifecycle/warm-up.js";
import { DEFAULT_CLIENT_RATE, RateLimiter } from "./net/rate-limiter.js";
import type { ClientSecurity } from "./net/security.js";
import { CertificateExpiryMonitor } from "./observe/monitors/certificate-expiry.js";
import { DiskSpaceMonitor, diskSpaceOf } from "./observe/monitors/disk-space.js";
import { NodeEvents } from "./observe/monitors/node-events.js";
import { OwnAddressMonitor } from "./observe/monitors/own-address.js";
import { PeerMonitor } from "./observe/monitors/peers.js";
import { ReportedSnapshots } from "./observe/monitors/reported-snapshots.js";
import { StoreSpaceMonitor } from "./observe/monitors/store-space.js";

export interface ServingNodeOptions extends Omit<NodeFlags, "explorer" | "logLevel">, TlsFlags, MetricsFlags {
  /** Serves the explorer's page at /; not unless stated. */
  readonly explorer?: boolean;
  readonly id: number;
  readonly cluster: bigint;
  /** The folder for log and snapshots. */
  readonly data: string;
  readonly origin: NodeIdentity["origin"];
  /** The first members; none for a node that is added later. */
  readonly members: readonly MemberFlag[];
  /** Where the members are now, if they have all moved. */
  readonly moved?: readonly MemberFlag[];
  /** Over UDP: the file of the key with which datagrams are encrypted, and whether members without it are spoken to. */
  readonly datagramKey?: string;
  readonly unsealedToo?: boolean;
  /** With TLS: clients without a certificate are served, too. */
  readonly anonymousClients?: boolean;
  /** HTTP addresses of members, for a node that is added later. */
  readonly join: readonly SocketAddress[];
  readonly listen: SocketAddress;
  readonly http: SocketAddress;
  /** For a cluster with boards; undefined for a cluster of servers over TCP. */
  readonly boards: BoardPlan | undefined;
  readonly log: Logger;
  /** Follows requests; undefined if no traces are wanted. */
  readonly tracing?: NodeTracing | undefined;
  /** Cancels a start that waits for the folder. */
  readonly calledOff: AbortSignal;
  readonly onLeader: (leader: number, term: number) => void;
  readonly onMembers?: (ids: readonly number[]) => void;
}

export class ServingNode {
  /** Resolves when the node cannot continue; the reason has been logged. */
  readonly failed: Promise<void>;
  readonly #options: ServingNodeOptions;
  readonly #node: RaftNode<KvResult>;
  readonly #store: ClusterStore;
  readonly #etcd: EtcdApi;
  readonly #service: KvService;
  readonly #joining: Joining;
  readonly #moved: MovedMembers;
  readonly #credentials: Credentials | undefined;
  readonly #events: NodeEvents;
  readonly #connected: () => readonly number[];
  readonly #watches: readonly { start(): void; stop(): void }[];
  #fail: () => void = () => undefined;

  constructor(options: ServingNodeOptions) {
    this.#options = options;
    this.failed = new Promise((resolve) => {
      this.#fail = resolve;
    });
    const { boards, calledOff, cluster, data, id, join, log, requestTimeout, tracing } = options;
    this.#moved = new MovedMembers(options.moved ?? []);
    const events = new NodeEvents({
      id,
      log,
      watchesPeers: boards === undefined,
      traceOf: (change) => tracing?.traceOf(change),
    });
    this.#events = events;
    this.#credentials = loadCredentials(options, events);
    // Over TCP there are no boards. So the transport tells all members alike what to store for clients.
    const machine = new KvMachine(boards === undefined ? SESSION_LIMITS : NO_SESSIONS, SLABS);
    const longest = () => longestMessage(machine.space.level);
    const surroundings = { events, longest, placeOf: this.#moved.placeOf, tls: this.#credentials };
    const { asker, connected, roundTrip, seenAt, transport } = makeTransport(options, surroundings);
    const storage = new WalStorage({
      folder: data,
      // node.json says more.
      notesOwner: false,
      waiting: { signal: calledOff, onWaiting: (message) => log.warn(message) },
      onSync: (duration) => {
        this.#service.observeSync(duration);
        tracing?.synced(duration);
        events.synced(duration);
      },
      onNotice: (torn) => events.tornTail(torn),
    });
    const parts: RaftNodeOptions<KvResult> = {
      ...this.#plan(),
      ...{ cluster, id, transport, storage, machine },
      snapshots: this.#snapshots(),
      timers: new RealTimers(),
      // After a start, most of what follows runs for the first time: it gets a turn of its own.
      onLeader: (leader, term) => void setImmediate(() => this.#leaderChanged(leader, term)),
      onConfiguration: (configuration) => this.#configurationChanged(configuration),
      onNotice: (notice) => events.notice(notice, this.#node.status.diskHangs),
      onFailure: (error) => {
        events.failed(error);
        this.#fail();
      },
    };
    this.#node = tracing === undefined ? new RaftNode(parts) : tracing.node(parts, roundTrip);
    this.#watches = this.#makeWatches(events, connected);
    // Over UDP there are no connections: then the core chooses.
    this.#connected = connected ?? (() => this.#node.members().map((member) => member.id));
    const tracer = tracing?.tracer;
    const hasBoards = boards !== undefined;
    const { historyBytes, quotaBytes } = options;
    const limits = { timeout: requestTimeout, historyBytes, quotaBytes };
    const credentials = this.#credentials;
    const usersMemory = new UsersFile(data, (error) => log.warn({ err: error }, "cannot keep whether there are users"));
    const asked = { credentials, seenAt, tracer, usersMemory, onRemoved: () => events.removed() };
    this.#store = new ClusterStore({ node: this.#node, machine, hasBoards, ...asked, ...limits });
    const onError = (error: unknown) => log.error({ event: "request-failed", err: error }, "a request failed");
    const { administration, service: store } = this.#store;
    const { maxCommandBytes } = this.#node;
    const rates = new RateLimiter(options.clientRate ?? DEFAULT_CLIENT_RATE);
    const backups = new BackupSource({ node: this.#node, machine });
    this.#etcd = new EtcdApi({
      ...{ store, administration, backups, cluster, requestTimeout, maxCommandBytes, onError, rates, tracer },
      isSecure: credentials !== undefined,
      onCall: (path, status, seconds) => this.#service.observeRequest("POST", path, status, seconds),
      onRefused: (reason) => this.#service.refused(reason),
    });
    this.#service = new KvService({
      ...{ node: this.#node, machine, administration, cluster, rates, requestTimeout, seenAt, tracer },
      routes: [
        ...this.#store.routes,
        ...this.#etcd.routes,
        backupRoute(backups),
        ...(options.explorer === true ? pageRoutes() : []),
      ],
      store,
      ...(asker === undefined ? {} : { boards: new Boards({ node: this.#node, cluster, asker }) }),
      ...(boards === undefined ? {} : { storeBytes: boards.storeBytes }),
      ...{ folder: data, admits: () => store.admits() },
      storeStats: () => ({
        keys: machine.size,
        bytes: machine.space.history.dataBytes,
        revision: machine.space.revision,
        watchers: this.#store.service.watchers,
      }),
      security: securityOf(options, credentials),
      transport: () => transport.stats,
      storage: () => storage.stats,
      callsOf: (socket) => this.#etcd.callsOf(socket),
      onError,
    });
    this.#joining = new Joining({ nodes: join, transport, log, isMember: () => this.#node.members().length > 0 });
  }

  get status(): NodeStatus {
    return this.#node.status;
  }

  /** Whether the node belongs to the cluster, according to its own log. */
  get isMember(): boolean {
    return this.#node.members().some(({ id }) => id === this.#options.id);
  }

  /** The store, for protocols. */
  get store(): KeyService {
    return this.#store.service;
  }

  /** Rejects, with everything closed again, if an address or the data folder cannot be used. */
  async start(): Promise<void> {
    const { boards, cluster, data, http, id, log, listen, metrics, origin } = this.#options;
    const transport = boards === undefined ? "tcp" : "udp";
    const identity = { cluster: `0x${cluster.toString(16)}`, id, origin, transport } as const;
    checkFolder(data, identity);
    expectLog(data);
    if (isIdentityLost(data)) {
      log.warn(`a power failure left node.json in ${data} empty: it is written again from the flags`);
    }
    warnOfStrangers(this.#options, this.#credentials !== undefined);
    // The parts of a start run code that is not compiled yet. Each has a turn of its own.
    await TIME_SLICER.next();
    // HTTP comes first, so that the process shows that it lives while a long log is recovered.
    await this.#service.listen(http, metrics === false ? undefined : metrics);
    try {
      await TIME_SLICER.next();
      await Promise.all([this.#node.start(), warmUp()]);
      // The node has the next turn: it may already lead, and that is news to many parts.
      await TIME_SLICER.next();
      await TIME_SLICER.next();
      await this.#writeIdentity({ ...identity, start: this.#startOf() });
    } catch (error) {
      await this.#service.close();
      await this.#node.stop();
      throw error;
    }
    const { abiVersion, core, lastIndex, term } = this.status;
    this.#events.started(this.#node.members(), { core, abiVersion, data, transport, listen, http, term, lastIndex });
    for (const watch of this.#watches) watch.start();
    this.#joining.run().catch((error: unknown) => log.error({ err: error }, "joining failed"));
  }

  /** Says in the folder whose it is. */
  async #writeIdentity(identity: NodeIdentity): Promise<void> {
    const { data, log } = this.#options;
    try {
      await writeIdentity(data, identity);
    } catch (error) {
      // A folder that says whose it is already lacks a convenience, and no more.
      if (readIdentity(data) === undefined) throw error;
      log.warn({ err: error }, "could not save how this node was started: repeat all flags the next time");
    }
  }

  #startOf(): NodeStart {
    const { anonymousClients = false, boards, http, id, join, listen, members } = this.#options;
    const format = ({ host, port }: SocketAddress) => formatAddress(host, port);
    const addresses = { listen: format(listen), http: format(http) };
    const { ca = "", cert = "", key = "" } = credentialFiles(this.#options, holderOf(id), holderOf("*")) ?? {};
    const tls = { ca: resolve(ca), cert: resolve(cert), key: resolve(key), anonymousClients };
    const { metrics, otlp, otlpRatio: ratio } = this.#options;
    const common = {
      ...{ ...addresses, members: members.map(formatMember), join: join.map(format) },
      ...(this.#credentials === undefined ? {} : { tls }),
      ...(typeof metrics === "object" ? { metrics: format(metrics) } : {}),
      ...(typeof otlp === "string" ? { otlp: { url: otlp, ...(ratio === undefined ? {} : { ratio }) } } : {}),
    };
    if (boards === undefined) return common;
    const { capacity, storeBytes } = boards;
    const { datagramKey } = this.#options;
    const sealed = datagramKey === undefined ? {} : { datagramKey: resolve(datagramKey) };
    return { ...common, ...sealed, maxDatagram: capacity.maxMessage + UDP_FRAME_HEADER_BYTES, storeBytes };
  }

  /** Finishes the requests in progress, then stops the node. A leader first transfers leadership, so that clients
   * hardly notice. */
  async stop({ handOver }: { readonly handOver: boolean }): Promise<void> {
    this.#joining.stop();
    for (const watch of this.#watches) watch.stop();
    if (handOver && this.#node.isLeader && this.#node.members().length > 1) await this.#handOver();
    this.#store.stop();
    this.#etcd.close();
    await this.#service.close();
    this.#store.close();
    await this.#node.stop();
    await this.#options.tracing?.close();
  }

  async #handOver(): Promise<void> {
    const { log } = this.#options;
    const begun = performance.now();
    try {
      const leader = await this.#node.transfer(successor(this.#node.report(), this.#connected()));
      this.#events.transferred(leader, performance.now() - begun);
    } catch (error) {
      const reason = reasonOf(error);
      log.warn({ reason }, "could not transfer leadership: the others will elect a leader");
    }
  }

  /** What the flags say about the node. */
  #plan() {
    const { electionJitter, electionTimeout, heartbeat, keepEntries, leaseDrift, quiesceRounds } = this.#options;
    const { boards, members, origin, requestTimeout, snapshotBytes, snapshotEntries } = this.#options;
    const own = { addressBytes: MAX_ADDRESS_BYTES, maxMessage: MAX_MESSAGE_BYTES, ...boards?.capacity };
    const times = { electionTimeout, electionJitter, heartbeat };
    return {
      members: members.map(memberInfo),
      joins: origin === "joined",
      capacity: { ...own, ...times, keepEntries, leaseDrift, quiesceRounds },
      snapshot: { entries: snapshotEntries, bytes: snapshotBytes },
      proposalTimeout: requestTimeout,
      // By then the core has given up, or the next leader has been elected.
      transferTimeout: 2 * electionTimeout,
    };
  }

  #snapshots(): ReportedSnapshots {
    return new ReportedSnapshots(this.#options.data, ({ index }) => {
      const begun = performance.now();
      // This node has not applied what it gets from a leader.
      const isReceived = index > this.#node.status.applied;
      return (info) => this.#events.snapshot(info, performance.now() - begun, isReceived);
    });
  }

  #makeWatches(events: NodeEvents, connected: (() => readonly number[]) | undefined) {
    return [
      new DiskSpaceMonitor({
        measure: () => diskSpaceOf(this.#options.data),
        onNearlyFull: (space) => events.nearlyFull(space),
      }),
      new StoreSpaceMonitor({
        problem: () => this.#store.service.spaceProblem()?.message,
        onFull: (problem) => events.storeFull(problem),
        onRoom: () => events.storeHasRoom(),
      }),
      this.#watchAddress(events),
      ...(connected === undefined ? [] : [this.#watchPeers(connected)]),
      ...(this.#credentials === undefined ? [] : [this.#credentials, watchExpiry(this.#credentials, events)]),
    ];
  }

  #watchAddress(events: NodeEvents): OwnAddressMonitor {
    const { cluster, http, id, listen } = this.#options;
    return new OwnAddressMonitor({
      ...{ id, cluster: formatCluster(cluster), listen, http },
      configured: () => {
        // Without a leader, there may be a newer configuration.
        if (this.status.leader === 0) return undefined;
        return this.#node.members().find((member) => member.id === id)?.address;
      },
      onWrong: (configured, command) => events.wrongAddress(configured, command),
    });
  }

  #watchPeers(connected: () => readonly number[]): PeerMonitor {
    const { id } = this.#options;
    const members = () => this.#node.members().flatMap((member) => (member.id === id ? [] : [member.id]));
    const events = this.#events;
    return new PeerMonitor({
      ...{ members, connected },
      onConnected: (peer) => events.peerConnected(peer),
      onLost: (peer) => events.peerLost(peer),
    });
  }

  #configurationChanged(configuration: ConfigurationInfo): void {
    this.#events.configuration(configuration);
    this.#options.onMembers?.(configuration.members.map(({ id }) => id));
  }

  #leaderChanged(leader: number, term: number): void {
    const { log, onLeader } = this.#options;
    this.#events.leader(leader, term);
    this.#store.leaderChanged();
    this.#service.leaderChanged();
    if (leader === this.#options.id) {
      this.#moved
        .correct(this.#node)
        .catch((error: unknown) => log.error({ err: error }, "addresses are not corrected"));
    }
    onLeader(leader, term);
  }
}

/** As whom the node speaks; undefined without TLS. */
function loadCredentials(options: ServingNodeOptions, events: NodeEvents): Credentials | undefined {
  const files = credentialFiles(options, holderOf(options.id), holderOf("*"));
  if (files === undefined) return undefined;
  const credentials = new Credentials({
    ...files,
    onNotice: (message, isRefused) => events.credentials(message, isRefused),
  });
  // A node that is added later asks the others who the members are.
  identifyAs(credentials);
  return credentials;
}

function watchExpiry(credentials: Credentials, events: NodeEvents): CertificateExpiryMonitor {
  return new CertificateExpiryMonitor({
    current: () => credentials.current.options,
    onEndingSoon: (end, days) => events.certificatesEnd(end, days),
  });
}

function securityOf({ anonymousClients }: ServingNodeOptions, credentials?: Credentials): ClientSecurity | undefined {
  return credentials === undefined ? undefined : { credentials, anonymous: anonymousClients === true };
}
