/**
 * The cluster version of replicas: the release of this library that all members run, as the log records it. It is independent of the machine's
 * version. An entry or a snapshot field that an earlier release would misread may be written only once the log has reached its version.
 */

export const ClusterVersion = {
  /** Also that of a log without such an entry, and of a member that names none. */
  V0_2: 1,
  V0_3: 2,
  /** Entries may have a caller, and a key equals its quoted form. */
  V0_4: 3,
} as const;

export const NEWEST_CLUSTER_VERSION = ClusterVersion.V0_4;

/** @throws {Error} if this release lacks the version */
export function checkClusterVersion(version: number): number {
  if (version <= NEWEST_CLUSTER_VERSION) return version;
  throw new Error(`the log or a snapshot has format ${version}: upgrade metalraft on this member`);
}
