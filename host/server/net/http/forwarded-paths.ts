/** Paths that only other nodes of the cluster use. */

/** Puts a request of the store into the log. */
export const REQUESTS_PATH = "/v1/store/requests";
/** Whether somebody may look, or, with `role=root`, administer: for nodes that do not know the users. */
export const ACCESS_PATH = "/v1/store/access";
/** A POST has a member record that there may be users. A GET asks the leader whether such a record may be deleted. */
export const USERS_PATH = "/v1/store/users";
/** The seconds that the lease with the `id` has left on the leader's clock. */
export const LEASE_PATH = "/v1/store/lease";
/** The cluster version that a node understands. */
export const VERSION_PATH = "/v1/store/level";
/** Whether the node with the `id` belongs to the cluster: for nodes that hear from nobody. */
export const MEMBER_PATH = "/v1/store/member";
