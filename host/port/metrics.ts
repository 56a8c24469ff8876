/**
 * The metrics of a node in Prometheus' text format. Counters of the node, the transport and the log are read when the
 * metrics are requested; only requests are counted here.
 */

import { statfs } from "node:fs/promises";
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from "#included/prom-client";
import { RoleName } from "../core/abi.js";
import type { HttpErrorName } from "../http/http-error.js";
import type { UpgradeStatus } from "../member/upgrade-status.js";
import type { NodeHealth, NodeReport, NodeStatus } from "../node/raft-node.js";
import type { WalStats } from "../storage/wal/wal.js";
import { formatCluster, isFinal, NO_IDENTITY } from "../transport/cluster-identity.js";
import type { TransportStats } from "../transport/stats.js";
import type { TcpStats } from "../transport/tcp/context.js";
import type { TracerStats } from "./net/tracer.js";

/** The parts of a node from which its metrics are read. */
export interface MetricSources {
  status(): NodeStatus;
  health(): NodeHealth;
  /** The identity of the cluster, as far as the node knows it. */
  readonly identity?: (() => bigint) | undefined;
  /** Whether the outcomes of commands differ between members. Only replicas compare them. */
  seesDifference?(): boolean;
  /** `RaftNode.isCorrupt`, where more than the comparison of states decides it. */
  isCorrupt?(): boolean;
  readonly upgrade?: (() => UpgradeStatus) | undefined;
  transport(): Partial<TransportStats>;
  storage(): WalStats;
  /** The leader's view of each follower's progress. */
  report(): Pick<NodeReport, "members">;
  /** The store's statistics. Only the key-value server has them. */
  store?(): StoreStats;
  /** The counts of exported and dropped spans. Undefined if no traces are sent. */
  readonly traces?: (() => TracerStats) | undefined;
  /** The directory on the disk to report on; undefined for a node without one. */
  readonly directory: string | undefined;
}

export interface StoreStats {
  readonly keys: number;
  /** Total length of keys and values. */
  readonly bytes: number;
  readonly usedBytes: number;
  readonly quotaBytes: number;
  readonly revision: number;
  readonly watchers: number;
}

/** The buckets for request durations in seconds, from a read in memory to a wait for an election. */
export const DURATION_BUCKETS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5];

const RAFT_GAUGES = {
  term: "The newest term the node has seen.",
  leader: "Id of the leader, 0 if not known.",
  commit: "Index up to which the log is committed.",
  applied: "Index up to which the state machine has applied the log.",
  lastIndex: "Index of the last entry.",
  durable: "Index up to which the log is durable here.",
  snapshotIndex: "Index up to which the newest snapshot reaches, 0 without one.",
  pendingProposals: "Writes proposed by this node that wait for their outcome.",
} as const satisfies Partial<Record<keyof NodeStatus, string>>;

const TRANSPORT_COUNTERS = {
  messagesIn: "Messages received.",
  messagesOut: "Messages handed to a socket.",
  bytesIn: "Bytes received.",
  bytesOut: "Bytes of messages handed to a socket.",
  writes: "Writes to sockets.",
  dropped: "Messages dropped before a socket took them.",
  connects: "Connections opened to peers.",
  reconnects: "Connections opened to peers that had one before.",
  badFrames: "Connections closed because of what came over them.",
  refused: "Connections refused because of their hello.",
  turnedAway: "Connections turned away because there were too many.",
} as const satisfies Record<keyof TcpStats, string>;

const STORE_GAUGES = {
  keys: "Keys in the store.",
  bytes: "Bytes of the keys and their values.",
  usedBytes: "Memory of the keys and leases that counts against the quota.",
  quotaBytes: "The quota: once the store has used this much, nothing is added.",
  revision: "The store's revision.",
  watchers: "Watches that clients have at this node.",
} as const satisfies Record<keyof StoreStats, string>;

const TRACE_COUNTERS = {
  exported: "Spans of traces that the collector has taken.",
  dropped: "Spans of traces that were lost, because the collector was too slow, out of reach or refused them.",
} as const satisfies Record<keyof TracerStats, string>;

const WAL_COUNTERS = {
  syncs: ["metalraft_wal_fdatasync_total", "Times that the log was made durable."],
  bytes: ["metalraft_wal_written_bytes_total", "Bytes written to the log."],
} as const satisfies Record<keyof WalStats, readonly [string, string]>;

