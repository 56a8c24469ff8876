/** The settings of a run of the host world. */

import type { CoreInstance } from "../../host/core/instance.js";
import type { Capacity } from "../../host/core/plan.js";
import { SESSION_LIMITS, type SessionLimits } from "../../host/session/limits.js";
import type { FileSystem } from "../../host/storage/wal/file-system.js";
import { type HostFaultMix, parseHostFaults } from "./kernel/faults.js";
import type { HostMachine } from "./kv/checked-kv-machine.js";

/** Replaces parts of the hosts with worse ones, to show that the checkers notice. */
export interface Sabotage {
  readonly fileSystem?: (fileSystem: FileSystem) => FileSystem;
  readonly instance?: (instance: CoreInstance) => void;
  readonly machine?: (machine: HostMachine) => HostMachine;
  /** Nodes whose disk lost durable data are started again as if nothing had happened. */
  readonly trustsLiars?: boolean;
  /** The recovered cluster keeps the name of the lost one. */
  readonly keepsName?: boolean;
}

export interface HostSettings {
  readonly seed: number;
  /** Voters at the beginning, 1 to MAX_HOSTS. */
  readonly nodes: number;
  /** Events until faults stop. */
  readonly steps: number;
  readonly faults: HostFaultMix;
  readonly clients: number;
  readonly keys: number;
  /** Whether there is a client with watches and leases: see store-client.ts. */
  readonly watches: boolean;
  /** Average pause of a client between two requests, in ms. */
  readonly thinking: number;
  /** Average time between two faults of chaos, in ms. */
  readonly chaos: number;
  readonly segmentBytes: number;
  /** Applied entries after which a snapshot is taken; 0: only on request. */
  readonly snapshotEntries: number;
  readonly capacity: Capacity;
  readonly sessions: SessionLimits;
  readonly sabotage: Sabotage;
}

export const MAX_HOSTS = 7;

const PERMILLE = 1000;

/** Most members, including those that replace others. */
const MAX_MEMBERS = 16;

export const HOST_CAPACITY: Capacity = {
  nodes: MAX_MEMBERS,
  windowEntries: 128,
  windowBytes: 32768,
  maxMessage: 4096,
  inflightMessages: 8,
  inflightBytes: 8192,
  uncommittedBytes: 16384,
  addressBytes: 16,
  electionTimeout: 150,
  electionJitter: 150,
  heartbeat: 30,
  keepEntries: 10,
  leaseDrift: 0,
  quiesceRounds: 0,
};

const DEFAULTS: HostSettings = {
  seed: 1,
  nodes: 3,
  steps: 30_000,
  faults: parseHostFaults("all"),
  clients: 4,
  keys: 6,
  watches: false,
  thinking: 40,
  chaos: 300,
  segmentBytes: 4096,
  snapshotEntries: 60,
  capacity: HOST_CAPACITY,
  sessions: SESSION_LIMITS,
  sabotage: {},
};

/** How much faster or slower than time a clock runs at most: two of them drift apart by no more than leases rely on. */
export function mostDrift({ capacity }: Pick<HostSettings, "capacity">): number {
  return capacity.leaseDrift / 2 / PERMILLE;
}

/** The settings that differ from the defaults. */
export function hostSettings(given: Partial<HostSettings> = {}): HostSettings {
  return { ...DEFAULTS, ...given };
}
