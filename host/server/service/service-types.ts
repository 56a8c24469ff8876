/** The options and results of the store's service that are no part of the state machine. */

import type { Header } from "../../kv/types.js";
import type { CallOptions } from "../auth/access-control.js";

/**
 * The freshness of a read. "linearizable": it sees every write that was acknowledged before the read began. "lease":
 * the same, but relies on clocks if the cluster's plan allows that. "serializable": the state of this node, without
 * contact to any other.
 */
export type ReadFreshness = "linearizable" | "lease" | "serializable";

export interface RangeOptions extends CallOptions {
  /** How fresh the read must be; "linearizable" by default. */
  readonly freshness?: ReadFreshness | undefined;
}

export interface LeaseGrantRequest {
  /** The time to live in seconds, at least 1. */
  readonly ttl: number;
  /** The lease's id. If it is 0n or omitted, the service chooses one. */
  readonly id?: bigint | undefined;
}

export interface StoreStatus {
  readonly header: Header;
  /** How many bytes of memory the store takes, and how many of them are in use. */
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  /** With this many bytes in use, nothing more is added. */
  readonly quotaBytes: number;
  readonly keys: number;
  readonly compactRevision: number;
  /** The leader's id; 0 if none is known. */
  readonly leader: number;
  /** The last applied and the last committed log entry. */
  readonly appliedIndex: number;
  readonly committedIndex: number;
  readonly isLearner: boolean;
  readonly diskHangs?: boolean | undefined;
}
