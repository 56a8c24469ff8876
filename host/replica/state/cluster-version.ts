/**
 * The cluster version of replicas: the rules and formats that all members support, as the log records it. It is
 * independent of the machine's version. An entry is always applied by the rules of the version that the log had reached
 * before it, so a replay gives the same state in every release.
 */

export const ClusterVersion = {
  /** The version of a log that has not raised it. */
  FIRST: 1,
  /** Idempotency keys and clients' sessions. A command's own SQL transactions become savepoints. */
  KEYS: 2,
  /** Entries may have a caller, and an idempotency key equals its quoted form. */
  CALLERS: 3,
  /** Activations and snapshots may name a bundle. */
  BUNDLES: 4,
  /**
   * The cluster has a random key. Handlers get their entry's clock and randomness (machine/pin.ts), and commands on
   * SQLite are atomic by default.
   */
  PINNED: 6,
  /**
   * Commands in memory are atomic by default, and their outcomes cover what they wrote. A command fails if it cannot
   * have the same effect on all members, or if its result cannot be returned. A bundle that an earlier release
   * has built runs without these rules.
   */
  EXACT: 7,
} as const;

export const NEWEST_CLUSTER_VERSION = ClusterVersion.EXACT;

/** The format of a snapshot at {@link ClusterVersion.BUNDLES} with rules of METALRAFT_SKIP. No cluster version is 5. */
export const SNAPSHOT_WITH_RULES = 5;

const RANDOM_KEY_WORDS = 8;

/** Returns a cluster version, or throws if this release is too old for it. */
export function checkClusterVersion(version: number): number {
  if (version <= NEWEST_CLUSTER_VERSION) return version;
  throw new Error(`the log or a snapshot has format ${version}: upgrade metalraft on this member`);
}

/** Draws a cluster's random key: 256 bits in hex. */
export function drawRandomKey(random: () => number): string {
  const word = () => ((random() * 2 ** 32) >>> 0).toString(16).padStart(8, "0");
  return Array.from({ length: RANDOM_KEY_WORDS }, word).join("");
}
