/** The metrics of a replica: those of every node, its standing, and its calls. */

import { Counter, Gauge, Histogram } from "#included/prom-client";
import { DURATION_BUCKETS, Metrics } from "../port/metrics.js";
import type { CompletedCall } from "../replica/operations/call-monitor.js";
import type { RunningReplica } from "../replica/replica.js";
import { STANDINGS } from "../replica/standing.js";
import { WalStorage } from "../storage/wal/wal.js";
import { TcpTransport } from "../transport/tcp/tcp.js";
import { expiryOf } from "../transport/tls/certificate-expiry.js";
import type { CredentialSource } from "../transport/tls/credentials.js";
import { UdpTransport } from "../transport/udp/udp.js";

const ERRORS = ["rejected", "failed", "unknown"] as const;
const FLAGS: readonly [name: string, help: string, read: (replica: RunningReplica) => boolean][] = [
  ["metalraft_ready", "1 while the readiness probe succeeds.", ({ isReady }) => isReady],
  [
    "metalraft_members_differ",
    "1 while this member knows of members that differ in their states or in the outcome of a command.",
    ({ operations }) => operations.seesDifference,
  ],
  [
    "metalraft_release_active",
    "1 while the cluster runs this member's own bundle or version.",
    ({ operations }) => operations.isReleaseActive,
  ],
];
const CALL_GAUGES = [
  ["overdueTimers", "metalraft_timers_overdue", "On the leader: timers that should have run a second ago."],
  ["keyBytes", "metalraft_idempotency_key_bytes", "Memory of the idempotency keys, as keys.maxBytes counts it."],
  ["maxKeyBytes", "metalraft_idempotency_key_limit_bytes", "The value of keys.maxBytes."],
  ["liveQueries", "metalraft_live_queries", "Live queries that this member serves."],
] as const;
const TIMER_COUNTERS = [
  ["timerRuns", "metalraft_timer_runs_total", "Due commands that this member has run as the leader."],
  ["timerErrors", "metalraft_timer_errors_total", "Errors of due commands and of their functions."],
] as const;
const OUTBOX_COUNTERS = [
  ["sent", "metalraft_outbox_sent_total", "Items that this member has sent."],
  ["failed", "metalraft_outbox_failed_total", "Attempts to send an item that have failed or timed out."],
] as const;

/** @param signal ends the observation */
export function observeReplica(replica: RunningReplica, signal: AbortSignal): Metrics {
  const { node, operations } = replica;
  const { disk, record, storage, transport } = operations.parts;
  const metrics = new Metrics({
    status: () => ({ ...node.status, applied: operations.appliedIndex }),
    health: () => node.health,
    identity: () => record.identity,
    seesDifference: () => operations.seesDifference,
    isCorrupt: () => node.isCorrupt,
    upgrade: () => operations.upgradeStatus,
    report: () => node.report(),
    transport: () => (transport instanceof TcpTransport || transport instanceof UdpTransport ? transport.stats : {}),
    storage: () => (storage instanceof WalStorage ? storage.stats : { syncs: 0, bytes: 0 }),
    directory: disk?.directory,
  });
  const observeCall = machineMetrics(replica, metrics);
  registerCallStats(replica, metrics);
  registerCondition(replica, metrics);
  registerOutboxes(replica, metrics);
  const observeSync = (ms: number) => metrics.observeSync(ms);
  operations.calls.listeners.add(observeCall);
  disk?.syncListeners.add(observeSync);
  const offLeader = replica.on("leader", ({ leader, term }) => metrics.leaderChanged(leader, term));
  signal.addEventListener("abort", () => {
    operations.calls.listeners.delete(observeCall);
    disk?.syncListeners.delete(observeSync);
    offLeader();
  });
  return metrics;
}

export function observeCertificates(ports: Record<string, CredentialSource | undefined>, { registry }: Metrics): void {
  new Gauge({
    name: "metalraft_certificate_expiry_timestamp_seconds",
    help: "When the certificate of a port expires, or its last authority if that is earlier.",
    labelNames: ["port"],
    registers: [registry],
    collect() {
      for (const [port, credentials] of Object.entries(ports))
        if (credentials !== undefined) this.set({ port }, expiryOf(credentials.current) / 1000);
    },
  });
}

