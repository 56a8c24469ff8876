/** Counts of the results of a world's actions, unless nodes and links count them themselves. */

export class WorldCounts {
  /** Messages of another version, and damaged ones, that were refused. */
  refused = 0;
  /** Delayed messages from an earlier term than their receiver's. */
  arrivedInLaterTerm = 0;
  /** Nodes lost with their disks. */
  disksLost = 0;
  /** Reads that a leader accepted although another node led in a later term. */
  readsAtDeposedLeaders = 0;
  /** Reads that were answered by lease. */
  readsByLease = 0;
  /** Restarts from a snapshot of a later term than the durable term. */
  restartsBehindSnapshot = 0;
  /** Damaged messages that reached a running node. */
  damaged = 0;
  /** Lost messages. */
  dropped = 0;
  /** Messages that arrived before older ones of their link. */
  overtakes = 0;
  /** Copies among the messages that arrived in a later term. */
  copiesInLaterTerm = 0;
  /** Timers that fired early. */
  firedEarly = 0;
  /** Clocks that changed their rate. */
  ratesChanged = 0;
  /** Changes of members that leaders accepted. */
  changesTaken = 0;
  /** Transfers that leaders accepted. */
  transfersTaken = 0;
  /** Terms that a host ended. */
  termsEnded = 0;
}
