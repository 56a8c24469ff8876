/**
 * The invariants of a node between two calls. Each rule is a sentence with a number, and the numbers are in order. The
 * checker returns the number of the first broken rule. The simulator and the fuzzer call it after every input.
 */

import { Node, Role } from "../abi/node";
import { PeerState } from "../abi/peer";
import { planOf } from "../state/arena";
import { peerAt } from "../state/peers";
import { newestTerm } from "../state/terms";
import { entryAt, freeBytes, offsetOf, sizeOf } from "../state/window";

/** Returns 0, or the number of the broken rule. */
export function brokenInvariant(n: Node): i32 {
  let rule = brokenInPositions(n);
  if (rule == 0) rule = brokenInRole(n);
  if (rule == 0) rule = brokenInPeers(n);
  if (rule == 0) rule = brokenInWindow(n);
  if (rule == 0) rule = brokenInReads(n);
  return rule;
}

function brokenInPositions(n: Node): i32 {
  // 1. Everything in the snapshot is applied, and everything committed is in the log.
  if ((n.compacted > n.snapshotIndex) | (n.snapshotIndex > n.applied) | (n.commit > n.last)) return 1;
  // 2. Only committed and durable entries are applied.
  if ((n.applied > n.commit) | (n.applied > n.durable)) return 2;
  // 3. Only entries passed to storage are durable, and only entries of the log were passed to storage.
  if ((n.durable > n.written) | (n.written > n.last)) return 3;
  // 4. Entries that have left the window are durable.
  if ((n.first > n.last + 1) | (n.first - 1 > n.durable)) return 4;
  // 5. The part that equals the leader's log ends within the log.
  if (n.verified > n.last) return 5;
  // 6. Storage never has a newer term or another vote than the node.
  if ((n.savedTerm > n.term) | ((n.savedTerm == n.term) & (n.savedVote != 0) & (n.savedVote != n.vote))) return 6;
  return 0;
}

function brokenInRole(n: Node): i32 {
  const self = planOf(n).id;
  const leads = n.role == Role.LEADER;
  const asks = (n.role == Role.CANDIDATE) | (n.role == Role.PRE_CANDIDATE);
  // 7. A leader knows itself as leader, has voted for itself, and its last entry is of its term.
  if (leads & ((n.leader != self) | (n.vote != self) | (n.lastTerm != n.term))) return 7;
  // 8. A candidate knows no leader, and has voted for itself unless it only asks for pre-votes.
  if (asks & (n.leader != 0)) return 8;
  if ((n.role == Role.CANDIDATE) & (n.vote != self)) return 8;
  // 9. Only a leader takes itself for the leader.
  if (!leads & (n.leader == self)) return 9;
  return 0;
}

function brokenInPeers(n: Node): i32 {
  // 10. A configuration has at most as many members as the plan.
  if (n.members > planOf(n).nodes) return 10;
  let lastId: u32 = 0;
  for (let i: u32 = 0; i < n.members; i++) {
    const peer = peerAt(n, i);
    // 11. Members are sorted by id, and each has a role.
    if ((peer.id <= lastId) | (peer.roles == 0)) return 11;
    lastId = peer.id;
    if ((n.role != Role.LEADER) | (peer.id == planOf(n).id)) continue;
    // 12. match < next <= last + 1 for every follower.
    if ((peer.match >= peer.next) | (peer.next > n.last + 1)) return 12;
    // 13. No more messages are in flight than the plan allows.
    if (peer.sequenceSent - peer.sequenceAcked > planOf(n).inflightMessages) return 13;
    // 14. Every follower is in one of the three states.
    if (peer.state > PeerState.SNAPSHOT) return 14;
  }
  return 0;
}

function brokenInWindow(n: Node): i32 {
  const plan = planOf(n);
  // 15. The window holds no more entries than it has slots.
  if (n.last + 1 - n.first > <u64>plan.windowEntries) return 15;
  let term = newestTerm(n);
  // Bounded by the window.
  for (let index = n.first; index <= n.last; index++) {
    const entry = entryAt(n, index);
    const end = offsetOf(n, index) + sizeOf(entry);
    // 16. Every entry is stored in one piece, and the next one follows directly or at the start of the ring. After the last one
    // there is as much room as the node counts on.
    if (end > plan.windowBytes) return 16;
    if (index == n.last) {
      if ((end != n.head) | (n.room > freeBytes(n))) return 16;
    } else {
      const next = offsetOf(n, index + 1);
      if ((next != end) & (next != 0)) return 16;
    }
    // 17. Terms do not decrease along the log.
    if (entry.term < term) return 17;
    term = entry.term;
  }
  // 18. The term of the last entry is known, and is not above the node's.
  if ((n.lastTerm != term) | (term > n.term)) return 18;
  return 0;
}

function brokenInReads(n: Node): i32 {
  // 19. Reads are reported in order, after they are confirmed, and once.
  if ((n.readTold > n.readConfirmed) | (n.readConfirmed > n.readTicket) | (n.readTicket > n.round)) return 19;
  // 20. Only a leader hands over.
  if ((n.transferTarget != 0) & (n.role != Role.LEADER)) return 20;
  return 0;
}
