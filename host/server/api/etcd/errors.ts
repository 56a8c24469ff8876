/** The errors of the store and of the cluster as gRPC statuses. Codes and texts are etcd's, because its clients tell errors apart by them. */

import { StoreError, type StoreErrorName } from "../../../kv/errors.js";
import { ClusterError } from "../../../port/cluster/cluster-error.js";
import { Code, RpcError } from "../../grpc/status.js";
import { DecodeError } from "../../protobuf/codec.js";

const { FAILED_PRECONDITION, INVALID_ARGUMENT, NOT_FOUND, OUT_OF_RANGE, RESOURCE_EXHAUSTED, UNAVAILABLE } = Code;

/** The errors after which another node may serve the request. */
type ElsewhereName = "ErrUnhealthy" | "ErrNotSupportedForLearner";

const STORE_ERRORS: Readonly<
  Record<Exclude<StoreErrorName, "ErrNotCapable" | "ErrInternal" | ElsewhereName>, readonly [Code, string]>
> = {
  ErrEmptyKey: [INVALID_ARGUMENT, "key is not provided"],
  ErrKeyNotFound: [INVALID_ARGUMENT, "key not found"],
  ErrValueProvided: [INVALID_ARGUMENT, "value is provided"],
  ErrLeaseProvided: [INVALID_ARGUMENT, "lease is provided"],
  ErrTooManyOps: [INVALID_ARGUMENT, "too many operations in txn request"],
  ErrDuplicateKey: [INVALID_ARGUMENT, "duplicate key given in txn request"],
  ErrInvalidSortOption: [INVALID_ARGUMENT, "invalid sort option"],
  ErrCompacted: [OUT_OF_RANGE, "mvcc: required revision has been compacted"],
  ErrFutureRev: [OUT_OF_RANGE, "mvcc: required revision is a future revision"],
  ErrNoSpace: [RESOURCE_EXHAUSTED, "mvcc: database space exceeded"],
  ErrLeaseNotFound: [NOT_FOUND, "requested lease not found"],
  ErrLeaseExist: [FAILED_PRECONDITION, "lease already exists"],
  ErrLeaseTTLTooLarge: [OUT_OF_RANGE, "too large lease TTL"],
  ErrRequestTooLarge: [INVALID_ARGUMENT, "request is too large"],
  ErrTooManyRequests: [RESOURCE_EXHAUSTED, "too many requests"],
  ErrNoLeader: [UNAVAILABLE, "no leader"],
  ErrLeaderChanged: [UNAVAILABLE, "leader changed"],
  ErrStopped: [UNAVAILABLE, "server stopped"],
  ErrTimeout: [UNAVAILABLE, "request timed out"],
  ErrInvalidAuthMgmt: [INVALID_ARGUMENT, "invalid auth management"],
  ErrUserEmpty: [INVALID_ARGUMENT, "user name is empty"],
  ErrInvalidAuthToken: [Code.UNAUTHENTICATED, "invalid auth token"],
  ErrAuthFailed: [INVALID_ARGUMENT, "authentication failed, invalid user ID or password"],
  ErrPermissionDenied: [Code.PERMISSION_DENIED, "permission denied"],
  ErrAuthOldRevision: [INVALID_ARGUMENT, "revision of auth store is old"],
  ErrAuthNotEnabled: [FAILED_PRECONDITION, "authentication is not enabled"],
  ErrPermissionNotGiven: [INVALID_ARGUMENT, "permission not given"],
  ErrPermissionNotGranted: [FAILED_PRECONDITION, "permission is not granted to the role"],
  ErrRoleAlreadyExist: [FAILED_PRECONDITION, "role name already exists"],
  ErrRoleEmpty: [INVALID_ARGUMENT, "role name is empty"],
  ErrRoleNotFound: [FAILED_PRECONDITION, "role name not found"],
  ErrRoleNotGranted: [FAILED_PRECONDITION, "role is not granted to the user"],
  ErrRootRoleNotExist: [FAILED_PRECONDITION, "root user does not have root role"],
  ErrRootUserNotExist: [FAILED_PRECONDITION, "root user does not exist"],
  ErrUserAlreadyExist: [FAILED_PRECONDITION, "user name already exists"],
  ErrUserNotFound: [FAILED_PRECONDITION, "user name not found"],
};

/** The only error text after which etcd's clients also retry writes at another node. Their own connections use it. */
const ASK_ANOTHER = "there is no address available";

export function etcdError(code: Code, text: string, reason?: string): RpcError {
  return new RpcError(code, `etcdserver: ${text}`, reason);
}

export const STOPPED = etcdError(...STORE_ERRORS.ErrStopped);
export const NOT_SUPPORTED = etcdError(FAILED_PRECONDITION, "rpc not supported for learner");
export const NO_LEADER = etcdError(...STORE_ERRORS.ErrNoLeader);
export const ELSEWHERE = new RpcError(UNAVAILABLE, ASK_ANOTHER, "this node has no leader");

/** @param onFault called with an error that is a bug in this program */
export function toRpcError(error: unknown, onFault: (error: unknown) => void): RpcError {
  if (error instanceof RpcError) return error;
  if (error instanceof ClusterError) return fromCluster(error);
  if (error instanceof StoreError) {
    const { code, message } = error;
    // Here the reason matters more than what clients compare: it says which member keeps the request from being done.
    if (code === "ErrNotCapable") return etcdError(FAILED_PRECONDITION, `not capable: ${message}`);
    if (code === "ErrUnhealthy" || code === "ErrNotSupportedForLearner")
      return new RpcError(UNAVAILABLE, ASK_ANOTHER, message);
    if (code === "ErrInvalidAuthMgmt") return etcdError(...STORE_ERRORS[code], message);
    if (code !== "ErrInternal") return etcdError(...STORE_ERRORS[code]);
  } else if (error instanceof DecodeError) {
    return new RpcError(Code.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
  }
  onFault(error);
  return new RpcError(Code.INTERNAL, "etcdserver: internal error: see the log of this node");
}

function fromCluster({ code, message }: ClusterError): RpcError {
  switch (code) {
    case "unknown node":
      return etcdError(NOT_FOUND, "member not found");
    case "not caught up":
      return etcdError(FAILED_PRECONDITION, "can only promote a learner member which is in sync with leader");
    case "no quorum":
      return etcdError(FAILED_PRECONDITION, "re-configuration failed due to not enough started members");
    case "transfer failed":
    case "outcome unknown":
      return etcdError(...STORE_ERRORS.ErrTimeout);
    case "no leader":
    case "not leader":
    case "unreachable leader":
      return NO_LEADER;
    default:
      return etcdError(FAILED_PRECONDITION, message);
  }
}
