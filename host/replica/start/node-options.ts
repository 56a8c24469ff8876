/** The options of a replica's node that follow from its parts. replica.ts adds the callbacks. */

import type { Machine, StateStore } from "../../machine/machine.js";
import { bootstrapMembers } from "../../member/lifecycle.js";
import type { RaftNodeOptions } from "../../node/raft-node.js";
import type { NodeId } from "../../traits/transport.js";
import { appliedFromLog } from "../cluster/store-position.js";
import { addressBytesFor, clusterOf, type ReplicaParts, type ReplicaSettings } from "../parts.js";

/** A larger state in memory is by default compared only after a snapshot. */
const MAX_PERIODIC_BYTES = 1 << 20;

/** @param initial the members that the directory names as the initial ones */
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
    standalone: standalone === true,
    storage,
    appliedIndex: appliedFromLog(parts.record, storedIndex),
    runtime,
  };
}

/** See `ComparisonPolicy.followsSnapshots`. */
export function followsSnapshots(store: StateStore, bytes: number, compare: ReplicaSettings["compare"]): boolean {
  const { durability, hashedBytes = 0 } = store;
  if (compare !== undefined) return compare === "snapshot";
  return durability === undefined && Math.max(bytes, hashedBytes) > MAX_PERIODIC_BYTES;
}
