/** The machine trait, as the core sees it: the application's state machine. */

/**
 * Applies a committed command that is durable on this node. After each start, it is called once per index, in ascending order.
 * A host that has other things to do first sets the node's field `busy` to PAUSING here: then the flush applies no more.
 * @param node the handle
 * @param indexLow low word of the entry's index
 * @param indexHigh high word of it
 * @param termLow low word of its term
 * @param termHigh high word of it
 * @param command where the payload lies, valid only during the call
 * @param length its length in bytes
 * @returns 0 if applied; anything else stops the node
 */
// @ts-ignore: decorator
@external("machine", "apply")
export declare function apply(
  node: usize,
  indexLow: u32,
  indexHigh: u32,
  termLow: u32,
  termHigh: u32,
  command: usize,
  length: u32,
): i32;

/**
 * Reads a piece of this node's newest snapshot: the configuration as of its index in wire form, then the state machine's bytes.
 * @param node the handle
 * @param indexLow low word of the snapshot's index
 * @param indexHigh high word of it
 * @param offsetLow low word of the offset at which the piece begins
 * @param offsetHigh high word of it
 * @param into where to copy it
 * @param capacity bytes there are
 * @param witness 1: the snapshot for a witness, which is only the configuration
 * @returns the bytes copied, fewer than `capacity` only at the end of the snapshot; or a SnapshotResult
 */
// @ts-ignore: decorator
@external("machine", "readSnapshot")
export declare function readSnapshot(
  node: usize,
  indexLow: u32,
  indexHigh: u32,
  offsetLow: u32,
  offsetHigh: u32,
  into: usize,
  capacity: u32,
  witness: u32,
): i32;

/**
 * Accepts a chunk of a snapshot from a leader. A chunk at offset 0 starts a new snapshot and replaces an incomplete one. After the
 * last chunk, the host makes the snapshot durable and calls `snapshot`.
 * @param node the handle
 * @param indexLow low word of the snapshot's index
 * @param indexHigh high word of it
 * @param termLow low word of its term
 * @param termHigh high word of it
 * @param offsetLow low word of the offset at which the chunk begins
 * @param offsetHigh high word of it
 * @param bytes where the chunk lies, valid only during the call
 * @param length its length in bytes
 * @param last 1 for the last chunk
 * @returns 0 if it was accepted; otherwise it will be sent again
 */
// @ts-ignore: decorator
@external("machine", "writeSnapshot")
export declare function writeSnapshot(
  node: usize,
  indexLow: u32,
  indexHigh: u32,
  termLow: u32,
  termHigh: u32,
  offsetLow: u32,
  offsetHigh: u32,
  bytes: usize,
  length: u32,
  last: u32,
): i32;

/**
 * Reads may now be answered, or are refused: those with tickets up to this one that have not been reported yet.
 * @param node the handle
 * @param ticketLow low word of the newest ticket
 * @param ticketHigh high word of it
 * @param indexLow low word of an applied index as of which they may be answered
 * @param indexHigh high word of it
 * @param answered 1: they may be answered now; 0: they are refused
 */
// @ts-ignore: decorator
@external("machine", "reads")
export declare function reads(
  node: usize,
  ticketLow: u32,
  ticketHigh: u32,
  indexLow: u32,
  indexHigh: u32,
  answered: u32,
): void;