/** Gauges of Node itself that have names like counters. Without a type, no reader takes them for counters. */
const MISNAMED_GAUGES = /^(# TYPE nodejs_active_\w+_total) gauge$/gm;

function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

let processRegistry: Registry | undefined;

/** Node's own metrics. They exist once, because their observers cannot be stopped and would keep a stopped server in memory. */
function processMetrics(): Registry {
  if (processRegistry === undefined) {
    processRegistry = new Registry();
    collectDefaultMetrics({ register: processRegistry });
  }
  return processRegistry;
}

export class Metrics {
  readonly registry = Registry.merge([processMetrics()]);
  readonly #requests: Histogram<"method" | "route" | "status">;
  readonly #syncs: Histogram;
  readonly #leaderChanges: Counter;
  readonly #errors: Counter<"reason">;
  /** The latest term of which this node knew the leader. */
  #ledTerm = 0;

  constructor(sources: MetricSources) {
    const registers = [this.registry];
    for (const [field, help] of entries(RAFT_GAUGES)) {
      this.#gauge(`metalraft_raft_${snakeCase(field)}`, help, () => sources.status()[field]);
    }
    new Gauge({
      name: "metalraft_raft_role",
      help: "1 for the role that the node has, 0 for the others.",
      labelNames: ["role"],
      registers,
      collect() {
        const { role } = sources.status();
        for (const name of Object.values(RoleName)) this.set({ role: name }, name === role ? 1 : 0);
      },
    });
    new Gauge({
      name: "metalraft_cluster_identity",
      help: "1, with the identity of the cluster, once the node knows it.",
      labelNames: ["identity"],
      registers,
      collect() {
        const identity = sources.identity?.() ?? NO_IDENTITY;
        this.reset();
        if (isFinal(identity)) this.set({ identity: formatCluster(identity) }, 1);
      },
    });
    const { core } = sources.status();
    new Gauge({ name: "metalraft_core", help: "1, with the core's sha256.", labelNames: ["sha256"], registers }).set(
      { sha256: core },
      1,
    );
    const counted: Partial<TcpStats> = sources.transport();
    for (const [field, help] of entries(TRANSPORT_COUNTERS)) {
      if (counted[field] === undefined) continue;
      const read = (stats: Partial<TcpStats>) => stats[field] ?? 0;
      this.#counter(`metalraft_transport_${snakeCase(field)}_total`, help, () => read(sources.transport()));
    }
    for (const [field, [name, help]] of entries(WAL_COUNTERS)) {
      this.#counter(name, help, () => sources.storage()[field]);
    }
    const { traces } = sources;
    for (const [field, help] of traces === undefined ? [] : entries(TRACE_COUNTERS)) {
      this.#counter(`metalraft_trace_spans_${field}_total`, help, () => traces?.()[field] ?? 0);
    }
    for (const [field, help] of sources.store === undefined ? [] : entries(STORE_GAUGES)) {
      this.#gauge(`metalraft_store_${snakeCase(field)}`, help, () => sources.store?.()[field] ?? 0);
    }
    this.#gauge("metalraft_disk_hangs", "1 while the disk takes writes and makes none durable.", () =>
      Number(sources.status().diskHangs),
    );
    this.#health(sources);
    if (sources.upgrade !== undefined) this.#upgrade(sources.upgrade);
    followers(registers, sources);
    if (sources.directory !== undefined) diskSpace(registers, sources.directory);
    this.#syncs = new Histogram({
      name: "metalraft_wal_sync_duration_seconds",
      help: "Time that the disk takes to make the log durable.",
      buckets: DURATION_BUCKETS,
      registers,
    });
    this.#leaderChanges = new Counter({
      name: "metalraft_raft_leader_changes_total",
      help: "How often this node began to follow a newly elected leader, or to lead.",
      registers,
    });
    this.#errors = new Counter({
      name: "metalraft_http_refusals_total",
      help: "Requests refused, by the reason in the answer.",
      labelNames: ["reason"],
      registers,
    });
    this.#requests = new Histogram({
      name: "metalraft_http_request_duration_seconds",
      help: "Time from a request's header to the end of its answer.",
      labelNames: ["method", "route", "status"],
      buckets: DURATION_BUCKETS,
      registers,
    });
  }

  get contentType(): string {
    return this.registry.contentType;
  }

  async text(): Promise<string> {
    return (await this.registry.metrics()).replace(MISNAMED_GAUGES, "$1 untyped");
  }

  /** Records the duration of a request. `route` is one of a few names, never a key. */
  observeRequest(method: string, route: string, status: number, seconds: number): void {
    this.#requests.observe({ method, route, status }, seconds);
  }

  /** Counts a change of leader, or a new term of the same leader. Leader 0, for none, is not counted. */
  leaderChanged(leader: number, term: number): void {
    // A term has one leader at most.
    if (leader === 0 || term === this.#ledTerm) return;
    this.#ledTerm = term;
    this.#leaderChanges.inc();
  }

  refused(reason: HttpErrorName): void {
    this.#errors.inc({ reason });
  }

  /** Records how many ms a sync of the log took. */
  observeSync(duration: number): void {
    this.#syncs.observe(duration / 1000);
  }

  #upgrade(read: () => UpgradeStatus): void {
    const { release, tlsMode } = read();
    new Gauge({
      name: "metalraft_member_info",
      help: "1, with the release of MetalRaft that runs here, and the TLS mode.",
      labelNames: ["release", "tls_mode"],
      registers: [this.registry],
    }).set({ release, tls_mode: tlsMode }, 1);
    this.#gauge(
      "metalraft_cluster_version",
      "The cluster version that this member has reached.",
      () => read().clusterVersion,
    );
  }

  #health(sources: MetricSources): void {
    const flag = (name: string, help: string, read: (health: NodeHealth) => boolean) =>
      this.#gauge(name, help, () => Number(read(sources.health())));
    flag(
      "metalraft_disk_damaged",
      "1 while the log or a snapshot has damage that is not repaired yet.",
      (now) => now.isDamaged,
    );
    flag(
      "metalraft_entries_lost",
      "1 while the node waits for entries of which no member has a copy.",
      (now) => now.hasLostEntries,
    );
    flag(
      "metalraft_corrupt",
      "1 while the members' states differ (alarm CORRUPT).",
      (now) => now.corruption !== undefined || sources.seesDifference?.() === true,
    );
    flag(
      "metalraft_corrupt_here",
      "1 while this node's state is known to be wrong.",
      ({ corruption }) => sources.isCorrupt?.() ?? (corruption?.outliers ?? []).includes(sources.status().id),
    );
    this.#counter(
      "metalraft_disk_damage_found_total",
      "Times that damage was found.",
      () => sources.health().damageFound,
    );
    this.#counter("metalraft_disk_repairs_total", "Times that damage was repaired.", () => sources.health().repairs);
  }

  #gauge(name: string, help: string, read: () => number): void {
    new Gauge({
      name,
      help,
      registers: [this.registry],
      collect() {
        this.set(read());
      },
    });
  }

  /** A counter whose value is kept elsewhere. */
  #counter(name: string, help: string, read: () => number): void {
    new Counter({
      name,
      help,
      registers: [this.registry],
      collect() {
        this.reset();
        this.inc(read());
      },
    });
  }
}

