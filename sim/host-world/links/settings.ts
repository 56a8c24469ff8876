/** The settings of a world of transfers, and those that a campaign draws for a seed. */

import { type Capacity, SERVER_CAPACITY } from "../../../host/core/plan.js";
import { Random } from "../../base/random.js";
import type { LineSettings } from "../kernel/line.js";
import type { WorldSettings } from "../kernel/world.js";

export interface TransferScenario {
  /** Whether the machine has a store of its own. A new member then gets a copy, and otherwise a snapshot. */
  readonly isDurable: boolean;
  readonly commandBytes: number;
  readonly stateBytes: number;
}

export interface TransferSettings extends WorldSettings {
  readonly line: LineSettings;
  readonly transfers: TransferScenario;
  readonly nodes: number;
  readonly capacity: Capacity;
}

/**
 * The settings for a link, with the product's default times and sizes, and the largest command that the manual allows.
 */
export function transferSettings(seed: number, mbit: number, roundTrip: number, isDurable: boolean) {
  const bytesPerMs = 125 * mbit;
  const { electionTimeout, heartbeat } = SERVER_CAPACITY;
  const commandBytes = Math.min(900_000, bytesPerMs * (electionTimeout - 2 * heartbeat - roundTrip));
  return {
    seed,
    faults: new Map(),
    chaos: electionTimeout,
    steps: 1,
    nodes: 3,
    capacity: { ...SERVER_CAPACITY, keepEntries: 0 },
    line: { bytesPerMs, roundTrip, queueBytes: 16 << 20 },
    transfers: { isDurable, commandBytes, stateBytes: Math.min(10_000_000, 12_000 * bytesPerMs) },
  } satisfies TransferSettings & { steps: number };
}

export function drawTransferSwarm(seed: number): TransferSettings {
  const random = new Random(new Random(seed).next());
  return transferSettings(seed, random.pick([1, 2, 5, 10, 50]), random.pick([10, 80, 150, 300, 500]), random.oneIn(2));
}

/** Draws slow links for a world with random faults. */
export function drawLine(seed: number, electionTimeout: number): LineSettings {
  const random = new Random(new Random(seed).next());
  const roundTrip = Math.round(electionTimeout * random.pick([0.05, 0.15, 0.3]));
  return { bytesPerMs: random.pick([250, 1250]), roundTrip, queueBytes: random.pick([16 << 10, 1 << 20]) };
}
