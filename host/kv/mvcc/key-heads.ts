/**
 * The search among the heads (see {@link headOf}) of an index node's entries: a fixed number of words in rising order.
 * After the last entry they are {@link NO_HEAD}, so a search need not know how many there are.
 */

/** The maximum number of entries in a node. One more fits until the node is split. */
export const WIDTH = 64;
export const NO_HEAD = 0xffff_ffff;

/**
 * How many of the heads from `begin` on are below `head`. The processor cannot foresee the way of a binary search, and would wait for
 * the memory at each step. Here are three steps, without branches, and the words of each are read at the same time.
 */
export function headsBelow(heads: Uint32Array, begin: number, head: number): number {
  let at = begin;
  at += (isBelow(heads, at + 15, head) + isBelow(heads, at + 31, head) + isBelow(heads, at + 47, head)) << 4;
  at += (isBelow(heads, at + 3, head) + isBelow(heads, at + 7, head) + isBelow(heads, at + 11, head)) << 2;
  const last = isBelow(heads, at, head) + isBelow(heads, at + 1, head) + isBelow(heads, at + 2, head);
  return at + last + isBelow(heads, at + 3, head) - begin;
}

/** Where the entries end whose head is `head`, if the one at `first` is the first of them, and the node has `size` entries. */
export function endOfHead(heads: Uint32Array, begin: number, head: number, first: number, size: number): number {
  // Nearly always there is only one.
  if (heads[begin + first + 1] !== head) return first + 1;
  return head === NO_HEAD ? size : headsBelow(heads, begin, head + 1);
}

function isBelow(heads: Uint32Array, at: number, head: number): number {
  return Number((heads[at] ?? 0) < head);
}