/** Registers the gauges about followers, which have values only on the leader. */
function followers(registers: Registry[], sources: Pick<MetricSources, "report" | "status">): void {
  new Gauge({
    name: "metalraft_raft_follower_silence_seconds",
    help: "On the leader: time since a member answered.",
    labelNames: ["member"],
    registers,
    collect() {
      this.reset();
      for (const { id, progress } of sources.report().members) {
        if (progress !== undefined) this.set({ member: id }, progress.silentFor / 1000);
      }
    },
  });
  new Gauge({
    name: "metalraft_raft_follower_lag_entries",
    help: "On the leader: entries that a member is not known to have yet.",
    labelNames: ["member"],
    registers,
    collect() {
      this.reset();
      const { lastIndex } = sources.status();
      for (const { id, progress } of sources.report().members) {
        if (progress !== undefined) this.set({ member: id }, Math.max(0, lastIndex - progress.match));
      }
    },
  });
}

function diskSpace(registers: Registry[], directory: string): void {
  new Gauge({
    name: "metalraft_disk_bytes",
    help: "Size of the disk with the log and the snapshots, and what is free of it.",
    labelNames: ["kind"],
    registers,
    async collect() {
      const disk = await statfs(directory).catch(() => undefined);
      if (disk === undefined) return;
      this.set({ kind: "size" }, disk.blocks * disk.bsize);
      this.set({ kind: "free" }, disk.bavail * disk.bsize);
    },
  });
}

/** Object.entries with the keys' own type. */
function entries<Key extends string, Value>(object: Readonly<Record<Key, Value>>): [Key, Value][] {
  return Object.entries(object) as [Key, Value][];
}
