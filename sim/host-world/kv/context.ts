/** The key-value application, as its clients see it. */

import type { KvResult } from "../../../host/kv/machine.js";
import type { RaftNode } from "../../../host/node/raft-node.js";
import type { History } from "../../checkers/history.js";
import type { NodeContext, SimulatedHost } from "../nodes/context.js";
import type { CheckedKvMachine, KvAppliedLog } from "./checked-kv-machine.js";
import type { KvSettings } from "./settings.js";

/** The key-value application's parts of a process. */
export interface KvProcess {
  readonly node: RaftNode<KvResult>;
  readonly machine: CheckedKvMachine;
  /** The highest index of this process's state that a client has seen. */
  seen: number;
}

/** The application's records of one generation of the cluster. */
export interface KvGeneration {
  readonly log: KvAppliedLog;
  /** The clients' requests, and the responses. */
  readonly history: History;
}

export interface KvContext {
  readonly world: NodeContext;
  readonly settings: KvSettings;
  readonly keys: readonly string[];
  /** The records of the cluster generation that clients know. */
  readonly current: KvGeneration;
  /** The application's parts of a host's process; undefined while the host is down. */
  processAt(host: Pick<SimulatedHost, "up"> | undefined): KvProcess | undefined;
}
