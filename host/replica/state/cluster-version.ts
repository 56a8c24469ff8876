/**
 * The cluster version of replicas: the release of this library that all members run, as the log records it. It is independent of the machine's
 * version. An entry or a snapshot field that an earlier release would misread may be written only once the log has reached its version.
 */

export const ClusterVersion = {
  /** Release 0.2. It is also the version of a log without such an entry, and of a member that names none. */
  V0_2: 1,
  V0_3: 2,
  /** Release 0.4: entries may have a caller, and an idempotency key equals its quoted form. */
  V0_4: 3,
  /** Activations and snapshots may name a bundle. Only members with a bundle offer it, so other clusters can go back to 0.5.0. */
  BUNDLES: 4,
} as const;

export const NEWEST_CLUSTER_VERSION = ClusterVersion.BUNDLES;

/** The format of a snapshot with rules of METALRAFT_SKIP, which 0.6.0 must refuse. Its cluster version is BUNDLES, so the next one will be 6. */
export const SNAPSHOT_WITH_RULES = 5;

/** Returns a cluster version, or throws if this release is too old for it. */
export function checkClusterVersion(version: number): number {
  if (version <= NEWEST_CLUSTER_VERSION) return version;
  throw new Error(`the log or a snapshot has format ${version}: upgrade metalraft on this member`);
}
