/** Counts of a simulated node's effects and of the faults in them, since the node was created. */

export class NodeCounts {
  // Storage effects.
  reads = 0;
  truncations = 0;
  appends = 0;
  hardStates = 0;
  compactions = 0;
  chunksRead = 0;
  chunksWritten = 0;
  /** The snapshots that the node took, and those that replaced its log. */
  snapshots = 0;
  installs = 0;
  /** Reads that do not go through the log. */
  readsAnswered = 0;
  readsRefused = 0;
  /** Deaths between two effects. */
  deaths = 0;
  effectsFailed = 0;
  /** Writes that were not yet durable when they returned. */
  writesLater = 0;
  /** Reads of the disk that were answered later. */
  readsLater = 0;
  /** Flushes after several inputs. */
  batches = 0;
}
