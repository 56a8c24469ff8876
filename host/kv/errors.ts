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
  /** This node has no state, or none that is kept up to date. Ask another member. */
  | "ErrNotSupportedForLearner"
  /** The time limit was reached: a write may or may not take effect. */
  | "ErrTimeout"
  /** The node or the cluster cannot do this: the message says which member prevents it, with a hint. */
  | "ErrNotCapable"
  /** The caller gave no credentials, or a change names no user. */
  | "ErrUserEmpty"
  /** The token has run out, or its user or password has changed since. */
  | "ErrInvalidAuthToken"
  /** The name or the password is wrong. */
  | "ErrAuthFailed"
  | "ErrPermissionDenied"
  /** The auth store has changed since the request was authorized, so it is authorized again. */
  | "ErrAuthOldRevision"
  /** A login was attempted although authentication is not enabled. */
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
    /** The message for people. Protocols whose clients compare error texts use their own. */
    message: string,
    /** True: the request had no effect and never will. False: it may or may not. */
    readonly definite = true,
  ) {
    super(message);
  }
}
