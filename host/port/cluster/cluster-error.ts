/**
 * The error of a request that the cluster carries out, on this node or on the leader. It belongs to no protocol: `http-errors.ts` and
 * the server's `api/etcd/errors.ts` map it for clients, and `error-codec.ts` carries it between nodes.
 */

/** The error codes that mean that nothing happened, and that another attempt or another node may succeed. */
const UNAVAILABLE = [
  "no leader",
  "not leader",
  "unreachable leader",
  "not ready",
  "transferring",
  "busy",
  "shutting down",
  "no state",
] as const;
/** The error codes that mean that the cluster's present state does not allow the request. */
const CONFLICTS = [
  "change pending",
  "not caught up",
  "transfer failed",
  "no quorum",
  "snapshot failed",
  "member exists",
] as const;
const OTHERS = [
  "bad request",
  "not logged in",
  "no permission",
  "not found",
  "unknown node",
  "no voter",
  "bad change",
  "too large",
  "too slow",
  "full",
  "wrong cluster",
  "outcome unknown",
  "internal error",
] as const;

/** All codes of a {@link ClusterError}. Nodes exchange them, so they never change. */
export const CLUSTER_ERROR_CODES = [...UNAVAILABLE, ...CONFLICTS, ...OTHERS] as const;
export type ClusterErrorCode = (typeof CLUSTER_ERROR_CODES)[number];

export class ClusterError extends Error {
  override readonly name = "ClusterError";

  constructor(
    readonly code: ClusterErrorCode,
    message: string,
    /** Whether the request changed nothing and never will. */
    readonly definite = true,
    /** The limit that was exceeded, in bytes. */
    readonly limit?: number,
  ) {
    super(message);
  }

  get isConflict(): boolean {
    return CONFLICTS.some((code) => code === this.code);
  }
}

/** The error for a command that does not fit into a log entry. */
export function commandTooLarge(command: string, limit: number): ClusterError {
  return new ClusterError("too large", `${command} is longer than the limit of ${limit} bytes`, true, limit);
}

const DOUBT = ". It may or may not have taken effect: ";

/**
 * The error for a request that may have taken effect, or still may.
 * @param reason may be the message of such an error, of this node or another one
 */
export function outcomeUnknown(reason: string, hint: string): ClusterError {
  const [cause] = reason.split(DOUBT);
  return new ClusterError("outcome unknown", `${cause}${DOUBT}${hint}`, false);
}

/** The hint for a write with an unknown outcome. */
export const WRITE_HINT = "read the key before trying again";
/** The hint for a write with an unknown outcome that has an idempotency key. */
export const KEYED_HINT = "send it again with the same Idempotency-Key";
