/** The settings of a world of replicas that run the ledger, and those that a campaign draws for a seed. */

import type { Capacity } from "../../../host/core/plan.js";
import { Random } from "../../base/random.js";
import { type HostFault, parseHostFaults } from "../kernel/faults.js";
import type { WorldSettings } from "../kernel/world.js";

export interface ReplicaScenario {
  /** Whether the ledger has a store of its own. */
  readonly isDurable: boolean;
  readonly isSqlite?: boolean;
  /** Whether the first member brings a SQLite database. */
  readonly isImported?: boolean;
  /** Whether each task is repeated with a disturbance at one of its steps (aims.ts). */
  readonly isAimed?: boolean;
  /** Whether the ledger has a timer, an outbox, live queries, calls with keys, and a client over HTTP. */
  readonly isApplication?: boolean;
  /** The memory for idempotency keys. */
  readonly keyBytes?: number;
  /** Whether a caller sends inputs that end up in errors. See clients/careless-caller.ts. */
  readonly hasCarelessCaller?: boolean;
  /** Whether clients also take backups, read live queries slowly, get HTTP errors, and fall silent at the end. */
  readonly hasVariedClients?: boolean;
  /** Whether the first members run a release of metalraft without the newest cluster version, until an upgrade. */
  readonly startsEarlier?: boolean;
  /** Set if the deployments are bundles: from the cluster's founding on, or from the first deployment. */
  readonly bundles?: "founded" | "adopted" | undefined;
}

export interface LedgerSettings extends WorldSettings {
  readonly replicas: ReplicaScenario;
  readonly nodes: number;
  readonly clients: number;
  /** Average ms between two calls of a client. */
  readonly thinking: number;
  readonly snapshotEntries: number;
  readonly capacity: Capacity;
}

/** The faults that may take a write from a file which is never synced. */
const WRITE_FAULTS = [
  ...(["lost", "torn-sector", "reorder", "names", "fsync-fail", "eio", "enospc", "emfile"] as const),
];
/** The faults that may prevent the snapshot of a clean stop. */
export const SNAPSHOT_FAULTS = ["eio", "emfile", "enospc", "fsync-fail", "slow", "pause"] as const;
/** The faults that a run may have. Each is in about half of the runs that are not aimed. */
const FAULTS: readonly HostFault[] = [
  ...(["lost", "torn-sector", "reorder", "names", "fsync-fail", "eio", "enospc", "short", "slow"] as const),
  ...(["power", "blackout", "kill", "pause", "drop", "duplicate", "delay", "partition"] as const),
  ...(["snapshot", "transfer", "membership", "log-loss", "move"] as const),
];
/** For each of the operator's tasks: one in this many runs that are not aimed has it. */
const TASKS = {
  deploy: 2,
  "bad-release": 2,
  migration: 3,
  split: 3,
  skip: 4,
  disaster: 3,
  stall: 3,
  clock: 3,
  "mix-up": 6,
};
/** The settings of one seed in ten, which has no task: many calls meet frequent elections and late messages. */
const BUSY = {
  faults: parseHostFaults("delay:10,duplicate:10,drop:5,transfer:5,partition,pause"),
  thinking: 20,
  chaos: 200,
};
/** The tasks that the runs with aimed faults take in turn. */
const AIMED: readonly HostFault[] = [
  ...(["migration", "membership", "split", "bad-release", "migration", "deploy"] as const),
  ...(["migration", "membership", "split", "bad-release", "skip", "deploy", "disaster"] as const),
];
/** In one run in this many, snapshots are renewed while they are sent. */
const RENEWALS = 3;
/** Mixed into the seed, so that the settings get other random numbers than the world itself. */
const SALT = 0x1ed6e745;

/** Draws a run's settings. Even seeds aim faults at one task's steps. Odd ones have random faults, and many tasks. */
export function drawReplicaSwarm(seed: number): Omit<LedgerSettings, "capacity"> & { readonly steps: number } {
  const random = new Random(new Random(seed).next() ^ SALT);
  const task = seed % 2 === 0 ? AIMED[(seed / 2) % AIMED.length] : undefined;
  const faults = task === undefined ? drawFaults(random) : drawAimedFaults(random, task);
  const isDurable = !random.oneIn(3);
  const isSqlite = isDurable && random.oneIn(5);
  if (isSqlite) for (const fault of ["power", "blackout", "lost"] as const) faults.delete(fault);
  const wanted = task === "bad-release" || random.oneIn(2) ? random.pick(["founded", "adopted"] as const) : undefined;
  // Only a deployment adopts bundles.
  const bundles = wanted && (faults.has("deploy") ? wanted : "founded");
  if (bundles === undefined) faults.delete("bad-release");
  if (seed % RENEWALS === 0) faults.set("renewal", 1);
  return {
    seed,
    faults,
    steps: task === undefined ? 4000 + random.below(12_000) : 25_000,
    nodes: random.pick(task === undefined ? [1, 2, 3, 3, 3, 3, 5] : task === "membership" ? [3, 5] : [3]),
    clients: random.pick(task === undefined ? [1, 2, 4] : [1, 2]),
    thinking: random.pick(task === undefined ? [30, 100, 300] : [100, 300]),
    chaos: random.pick(task === undefined ? [300, 600, 1500] : [600]),
    ...(seed % 10 === 5 && { ...BUSY, nodes: 3 }),
    snapshotEntries: random.pick([0, 0, 20, 100]),
    replicas: {
      isDurable,
      isSqlite,
      isAimed: task !== undefined,
      isApplication: !random.oneIn(4),
      keyBytes: random.pick([2000, 1 << 20, 1 << 20]),
      hasCarelessCaller: random.oneIn(isDurable ? 6 : 2) || isSqlite,
      // Backups take snapshots, so the other runs have the long replays.
      hasVariedClients: random.oneIn(2),
      startsEarlier: random.oneIn(isSqlite || !isDurable ? 2 : 6),
      isImported: isSqlite && random.oneIn(3),
      ...(bundles && { bundles }),
    },
  };
}

function drawFaults(random: Random): Map<HostFault, number> {
  const faults = new Map(FAULTS.filter(() => random.oneIn(2)).map((fault) => [fault, random.pick([0.3, 1, 1, 3])]));
  for (const [task, oneIn] of Object.entries(TASKS))
    if (random.oneIn(oneIn)) faults.set(task as HostFault, random.pick([3, 10]));
  // Only then are a clean stop and a stored outcome held to their promises.
  if (random.oneIn(3)) for (const fault of [...SNAPSHOT_FAULTS, ...WRITE_FAULTS]) faults.delete(fault);
  return faults;
}

/** Draws the faults of a run that aims at one task. With "lost", an aimed kill may be a power failure. */
function drawAimedFaults(random: Random, task: HostFault): Map<HostFault, number> {
  const others = (["lost", "drop", "duplicate", "transfer"] as const).filter(() => random.oneIn(4));
  const faults = new Map<HostFault, number>(others.map((fault) => [fault, 1]));
  // The steps of a second task are disturbed too.
  if (random.oneIn(3)) faults.set(task === "membership" ? "migration" : "membership", 10);
  return faults.set(task, 10);
}

/** Whether a run has any of {@link WRITE_FAULTS}. */
export function mayLoseWrites({ faults }: WorldSettings): boolean {
  return WRITE_FAULTS.some((fault) => faults.has(fault));
}
