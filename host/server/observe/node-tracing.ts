/** The interface by which the server traces its writes. host/server/tracing/ implements it. */

import type { KvResult } from "../../kv/machine.js";
import type { RaftNode, RaftNodeOptions } from "../../node/raft-node.js";
import type { Tracer } from "../../port/net/tracer.js";
import type { NodeId } from "../../traits/transport.js";

/** Returns the last measured network round trip to a member, in ms; undefined if there is none. */
export type RoundTrip = (member: NodeId) => number | undefined;

/** The parts of a node that a request can change, other than its store. */
export type Change = "members" | "leader" | "snapshot";

/** Traces requests, and writes through the log. */
export interface NodeTracing {
  readonly tracer: Tracer;
  /** The trace id of the request in whose context the caller runs. */
  readonly traceId: string | undefined;
  /** The trace id of the request that is making such a change on this node at the moment. */
  traceOf(change: Change): string | undefined;
  /** Creates a Raft node whose writes are traced. */
  node(options: RaftNodeOptions<KvResult>, roundTrip: RoundTrip): RaftNode<KvResult>;
  /** Records how many ms a sync of the log took. */
  synced(duration: number): void;
  /** Sends the remaining spans, if that is possible at once. */
  close(): Promise<void>;
}
