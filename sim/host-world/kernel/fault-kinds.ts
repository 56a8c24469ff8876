/** The kinds of faults in the host world, grouped by what they affect. faults.ts has their rates. */

/** The faults of a disk. */
export const DISK_FAULTS = [
  /** Unsynced writes are lost when power fails. */
  "lost",
  /** Only some 512-byte sectors of an unsynced write survive; others are missing or zero. */
  "torn-sector",
  /** Only some 4096-byte pages of an unsynced write survive; others are missing or zero. */
  "torn-page",
  /** Unsynced writes reach the disk in any order, later ones without earlier ones. */
  "reorder",
  /** Unsynced names are lost when power fails: creations, renamings, removals. */
  "names",
  /** A sync returns although nothing is durable. The data becomes durable later, or is lost if power fails first. */
  "fsync-lie",
  /** A sync fails, and its data counts as clean although it is not durable. */
  "fsync-fail",
  /** A bit flips at rest, or a sector turns to zeros or garbage, or becomes unreadable: anywhere, on a minority of the voters. */
  "bit-rot",
  /** Bit rot on any number of nodes, while one copy of everything remains. */
  "scattered-rot",
  /** A write lands at the wrong offset in its file, or in another file. */
  "misdirect",
  /** Any call fails with EIO. */
  "eio",
  /** The disk is full for a while. */
  "enospc",
  /** Calls read and write less than requested. */
  "short",
  /** Calls take up to seconds. */
  "slow",
] as const;
export const PROCESS_FAULTS = [
  /** Power fails at one node, at any moment, between any two calls of the disk. */
  "power",
  /** Power fails at all nodes at once. */
  "blackout",
  /** A process is killed at any moment; its machine keeps running, with its page cache. */
  "kill",
  /** A process is suspended. */
  "pause",
] as const;
/** The faults of the network. With `unheard`, hardly any member hears a new leader for a while. */
export const NETWORK_FAULTS = ["drop", "duplicate", "delay", "partition", "unheard"] as const;
/**
 * The operators' actions. `disaster`: a majority is lost for good, and the operator recovers a cluster from a remaining
 * node.
 */
export const OPERATOR_ACTIONS = ["snapshot", "transfer", "membership", "disaster"] as const;

export const HOST_FAULTS = [...DISK_FAULTS, ...PROCESS_FAULTS, ...NETWORK_FAULTS, ...OPERATOR_ACTIONS] as const;
/** Faults that only worlds of servers or replicas have, except for `move` and `empty-volume`. */
export const SERVER_FAULTS = [
  /** A host name leads to a member of another cluster of the same name. */
  "misroute",
  /** A machine's time of day jumps, forwards or backwards. */
  "clock",
  /** A member loses all files except node.json, its copy, or its snapshots. */
  "log-loss",
  /** One member, or all, restart at new addresses. */
  "move",
  /** A member returns with an empty volume, and later with its own. */
  "empty-volume",
  /** A directory or a backup is given to another kind of member, another machine or another member. */
  "mix-up",
  /** The list of members of a cluster of one is edited to three. */
  "edited-list",
  /** A running follower is cut off until it needs a snapshot. */
  "lag",
] as const;
/**
 * The remaining faults. `deploy`: the program of replicas is edited, upgraded or rolled back. `emfile`: a running
 * process has no free file descriptor for a while. `skip`: a command ends the process of every replica, and the
 * operator skips it. `split`: some replicas compute other values, and a resync mends them. `stall`: the handlers of one
 * durable replica take seconds. `bad-release`: a bundle has a faulty handler, and the operator turns it off.
 * `migration`: replicas get a new version whose migration fails, in its rehearsal or at its activation.
 * `renewal`: see renewals.ts.
 */
const OTHER_FAULTS = ["deploy", "emfile", "skip", "split", "stall", "bad-release", "migration", "renewal"] as const;
export const ALL_FAULTS = [...HOST_FAULTS, ...SERVER_FAULTS, ...OTHER_FAULTS] as const;
export type HostFault = (typeof ALL_FAULTS)[number];

/** The faults that are injected at random moments; the others affect calls, messages and power failures. */
export const CHAOS = [
  "bit-rot",
  "scattered-rot",
  "enospc",
  "power",
  "blackout",
  "kill",
  "pause",
  "partition",
  "snapshot",
  "transfer",
  "membership",
  "disaster",
  "unheard",
  "misroute",
  "clock",
  "log-loss",
  "move",
  "deploy",
  "empty-volume",
  "emfile",
  "mix-up",
  "edited-list",
  "lag",
  "skip",
  "split",
  "stall",
  "bad-release",
  "migration",
] as const satisfies readonly HostFault[];
export type ChaosFault = (typeof CHAOS)[number];

/** Whether a fault is injected at a random moment, as opposed to in a call, a message or a power failure. */
export function isChaos(fault: HostFault): fault is ChaosFault {
  return CHAOS.some((brought) => brought === fault);
}
