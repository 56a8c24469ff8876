/** The settings that a campaign draws for a world of servers: its deployment, its clients, and its mix of faults. */

import type { Capacity } from "../../../host/core/plan.js";
import { MAX_ADDRESS_BYTES } from "../../../host/port/cluster/member-address.js";
import { Random } from "../../base/random.js";
import type { HostFault } from "../kernel/faults.js";
import { DEPLOYMENTS, MAX_DRIFT, type ServerWorldSettings } from "./settings.js";

/** The faults that a run may have, each in about half of the runs. Bit rot is left to the worlds of nodes. */
const FAULTS: readonly HostFault[] = [
  ...(["lost", "torn-sector", "reorder", "names", "fsync-fail", "eio", "enospc", "short", "slow"] as const),
  ...(["power", "blackout", "kill", "pause", "drop", "duplicate", "delay", "partition", "unheard"] as const),
  ...(["snapshot", "transfer", "clock"] as const),
];
const FACTORS = [0.3, 1, 1, 3];
/** Mixed into the seed, so that the settings get other random numbers than the world itself. */
const SALT = 0x51e7a3c5;

export const SERVER_WORLD_CAPACITY: Capacity = {
  nodes: 16,
  windowEntries: 256,
  windowBytes: 65536,
  maxMessage: 16384,
  inflightMessages: 8,
  inflightBytes: 32768,
  uncommittedBytes: 32768,
  addressBytes: MAX_ADDRESS_BYTES,
  electionTimeout: 450,
  electionJitter: 450,
  heartbeat: 150,
  keepEntries: 10,
  leaseDrift: 0,
  quiesceRounds: 0,
};

export function drawServerSwarm(seed: number): ServerWorldSettings & { readonly steps: number } {
  const random = new Random(new Random(seed).next() ^ SALT);
  const pick = <Value>(values: readonly Value[]) => values[random.below(values.length)] as Value;
  const faults = new Map(FAULTS.filter(() => random.oneIn(2)).map((fault) => [fault, pick(FACTORS)]));
  const neighbours = pick([0, 1, 1, 3]);
  if (neighbours > 0) faults.set("misroute", pick([1, 3]));
  if (!random.oneIn(3)) faults.set("membership", pick([3, 10]));
  if (random.oneIn(5)) faults.set("disaster", pick([3, 10]));
  const lessees = pick([0, 4, 10]);
  const settings: ServerWorldSettings & { readonly steps: number } = {
    seed,
    faults,
    steps: 10_000 + random.below(20_000),
    nodes: pick([1, 2, 3, 3, 3, 3, 5]),
    clients: pick([1, 2, 4]),
    keys: pick([1, 3, 6]),
    thinking: pick([100, 300, 1000]),
    chaos: pick([500, 1500, 3000]),
    snapshotEntries: pick([0, 20, 20, 100]),
    capacity: {
      ...SERVER_WORLD_CAPACITY,
      keepEntries: pick([0, 10, 100]),
      leaseDrift: pick([0, 2 * MAX_DRIFT * 1000 + 10]),
      quiesceRounds: pick([0, 0, 0, 3]),
    },
    servers: {
      deployment: pick(DEPLOYMENTS),
      neighbours,
      users: random.oneIn(2),
      tickTime: pick([60, 3000, 10_000]),
      large: random.oneIn(4),
      // The end of a lease shows in a watch.
      watchers: pick(lessees > 0 ? [1, 4] : [0, 4, 8]),
      lessees,
      lockers: pick([0, 0, 3]),
    },
  };
  // These draws come last, so that they change no other setting of a seed.
  if (random.oneIn(6)) faults.set("log-loss", pick([1, 3]));
  if (random.oneIn(2)) faults.set("empty-volume", pick([3, 10]));
  if (random.oneIn(4)) faults.set("move", pick([1, 3]));
  // Pods have many kinds of changes, which take the whole run.
  if (settings.servers.deployment === "pods" && faults.has("membership")) return settings;
  if (random.oneIn(6)) faults.set("mix-up", 3);
  if (random.oneIn(6)) faults.set("edited-list", 1);
  // Without snapshots, a recovery depends on the first entries of the log.
  if (settings.snapshotEntries === 0 && !faults.has("membership") && random.oneIn(2)) faults.set("disaster", 30);
  if (settings.nodes >= 3 && !random.oneIn(2)) faults.set("lag", pick([1, 3]));
  return settings;
}