function registerCondition(replica: RunningReplica, { registry }: Metrics): void {
  const { operations } = replica;
  const registers = [registry];
  for (const [name, help, read] of FLAGS) {
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(Number(read(replica)));
      },
    });
  }
  new Gauge({
    name: "metalraft_standing",
    help: "1 for the standing that the member has, 0 for the others.",
    labelNames: ["standing"],
    registers,
    collect() {
      const { name } = operations.standing;
      for (const standing of STANDINGS) this.set({ standing }, Number(standing === name));
    },
  });
  new Gauge({
    name: "metalraft_handler_skipped",
    help: "1 while METALRAFT_SKIP has turned the handler off.",
    labelNames: ["kind", "name"],
    registers,
    collect() {
      const { commands, due = {}, queries } = operations.machine;
      this.reset();
      for (const [kind, handlers] of Object.entries({ command: commands, query: queries, due }))
        for (const name of Object.keys(handlers)) this.set({ kind, name }, 0);
      for (const { kind, name } of operations.skipped) this.set({ kind, name }, 1);
    },
  });
  new Counter({
    name: "metalraft_notices_total",
    help: "Notices that this member has emitted since its start.",
    labelNames: ["kind"],
    registers,
    collect() {
      this.reset();
      for (const [kind, count] of operations.noticeCounts) this.inc({ kind }, count);
    },
  });
}

function registerCallStats({ calls, operations }: RunningReplica, { registry }: Metrics): void {
  const registers = [registry];
  for (const [field, name, help] of CALL_GAUGES) {
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(calls.stats()[field]);
      },
    });
  }
  for (const [field, name, help] of TIMER_COUNTERS) {
    new Counter({
      name,
      help,
      labelNames: ["name"],
      registers,
      collect() {
        this.reset();
        for (const timer of Object.keys(operations.machine.due ?? {})) this.inc({ name: timer }, 0);
        for (const [timer, count] of calls.stats()[field]) this.inc({ name: timer }, count);
      },
    });
  }
}

function registerOutboxes({ outboxes }: RunningReplica, { registry }: Metrics): void {
  const common = { labelNames: ["name"], registers: [registry] };
  new Gauge({
    ...common,
    name: "metalraft_outbox_stuck",
    help: "On the leader: 1 while an outbox cannot read its items, or cannot get one off its list.",
    collect() {
      for (const [query, { isStuck }] of outboxes.byQuery) this.set({ name: query }, Number(isStuck));
    },
  });
  for (const [field, name, help] of OUTBOX_COUNTERS) {
    new Counter({
      ...common,
      name,
      help,
      collect() {
        this.reset();
        for (const [query, { counts }] of outboxes.byQuery) this.inc({ name: query }, counts[field]);
      },
    });
  }
}

function machineMetrics(replica: RunningReplica, { registry }: Metrics): (call: CompletedCall) => void {
  const { machine } = replica.operations;
  const registers = [registry];
  new Gauge({
    name: "metalraft_machine_version",
    help: "The version of the machine that the cluster runs.",
    labelNames: ["machine"],
    registers,
    collect() {
      this.set({ machine: machine.name }, replica.version);
    },
  });
  const calls = new Counter({
    name: "metalraft_calls_total",
    help: "Commands and queries that were called at this member, and have ended.",
    labelNames: ["kind", "name"],
    registers,
  });
  const errors = new Counter({
    name: "metalraft_call_errors_total",
    help: "Calls that the machine rejected, that the cluster failed to run, or whose outcome is unknown.",
    labelNames: ["kind", "name", "outcome"],
    registers,
  });
  const durations = new Histogram({
    name: "metalraft_call_duration_seconds",
    help: "Time from a call to its outcome.",
    labelNames: ["kind", "name"],
    buckets: DURATION_BUCKETS,
    registers,
  });
  // Prometheus misses the first increase of a series that did not exist before.
  for (const [kind, handlers] of Object.entries({ command: machine.commands, query: machine.queries })) {
    for (const name of Object.keys(handlers)) {
      calls.inc({ kind, name }, 0);
      for (const outcome of ERRORS) errors.inc({ kind, name, outcome }, 0);
    }
  }
  return ({ kind, ms, name, outcome }) => {
    calls.inc({ kind, name });
    durations.observe({ kind, name }, ms / 1000);
    if (outcome !== "ok") errors.inc({ kind, name, outcome });
  };
}
