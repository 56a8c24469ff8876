/** The settings of a world of servers. */

import type { Capacity } from "../../../host/core/plan.js";
import type { MemberSpec } from "../../../host/server/lifecycle/cluster-spec.js";
import type { WorldSettings } from "../kernel/world.js";

/** How the servers are started: as `metalraft serve` with an operator, or as the pods of a StatefulSet. */
export const DEPLOYMENTS = ["serve", "pods"] as const;

export interface ServerScenario {
  readonly deployment: (typeof DEPLOYMENTS)[number];
  /** The size of a second cluster with the same name; 0 for none. */
  readonly neighbours: number;
  /** Whether the main cluster has users. Then an intruder tries every member. */
  readonly users: boolean;
  /** Whether a member gives up its state before it loads a leader's snapshot, as it does with a large store. */
  readonly large: boolean;
  /** Longest wait for the next tick, in microseconds. A busy event loop lets requests in between two parts of a job. */
  readonly tickTime: number;
  /** The number of clients that watch keys. */
  readonly watchers: number;
  readonly lessees: number;
  readonly lockers: number;
}

export interface ServerWorldSettings extends WorldSettings {
  readonly servers: ServerScenario;
  /** The number of initial members of the main cluster. */
  readonly nodes: number;
  /** The number of clients that read and write keys. */
  readonly clients: number;
  readonly keys: number;
  /** Average pause of a client between two requests, in ms. */
  readonly thinking: number;
  readonly snapshotEntries: number;
  readonly capacity: Capacity;
}

/** The servers' time limit for a request, in ms. */
export const REQUEST_TIMEOUT_MS = 2000;
/** The memory that each server may use for its clients, in bytes. */
export const CLIENT_BYTES = 8 << 20;
/** The most that a machine's clock runs fast or slow, as a fraction. */
export const MAX_DRIFT = 0.025;
export const RAFT_PORT = 8201;
export const HTTP_PORT = 8101;
/** The name that both clusters of a world have. */
export const CLUSTER_NAME = 0x4d52n;
/** Where a machine's volume is mounted. */
export const VOLUME_PATH = "/data";

export function memberSpecOf(id: number, witness: boolean): MemberSpec & { readonly http: string } {
  return { id, raft: `node-${id}:${RAFT_PORT}`, http: `node-${id}:${HTTP_PORT}`, witness, priority: 0 };
}

/** Whether a node runs with `--no-status-without-quorum`. Clusters have nodes of both kinds. */
export function isStrict(id: number): boolean {
  return id % 2 === 1;
}
