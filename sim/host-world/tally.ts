/** The combined results of the runs in a campaign of the host world. */

import { HOST_FAULTS, SERVER_FAULTS } from "./kernel/faults.js";
import type { HostRunResult } from "./run.js";

/** Rare paths that every campaign of a few minutes must reach. If one no longer does, something is no longer tested. */
export const HOST_PROBES: readonly string[] = [
  "bare majorities that served",
  "failovers of slow clusters",
  "torn tails cut off",
  "power failed over long writes",
  "nodes stopped by an error of the disk",
  "starts that met an error of the disk",
  "repairs at a start",
  "repairs with a majority damaged",
  "repairs while running",
  "rot on all hosts of groups",
  "shared logs rebuilt",
  "shared logs repaired while running",
  "groups repaired at a start",
  "groups repaired while running",
  "silent losses by lying syncs",
  "lost nodes replaced",
  "sound nodes replaced",
  "stops",
  "snapshots on demand",
  "transfers",
  "answers given again",
  "repeated: already acknowledged",
  "local reads",
  "refused: unknown session",
  "reads within a lease",
  "notice: snapshot-damaged",
  "nodes moved",
  "hosts of groups moved",
  "groups recovered",
  "recoveries under the old name",
  "clusters recovered",
  "recoveries interrupted",
  "recoveries that lost writes",
  "recoveries that committed more",
  "messages of another cluster",
  ...["TRUNCATED", "READ_BACK", "SNAPSHOT", "CONFIGURATION", "QUORUM_LOST", "LOYAL", "TRANSFER"],
];

/** The rare paths that every campaign of worlds of servers must reach. */
const SERVER_PROBES: readonly string[] = [
  "bare majorities that served",
  "servers stopped",
  "servers ended by an error of the disk",
  "connections to another cluster refused",
  "writes replayed",
  "revisions watched",
  "watches overtaken by a compaction",
  "snapshots loaded beside idle watches",
  "leases renewed",
  "leases expired",
  "leases revoked",
  "locks acquired",
  "intruders refused",
  "witnesses added",
  "learners added at once",
  "members replaced",
  "backups restored",
  "servers recovered",
  "servers recovered with a loss",
  "mix-ups refused",
  "second clusters noticed",
  "empty majorities that wait",
  "lists that differ",
  "empty founders refused",
  "old pods returned after a restore",
  "servers moved",
  "single servers moved",
  "pods recovered",
  "lost logs repaired",
  "pods scaled up",
  "pods scaled down",
  "rolling restarts",
  "volumes lost",
  "clusters founded by mistake",
  "pods that refused to serve beside another cluster",
  "files of removed nodes deleted",
];

/** The rare paths that every campaign of worlds of replicas must reach. */
const REPLICA_PROBES: readonly string[] = [
  "bare majorities that served",
  "emptied replicas refused",
  "backups taken by clients",
  "backups refused",
  "silences",
  "mix-ups refused",
  "replicas recovered",
  "replicas recovered with a loss",
  "replicas restored",
  "backups restored twice",
  "former replicas refused",
  "stores ahead of their log refused",
  "replicas moved",
  "clusters of replicas moved",
  "edited replays stopped",
  "migrations corrected",
  "canaries rolled back",
  "bundles activated",
  "bundles deleted",
  "roll-outs abandoned",
  "roll-outs overtaken",
  "wrong previous versions healed",
  "splits mended",
  "upgrades of members that differ",
  "lasting causes removed: a setting",
  "lasting causes removed: a bundle",
  "notice: snapshot-damaged",
  "notice: commands-withdrawn",
  "notice: clock-ahead",
  "commands skipped on some members",
  "notice: command-interrupted",
  "standing: stalled",
  "requests for a state refused",
  "handlers turned off: append",
  "tasks that overlap",
  "successors of lost members",
  "activations cancelled",
  "migrations that pass on some members, or at a later attempt",
  "migrations rolled back",
  "disputed commands kept",
  "disputed commands dropped",
  "resyncs overruled",
  "sources of resyncs replaced",
  "sessions evicted",
  "items of the outbox sent",
  "disturbed step: a piece of a copy",
  "disturbed step: the record of failedActivations",
  "disturbed step: the entry of a replacement",
];

/** The totals of a campaign's runs of the host world. */
export interface HostTally {
  runs: number;
  /** The virtual time of all runs together, in ms. */
  virtualMs: number;
  events: number;
  elections: number;
  commits: number;
  operations: number;
  answered: number;
  /** Faults injected, by kind. */
  faults: Record<string, number>;
  /** Rare paths reached, by name. */
  probes: Record<string, number>;
  /** Most election timeouts that a cluster needed to recover. */
  slowestRecovery: number;
}

const SUMS = ["runs", "virtualMs", "events", "elections", "commits", "operations", "answered"] as const;

export function emptyHostTally(): HostTally {
  const sums = { runs: 0, virtualMs: 0, events: 0, elections: 0, commits: 0, operations: 0, answered: 0 };
  const faults = Object.fromEntries(HOST_FAULTS.map((fault) => [fault, 0]));
  const probes = Object.fromEntries(HOST_PROBES.map((probe) => [probe, 0]));
  return { ...sums, faults, probes, slowestRecovery: 0 };
}

/** Adds a run's result to a tally. */
export function addHostRun(tally: HostTally, result: HostRunResult): void {
  const { recovery, steps: events, ...others } = result;
  const { answered, commits, elections, faults, operations, probes, virtualMs } = others;
  const sums = { runs: 1, virtualMs, events, elections, commits, operations, answered };
  addHostTally(tally, { ...sums, faults, probes, slowestRecovery: recovery ?? 0 });
}

/** Adds all of another tally. */
export function addHostTally(tally: HostTally, other: HostTally): void {
  for (const key of SUMS) tally[key] += other[key];
  add(tally.faults, other.faults);
  add(tally.probes, other.probes);
  tally.slowestRecovery = Math.max(tally.slowestRecovery, other.slowestRecovery);
}

/** Faults that were never injected, and rare paths never reached. */
export function missedBy(faults: Readonly<Record<string, number>>, probes: Readonly<Record<string, number>>): string[] {
  const missedFaults = HOST_FAULTS.filter((fault) => (faults[fault] ?? 0) === 0);
  const missedProbes = HOST_PROBES.filter((probe) => (probes[probe] ?? 0) === 0);
  return [...missedFaults, ...missedProbes];
}

/** The faults and rare paths of worlds of servers that a campaign has never met. */
export function missedByServers({ faults, probes }: HostTally): string[] {
  return [...SERVER_FAULTS.filter((fault) => !faults[fault]), ...SERVER_PROBES.filter((probe) => !probes[probe])];
}

export function missedByReplicas({ probes }: HostTally): string[] {
  return REPLICA_PROBES.filter((probe) => !probes[probe]);
}

function add(to: Record<string, number>, from: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(from)) to[name] = (to[name] ?? 0) + count;
}
