/** The errors of the store's calls. Their names are those of etcd's errors, by which its clients distinguish them. */

export type StoreErrorName =
  /** No key was given. */
  | "ErrEmptyKey"
  /** `ignoreValue` or `ignoreLease` on a key that does not exist. */
  | "ErrKeyNotFound"
  /** A value together with `ignoreValue`. */
  | "ErrValueProvided"
  /** A lease together with `ignoreLease`. */
  | "ErrLeaseProvided"
  | "ErrTooManyOps"
  /** A transaction would set a key twice. */
  | "ErrDuplicateKey"
  | "ErrInvalidSortOption"
  /** The requested revision is compacted. */
  | "ErrCompacted"
  /** The requested revision does not exist yet. */
  | "ErrFutureRev"
  | "ErrNoSpace"
  | "ErrLeaseNotFound"
  | "ErrLeaseExist"
  | "ErrLeaseTTLTooLarge"
  | "ErrRequestTooLarge"
  /** More writes are pending than the leader's plan allows. */
  | "ErrTooManyRequests"
  | "ErrNoLeader"
  | "ErrLeaderChanged"
  | "ErrStopped"
  /** This node has not caught up since its start; others may be ready. */
  | "ErrUnhealthy"
  /** This node has no state, or none that is kept up to date, and other members have. */
  | "ErrNotSupportedForLearner"
  /** The time limit was reached: a write may or may not take effect. */
  | "ErrTimeout"
  /** The node or the cluster cannot do this: the message says which member prevents it, with a hint. */
  | "ErrNotCapable"
  /** Nobody said who asks, or a change names no user. */
  | "ErrUserEmpty"
  /** The token has run out, or its user or password has changed since. */
  | "ErrInvalidAuthToken"
  /** The name or the password is wrong. */
  | "ErrAuthFailed"
  | "ErrPermissionDenied"
  /** The auth store has changed since the request was allowed: it is decided anew. */
  | "ErrAuthOldRevision"
  /** Somebody logs in although there are no users yet. */
  | "ErrAuthNotEnabled"
  /** A change that would lock all users out, or an invalid range of keys. */
  | "ErrInvalidAuthMgmt"
  | "ErrPermissionNotGiven"
  | "ErrPermissionNotGranted"
  | "ErrRoleAlreadyExist"
  | "ErrRoleEmpty"
  | "ErrRoleNotFound"
  | "ErrRoleNotGranted"
  | "ErrRootRoleNotExist"
  | "ErrRootUserNotExist"
  | "ErrUserAlreadyExist"
  | "ErrUserNotFound"
  /** A bug in this program: the message says what is known. */
  | "ErrInternal";

export class StoreError extends Error {
  override readonly name = "StoreError";

  constructor(
    readonly code: StoreErrorName,
    /** For people; protocols whose clients compare texts have their own. */
    message: string,
    /** True: the request had no effect and never will. False: it may or may not. */
    readonly definite = true,
  ) {
    super(message);
  }
}
