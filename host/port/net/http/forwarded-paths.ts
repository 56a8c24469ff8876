/** Paths that only other nodes of the cluster use. */

/** The path at which the leader puts a store request into the log. */
export const REQUESTS_PATH = "/v1/store/requests";
/** The path that authorizes a caller (`role=root`: as administrator) for a node that does not know the users. */
export const ACCESS_PATH = "/v1/store/access";
/** The path of the record of users. A POST has a member make it, and a GET asks the leader if it may be deleted. */
export const USERS_PATH = "/v1/store/users";
/** The path that reports the seconds that the lease `id` has left on the leader's clock. */
export const LEASE_PATH = "/v1/store/lease";
/** The path that reports the cluster version that a node supports. */
export const VERSION_PATH = "/v1/store/level";
/** The path that reports whether the node `id` belongs to the cluster, for nodes that hear from nobody. */
export const MEMBER_PATH = "/v1/store/member";
