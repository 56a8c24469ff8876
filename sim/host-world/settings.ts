/** The settings of a run of the host world. */

import type { Capacity } from "../../host/core/plan.js";
import { SESSION_LIMITS } from "../../host/session/limits.js";
import { parseHostFaults } from "./kernel/faults.js";
import type { KvSettings } from "./kv/settings.js";
import type { ReplicaScenario } from "./ledger/settings.js";
import type { TransferScenario } from "./links/settings.js";
import type { ApplicationFactory } from "./nodes/context.js";
import type { NodeSabotage, NodeSettings } from "./nodes/settings.js";
import type { ServerScenario } from "./servers/settings.js";

/** Replaces parts of the hosts with worse ones, to show that the checkers notice. */
export type Sabotage = NodeSabotage & KvSettings["sabotage"];

export interface HostSettings extends NodeSettings, KvSettings {
  /** The number of events until faults stop. */
  readonly steps: number;
  readonly sabotage: Sabotage;
  /** Whether only a majority is healed at first when faults stop. See kernel/bare-majority.ts. */
  readonly hasBareMajority?: boolean | undefined;
  /** Makes the run a world of whole servers. By default, it is a world of nodes. */
  readonly servers?: ServerScenario | undefined;
  /** Makes the run a world of replicas. */
  readonly replicas?: ReplicaScenario | undefined;
  /** With `line`, makes the run a world of replicas that measures large transfers. */
  readonly transfers?: TransferScenario | undefined;
  /** Makes the run a world of group hosts, with this many groups. */
  readonly groups?: number | undefined;
  /** The application on the nodes; the key-value store by default. */
  readonly application?: ApplicationFactory | undefined;
}

/** The settings that are code. A trace does not contain them, so a replay needs them again. */
export type HostCode = Partial<Pick<HostSettings, "sabotage" | "application">>;

export const MAX_HOSTS = 7;

/** The most members of a run, including those that replace others. */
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
  thinking: 40,
  chaos: 300,
  segmentBytes: 4096,
  snapshotEntries: 60,
  capacity: HOST_CAPACITY,
  sessions: SESSION_LIMITS,
  sabotage: {},
};

/** Complete settings: the given ones, and defaults for the rest. */
export function hostSettings(given: Partial<HostSettings> = {}): HostSettings {
  return { ...DEFAULTS, ...given };
}
