/** The settings of a world of replicas that run the ledger, and those that a campaign draws for a seed. */

import type { Capacity } from "../../../host/core/plan.js";
import { Random } from "../../base/random.js";
import type { HostFault } from "../kernel/faults.js";
import type { WorldSettings } from "../kernel/world.js";

export interface ReplicaScenario {
  /** Whether the ledger has a store of its own. */
  readonly isDurable: boolean;
  /** Whether it has a timer, and a client over HTTP. */
  readonly isApplication?: boolean;
  /** The memory for that client's keys. */
  readonly keyBytes?: number;
  /** See careless-caller.ts. */
  readonly hasCarelessCaller?: boolean;
  /** Whether its deployments are bundles: from the founding on, or from the first deployment. */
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

/** Each of these faults is in about half of the runs. */
const FAULTS: readonly HostFault[] = [
  ...(["lost", "torn-sector", "reorder", "names", "fsync-fail", "eio", "enospc", "short", "slow"] as const),
  ...(["power", "blackout", "kill", "pause", "drop", "duplicate", "delay", "partition"] as const),
  ...(["snapshot", "transfer", "membership", "log-loss", "move", "clock"] as const),
];
/** These may prevent the snapshot of a clean stop. */
export const SNAPSHOT_FAULTS = ["eio", "emfile", "enospc", "fsync-fail", "slow", "pause"] as const;
/** The world draws from the seed itself; this makes another sequence of numbers. */
const SALT = 0x1ed6e745;

export function drawReplicaSwarm(seed: number): Omit<LedgerSettings, "capacity"> & { readonly steps: number } {
  const random = new Random(new Random(seed).next() ^ SALT);
  const pick = <Value>(values: readonly Value[]) => values[random.below(values.length)] as Value;
  const faults = new Map(FAULTS.filter(() => random.oneIn(2)).map((fault) => [fault, pick([0.3, 1, 1, 3])]));
  if (!random.oneIn(3)) faults.set("disaster", pick([10, 30]));
  if (random.oneIn(2)) faults.set("deploy", pick([3, 10]));
  // Only then is a clean stop held to its promise.
  if (faults.has("deploy") && random.oneIn(2)) for (const fault of SNAPSHOT_FAULTS) faults.delete(fault);
  const settings = {
    seed,
    faults,
    steps: 4000 + random.below(12_000),
    nodes: pick([1, 2, 3, 3, 3, 3, 5]),
    clients: pick([1, 2, 4]),
    thinking: pick([30, 100, 300]),
    chaos: pick([300, 600, 1500]),
    snapshotEntries: pick([0, 0, 20, 100]),
    replicas: { isDurable: random.oneIn(2), isApplication: random.oneIn(2), keyBytes: pick([2000, 1 << 20, 1 << 20]) },
  };
  // These draws come last, so that they change no other setting of a seed.
  if (random.oneIn(6)) faults.set("mix-up", 3);
  const hasCarelessCaller = random.oneIn(4);
  if (random.oneIn(4)) faults.set("skip", 3);
  if (random.oneIn(4)) faults.set("split", 10);
  const bundles = pick([undefined, undefined, undefined, undefined, "founded", "adopted"] as const);
  if (bundles !== undefined) faults.set("deploy", pick([10, 30]));
  if (settings.replicas.isDurable && random.oneIn(3)) faults.set("stall", 3);
  if (bundles !== undefined && random.oneIn(2)) faults.set("bad-release", 30);
  return { ...settings, replicas: { ...settings.replicas, hasCarelessCaller, ...(bundles && { bundles }) } };
}
