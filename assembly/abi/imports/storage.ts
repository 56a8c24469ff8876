/**
 * The storage trait, as the core sees it. Effects must become durable in the order of the calls. Each returns a StorageResult. Any
 * failure stops the node before it sends a message that relies on the effect.
 */

/**
 * Replaces the hard state: term and vote, one record.
 * @param node the handle
 * @param termLow low word of the term
 * @param termHigh high word of the term
 * @param vote the id of the node voted for, or 0
 * @returns a StorageResult
 */
// @ts-ignore: decorator
@external("storage", "hardState")
export declare function hardState(node: usize, termLow: u32, termHigh: u32, vote: u32): i32;

/**
 * Removes the entries from an index on. The host must never report these writes as durable, even if equal entries are appended
 * again later.
 * @param node the handle
 * @param fromLow low word of the first index to remove
 * @param fromHigh high word of it
 * @returns a StorageResult
 */
// @ts-ignore: decorator
@external("storage", "truncate")
export declare function truncate(node: usize, fromLow: u32, fromHigh: u32): i32;

/**
 * Appends complete entries in wire form. The bytes are valid only during the call.
 * @param node the handle
 * @param firstLow low word of the index of the first entry
 * @param firstHigh high word of it
 * @param count number of entries: the last index is first + count - 1
 * @param termLow low word of the last entry's term, for the report that the entries are durable
 * @param termHigh high word of it
 * @param entries where the entries lie
 * @param length its length in bytes
 * @returns a StorageResult
 */
// @ts-ignore: decorator
@external("storage", "append")
export declare function append(
  node: usize,
  firstLow: u32,
  firstHigh: u32,
  count: u32,
  termLow: u32,
  termHigh: u32,
  entries: usize,
  length: u32,
): i32;

/**
 * A durable snapshot covers all entries up to an index, so they may be removed. If the log ends before that index, it becomes empty,
 * and the next append is at index + 1.
 * @param node the handle
 * @param indexLow low word of the index
 * @param indexHigh high word of it
 * @returns a StorageResult
 */
// @ts-ignore: decorator
@external("storage", "compact")
export declare function compact(node: usize, indexLow: u32, indexHigh: u32): i32;

/**
 * Reads back entries that have left the window.
 * @param node the handle
 * @param indexLow low word of the first index
 * @param indexHigh high word of it
 * @param count largest number of entries
 * @param into where to copy them
 * @param capacity bytes there are
 * @returns the bytes of complete entries copied, at least one entry; 0: not available yet, a later flush will ask again; below 0:
 * failed
 */
// @ts-ignore: decorator
@external("storage", "read")
export declare function read(node: usize, indexLow: u32, indexHigh: u32, count: u32, into: usize, capacity: u32): i32;
