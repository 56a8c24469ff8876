/**
 * Linearizable reads without log entries (thesis 6.4). With ReadIndex, a round of heartbeats confirms the leader for all reads
 * that arrived before it. With a lease (6.4.1), a recent confirmed round is enough. A follower asks its leader. Each read has a
 * ticket, and the host is told up to which ticket reads may be answered, or are refused.
 *
 * A leader's tickets are the numbers of its heartbeat rounds. Every read that waits for a round arrived before the round was
 * sent, and so before any acknowledgement of it.
 */

import { Header, MessageFlag, ReadReply, ReadRequest } from "../abi/message";
import { Node, ReadKind, Role } from "../abi/node";
import { Due } from "../abi/peer";
import { StatusCode } from "../abi/status-code";
import { Effects } from "../effects/effects";
import { planOf } from "../state/arena";
import { findPeer, peerAt, peerToReplyTo } from "../state/peers";
import { isReady } from "./commit";
import { ago, quorumAcknowledged, quorumRound } from "./quorum";

/** Whether no other leader can have been elected yet. A quorum acknowledged a heartbeat that was sent within the lease. Each of
 * its members sticks to this leader for an election timeout by its own clock, unless a leader asked it to campaign. */
function holdsLease(n: Node): bool {
  const plan = planOf(n);
  if ((plan.leaseDrift == 0) | (n.handOver != 0)) return false;
  // One ms less, because times are rounded down.
  return quorumAcknowledged(n, ago(n, (plan.electionTimeout * (1000 - plan.leaseDrift)) / 1000 - 1));
}

/** Reads that arrive now wait for the round that the next flush starts. */
function requestRound(n: Node): void {
  if ((n.dueToAll & Due.HEARTBEAT) == 0) {
    n.round++;
    n.dueToAll |= Due.HEARTBEAT;
  }
  n.roundWanted = n.round;
}

/** A read from this node's host. */
export function read(n: Node, kind: u32): i32 {
  if (n.role == Role.LEADER) {
    if (!isReady(n)) return StatusCode.NOT_READY;
    if ((kind == ReadKind.LEASE) & (n.applied == n.commit) && holdsLease(n)) return StatusCode.READY;
    requestRound(n);
    n.readTicket = n.round;
    confirmRounds(n);
    return StatusCode.OK;
  }
  if (n.leader == 0) return StatusCode.NOT_LEADER;
  n.round++;
  n.readTicket = n.round;
  n.readStrict |= u32(kind == ReadKind.INDEX);
  // One request at a time. The next one covers all reads that arrive before this one is answered.
  if (n.readAsked <= n.readConfirmed) askLeader(n);
  return StatusCode.OK;
}

/** Follower: a request to the leader is due if reads wait, unless an earlier reply still waits for its index to be applied: until
 * then another reply would be ignored. Called on every heartbeat, because requests may be lost. */
export function askLeader(n: Node): void {
  const free = (n.readConfirmed == n.readTold) | (n.applied >= n.readIndex);
  if (free & (n.readTicket != n.readConfirmed)) peerToReplyTo(n, n.leader).due |= Due.READ_REQUEST;
}

/** Leader: a read waits for a round. Checks which rounds a quorum has acknowledged. */
export function confirmRounds(n: Node): void {
  n.roundConfirmed = quorumRound(n);
  for (let i: u32 = 0; i < n.members; i++) {
    const peer = peerAt(n, i);
    if (peer.readRound - 1 < n.roundConfirmed) {
      peer.readRound = 0;
      peer.due |= Due.READ_REPLY;
    }
  }
}

/** Leader: reads from a follower. If its earlier reads still wait, or their reply is due, those come first. Otherwise they
 * might wait forever, and the new reads would be answered with the earlier round. */
export function receiveReadRequest(n: Node, header: Header, request: ReadRequest): i32 {
  const peer = findPeer(n, header.from);
  if (peer === null || (peer.readRound | (peer.due & Due.READ_REPLY)) != 0 || !isReady(n)) return StatusCode.STALE;
  peer.readTicket = request.ticket;
  if ((header.flags & MessageFlag.LEASE) != 0 && holdsLease(n)) {
    peer.due |= Due.READ_REPLY;
  } else {
    requestRound(n);
    peer.readRound = n.round;
    confirmRounds(n);
  }
  return StatusCode.OK;
}

/** Follower: the leader's reply. It is ignored while the previous one waits for its index; the leader is asked again then. */
export function receiveReadReply(n: Node, header: Header, reply: ReadReply): i32 {
  if ((header.from != n.leader) | (reply.ticket <= n.readTold) | (reply.ticket > n.readTicket)) return StatusCode.STALE;
  if (n.readConfirmed != n.readTold) return StatusCode.STALE;
  n.readConfirmed = reply.ticket;
  n.readIndex = reply.index;
  if (reply.ticket == n.readTicket) n.readStrict = 0;
  askLeader(n);
  return StatusCode.OK;
}

/** The leader on which reads relied is gone, or this node's role changes: refuses all waiting reads. */
export function refuseReads(n: Node): void {
  n.readRefused = n.readTicket;
  n.readConfirmed = n.readTicket;
  n.readStrict = 0;
  n.roundWanted = 0;
}

/** Reports reads to the host. A reply keeps its index until that is applied, so that a stream of later reads cannot delay it
 * forever. */
export function flushReads<Sink extends Effects>(n: Node): void {
  if (n.readRefused > n.readTold) {
    changetype<Sink>(0).reads(n, n.readRefused, 0, false);
    n.readTold = n.readRefused;
  }
  // Every pass reports more reads.
  while (n.readTold != n.readTicket) {
    if ((n.role == Role.LEADER) & (n.readConfirmed == n.readTold)) {
      n.readConfirmed = min(n.roundConfirmed, n.readTicket);
      n.readIndex = n.commit;
    }
    if ((n.readConfirmed == n.readTold) | (n.applied < n.readIndex)) return;
    changetype<Sink>(0).reads(n, n.readConfirmed, n.readIndex, true);
    n.readTold = n.readConfirmed;
  }
}
