/** The backend of the store's service: a node of a cluster, or a machine in memory. */

import type { Corruption } from "../../node/raft-node.js";

export interface StoreBackend {
  /** The members whose states differ from the others'; undefined if none does. */
  readonly corruption?: Corruption | undefined;
  /** Whether this node's state differs from a majority's. */
  readonly isCorrupt?: boolean;
  /** This node's id. */
  readonly member: number;
  /** The current term. */
  readonly term: number;
  progress(): BackendProgress;
  /**
   * Lets the leader propose a request. Resolves once it is committed; this node may apply it a moment later. Rejects
   * only with a {@link StoreError}.
   */
  propose(request: Uint8Array, limits: CallLimits): Promise<void>;
  /** Appends a request to this node's own log, and resolves once it is applied. Rejects if this node does not lead. */
  take(request: Uint8Array): Promise<unknown>;
  /** The log time for an entry that this node appends now. A node has one such clock. */
  stamp(): number;
  /**
   * The seconds that a lease has left on the leader's clock; undefined if it has no timer there.
   * @param own returns the seconds left on this node's own clock
   */
  leaseLeft(id: bigint, own: () => number | undefined, limits: CallLimits): Promise<number | undefined>;
  /** Resolves when this node has applied everything that was written before. Rejects like {@link propose}. */
  read(kind: "linearizable" | "lease", limits: CallLimits): Promise<void>;
  /**
   * Why a client has to ask another node: this one was removed, or is a witness and the request needs the state.
   * Undefined if this node can serve it, now or in a moment.
   */
  checkMember(needsState: boolean): string | undefined;
  /** Why requests of a cluster version (kv/request.ts) cannot be carried out in this cluster, or not yet, and what helps; undefined if they
   * can. */
  checkVersion(version: number): string | undefined;
  /** Whether the cluster is likely to reach the version in a moment: it has just begun to work. */
  isVersionPending(version: number): boolean;
}

export interface BackendProgress {
  /** The leader's id; 0 if none is known. */
  readonly leader: number;
  readonly applied: number;
  readonly committed: number;
  readonly isLearner: boolean;
  readonly diskHangs?: boolean | undefined;
}

export interface CallLimits {
  /** The call's deadline, by the runtime's clock. */
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
  /** Asked between attempts to reach a leader: whether to refuse the call now, before its deadline. */
  readonly givesUp?: (() => boolean) | undefined;
}
