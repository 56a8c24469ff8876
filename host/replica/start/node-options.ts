/** The options of a replica's node that follow from its parts. replica.ts adds the callbacks. */

import type { Machine, StateStore } from "../../machine/machine.js";
import { bootstrapMembers } from "../../member/lifecycle.js";
import type { ComparisonPolicy } from "../../node/options.js";
import type { RaftNodeOptions } from "../../node/raft-node.js";
import type { NodeId } from "../../traits/transport.js";
import { appliedFromLog } from "../cluster/store-position.js";
import { addressBytesFor, clusterOf, type ReplicaParts, type ReplicaSettings } from "../parts.js";

/** The largest state in memory that is compared periodically by default. A larger one is compared less often. */
const MAX_PERIODIC_BYTES = 1 << 20;
/**
 * The size of state that is compared every `REFERENCE_INTERVAL_MS`. Commands wait while a state in memory is hashed, so
 * the interval grows with the square of the size: the longer one wait is, the smaller is the share of commands that
 * meet one.
 */
const REFERENCE_BYTES = 10_000_000;
const REFERENCE_INTERVAL_MS = 30_000;

/** The options of a replica's node. `initial` has the members that the directory names as the initial ones. */
export function nodeOptionsOf(
  machine: Machine,
  parts: ReplicaParts,
  initial: readonly NodeId[] | undefined,
  storedIndex: number,
): Omit<RaftNodeOptions<void>, "machine" | "timers" | "transport"> {
  const { capacity, cluster, core, id, join, members, observer, runtime, snapshot, standalone, storage } = parts;
  const optional = Object.entries({ core, observer, snapshot }).filter(([, value]) => value !== undefined);
  return {
    ...Object.fromEntries(optional),
    cluster: cluster ?? clusterOf(machine),
    id,
    capacity: { addressBytes: addressBytesFor(capacity), ...capacity },
    members: join === undefined ? bootstrapMembers(members, initial) : [],
    joins: join !== undefined,
    // ListCheck refuses an edited list.
    strictMembers: false,
    standalone: standalone === true,
    storage,
    appliedIndex: appliedFromLog(parts.record, storedIndex),
    runtime,
  };
}

/** When the members compare their states. */
export function comparisonPace(
  store: StateStore,
  compare: ReplicaSettings["compare"],
): Pick<ComparisonPolicy, "followsSnapshots" | "maxInterval"> {
  if (compare !== undefined) return { followsSnapshots: () => compare === "snapshot" };
  // The newest snapshot may be much smaller than the state.
  const sizeOf = (bytes: number) => Math.max(bytes, store.hashedBytes ?? 0);
  return {
    followsSnapshots: (bytes) => store.durability === undefined && sizeOf(bytes) > MAX_PERIODIC_BYTES,
    maxInterval: (bytes) => REFERENCE_INTERVAL_MS * (sizeOf(bytes) / REFERENCE_BYTES) ** 2,
  };
}
