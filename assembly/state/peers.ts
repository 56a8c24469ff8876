/** The table of peers: the members of the current configuration, sorted by id, and one record for a non-member. */

import { Node } from "../abi/node";
import { Peer } from "../abi/peer";
import { peerStride, peersOf, planOf } from "./arena";

/** The i-th member's record. */
// @ts-ignore: decorator
@inline
export function peerAt(n: Node, i: u32): Peer {
  return changetype<Peer>(peersOf(n) + <usize>i * peerStride());
}

/** The next member's record. */
// @ts-ignore: decorator
@inline
export function nextPeer(peer: Peer): Peer {
  return changetype<Peer>(changetype<usize>(peer) + peerStride());
}

/** The record for a node that is not a member but must get a reply, such as a leader whose configuration has not arrived yet. */
// @ts-ignore: decorator
@inline
export function nonMemberOf(n: Node): Peer {
  return peerAt(n, planOf(n).nodes);
}

/** The record of the member with this id, or null. */
export function findPeer(n: Node, id: u32): Peer | null {
  for (let i = n.members, peer = peerAt(n, 0); i != 0; i--, peer = nextPeer(peer)) {
    if (peer.id == id) return peer;
  }
  return null;
}

/**
 * The record for replies to a node. There is only one for non-members: a second non-member replaces the first, whose
 * reply is lost. It will ask again.
 */
export function peerToReplyTo(n: Node, id: u32): Peer {
  const member = findPeer(n, id);
  if (member !== null) return member;
  const nonMember = nonMemberOf(n);
  if (nonMember.id != id) {
    memory.fill(changetype<usize>(nonMember), 0, offsetof<Peer>());
    nonMember.id = id;
  }
  return nonMember;
}

/** The roles of this node; 0 if it is not a member. */
export function ownRoles(n: Node): u32 {
  const self = findPeer(n, planOf(n).id);
  return self === null ? 0 : self.roles;
}
