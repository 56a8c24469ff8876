/** The settings of a world of nodes, whatever application runs on them. */

import type { CoreInstance } from "../../../host/core/instance.js";
import type { Capacity } from "../../../host/core/plan.js";
import type { FileSystem } from "../../../host/storage/fs/file-system.js";
import type { Slowness } from "../kernel/slowness.js";
import type { WorldSettings } from "../kernel/world.js";

const PERMILLE = 1000;

/** Replaces parts of the nodes with worse ones, to show that the checkers notice. */
export interface NodeSabotage {
  readonly fileSystem?: (fileSystem: FileSystem) => FileSystem;
  readonly instance?: (instance: CoreInstance) => void;
  /** Whether nodes whose disk lost durable data are started again as if nothing had happened. */
  readonly trustsLiars?: boolean;
}

export interface NodeSettings extends WorldSettings {
  /** The number of voters at the beginning, 1 to MAX_HOSTS. */
  readonly nodes: number;
  readonly segmentBytes: number;
  /** Applied entries after which a snapshot is taken; 0: only on request. */
  readonly snapshotEntries: number;
  readonly capacity: Capacity;
  readonly sabotage: NodeSabotage;
  /** Makes the whole cluster slow before it recovers. See kernel/slowness.ts. */
  readonly slowness?: Slowness | undefined;
}

/** The most that a clock runs fast or slow, as a fraction, so that two drift apart by no more than leases allow. */
export function maxDrift({ capacity }: Pick<NodeSettings, "capacity">): number {
  return capacity.leaseDrift / 2 / PERMILLE;
}
