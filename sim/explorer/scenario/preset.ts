/** The preset for clusters that people steer: times that an eye can follow, and two spare nodes. */

import { expectWhole } from "../../../host/base/checks.js";
import type { Capacity } from "../../../host/core/plan.js";
import { WEIGHTS } from "../../core-world/faults/faults.js";
import type { Settings } from "../../core-world/settings.js";

/** Times in ms of the world. A message takes from LATENCY to LATENCY + SPREAD, a write WRITE_TIME. */
export const LATENCY = 160;
export const SPREAD = 80;
export const WRITE_TIME = 60;

const CAPACITY: Capacity = {
  nodes: 5,
  windowEntries: 64,
  windowBytes: 8192,
  maxMessage: 1024,
  inflightMessages: 8,
  inflightBytes: 4096,
  uncommittedBytes: 4096,
  addressBytes: 0,
  electionTimeout: 1600,
  electionJitter: 1600,
  heartbeat: 500,
  keepEntries: 0,
  leaseDrift: 0,
  quiesceRounds: 0,
};

/** Nodes that belong to no cluster at first, and can be added. */
export const SPARES = 2;
/** The most nodes that a preset begins with. */
export const MAX_PRESET_NODES = 7;
/** The nominal number of steps in a steered run's settings. Its trace has the steps that were really taken. */
const STEPS = 1_000_000;

export interface Preset {
  /** The number of nodes, from 1 to MAX_PRESET_NODES. */
  readonly nodes: number;
  readonly seed: number;
}

/** @throws {RangeError} for a number of nodes that is out of range */
export function settingsOf({ nodes, seed }: Preset): Settings {
  expectWhole("nodes", nodes, 1, MAX_PRESET_NODES);
  return {
    seed,
    nodes,
    steps: STEPS,
    // These let writes take time, and let a disk be lost, for which there are spare nodes.
    faults: ["durability", "disk"],
    weights: WEIGHTS,
    capacity: { ...CAPACITY, nodes: Math.max(CAPACITY.nodes, nodes + SPARES) },
    membership: "voters",
    askInvariants: true,
    liveness: false,
    sessions: false,
  };
}
