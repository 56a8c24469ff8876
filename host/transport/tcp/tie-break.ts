/**
 * Decides which of two connections between the same two nodes stays. Each node decides alone, from the numbers of the
 * four hellos, which both know. So both reach the same result without asking each other:
 *
 * - A peer that has restarted knows nothing about the connections of its earlier process: the latest connection stays.
 * - If both nodes said hello later on one connection than on the other, the node that opened the later one had given up
 *   the earlier one, because nodes connect only to peers that they have no connection to. The later one stays.
 * - A node connects again only after it has given up its previous connection: of two that the same node opened, its
 *   later one stays.
 * - The remaining case is two nodes that connected to each other at once. The connection that the node with the lower
 *   id opened stays.
 */

/** A connection on which both hellos have been exchanged. */
export interface Ranked {
  /** Whether this node opened it. */
  readonly dialled: boolean;
  /** The number of this node's hello. */
  readonly ownNumber: bigint;
  /** The number of the peer's hello, and its incarnation. */
  readonly peerNumber: bigint;
  readonly peerIncarnation: bigint;
}

/** Whether the new connection `later` replaces `current`. `ownIsLower` says if this node has the lower id. */
export function takesOver(later: Ranked, current: Ranked, ownIsLower: boolean): boolean {
  if (crossed(later, current)) return later.dialled === ownIsLower;
  if (later.peerIncarnation !== current.peerIncarnation) return true;
  return later.dialled ? newerHere(later, current) : newerThere(later, current);
}

/** Whether two nodes connected to each other at once. */
export function crossed(one: Ranked, other: Ranked): boolean {
  if (one.peerIncarnation !== other.peerIncarnation || one.dialled === other.dialled) return false;
  return newerHere(one, other) !== newerThere(one, other);
}

function newerHere(one: Ranked, other: Ranked): boolean {
  return one.ownNumber > other.ownNumber;
}

function newerThere(one: Ranked, other: Ranked): boolean {
  return one.peerNumber > other.peerNumber;
}
