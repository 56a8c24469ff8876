/** Lists of nodes as words. */

/** Formats ids as a list: "1, 3 and 4". */
export function listOf(ids: readonly number[]): string {
  const sorted = [...ids].sort((a, b) => a - b);
  const last = sorted.pop();
  return sorted.length === 0 ? `${last ?? "nobody"}` : `${sorted.join(", ")} and ${last}`;
}

/** Formats ids with their noun: "node 3", or "nodes 1 and 3". */
export function nodes(ids: readonly number[]): string {
  return `${ids.length === 1 ? "node" : "nodes"} ${listOf(ids)}`;
}
