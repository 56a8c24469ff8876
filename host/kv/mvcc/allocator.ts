/** The allocator interface: the source of memory for a store's records and index. */

/** The purpose of a block of memory. The index gets separate memory, because it outlives most records. */
export type Use = "records" | "index";

export interface Allocator {
  /**
   * Takes `length` bytes with any content. They begin at a multiple of 8.
   *
   * @param make makes their owner. They may be reused once nothing refers to the owner, although not in the same tick of the event
   * loop. A view of them does not prevent that, so whatever outlives the tick must keep the owner or have a copy.
   */
  take<Owner extends object>(use: Use, length: number, make: (buffer: ArrayBuffer, offset: number) => Owner): Owner;
}

/** The default allocator: each block is a buffer of its own, which the garbage collector frees. */
export const OWN_BUFFERS: Allocator = {
  take: (_use, length, make) => make(new ArrayBuffer(length), 0),
};
