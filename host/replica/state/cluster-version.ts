/**
 * The cluster version of replicas: the rules and formats that all members support, as the log records it. It is
 * independent of the machine's version. An entry is always applied by the rules of the version that the log had reached
 * before it, so a replay gives the same state in every release.
 */

import type { Rules } from "../../machine/rules.js";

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
  /** A command has the same effect on all members, or else none. See {@link rulesOf}. */
  EXACT: 7,
  /** Snapshots may hold irregular values (machine/state-codec.ts), and scripts on Bun count as one. */
  IRREGULAR_VALUES: 8,
} as const;

export const NEWEST_CLUSTER_VERSION = ClusterVersion.IRREGULAR_VALUES;

const RULES = Array.from({ length: NEWEST_CLUSTER_VERSION + 1 }, (_, version): Rules => {
  const isExact = version >= ClusterVersion.EXACT;
  return {
    undoesInMemory: isExact,
    undoesBadResults: isExact,
    refusesSends: isExact,
    refusesUnpinned: isExact,
    pinsDateFormats: isExact,
    hasKeyedRandom: isExact,
    hasFaithfulSql: isExact,
    joinsScripts: version >= ClusterVersion.IRREGULAR_VALUES,
  };
});

/**
 * The rules of the entries at a cluster version.
 * @param isEarlierBundle whether they run a bundle from before {@link ClusterVersion.EXACT}. It could not opt out of
 * the later rules, so those begin with the activation of a newer bundle, and end if that is rolled back
 */
export function rulesOf(version: number, isEarlierBundle = false): Rules {
  return RULES[isEarlierBundle ? Math.min(version, ClusterVersion.PINNED) : version] as Rules;
}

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
