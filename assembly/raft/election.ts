/**
 * Elections with Pre-Vote and leader stickiness (paper 5.2, 5.4.1; thesis 4.2.3, 9.6).
 *
 * A node votes once in a term, and only for a candidate whose log is at least as up to date as its own. Within an election
 * timeout of hearing from a leader, it grants neither a vote nor a pre-vote. Votes and vote requests are sent with a barrier,
 * so the term and vote that they contain are durable first.
 */

import { EventKind } from "../abi/event";
import { Header, MessageFlag, VoteRequest } from "../abi/message";
import { Node, Quiescence, Role, TimerAction } from "../abi/node";
import { Due, Vote } from "../abi/peer";
import { PlanLimit } from "../abi/plan";
import { StatusCode } from "../abi/status-code";
import { recordEvent } from "../effects/events";
import { planOf } from "../state/arena";
import { low } from "../state/memory";
import { findPeer, peerToReplyTo } from "../state/peers";
import { mayLead } from "./membership";
import { Outcome, voteOutcome } from "./quorum";
import { becomeCandidate, becomeFollower, becomeLeader, effectiveTimeout, restartElectionTimer } from "./role";

/** Whether this node assumes that a leader is alive: it is the leader, or heard from one within an election timeout. A node
 * that has just started may have acknowledged a leader before, so it counts as having heard from one. */
export function isSticky(n: Node): bool {
  return (n.role == Role.LEADER) | (n.now - n.lastHeard < <u64>planOf(n).electionTimeout);
}

/** Whether a log that ends at (term, index) is at least as up to date as this one (paper 5.4.1). */
export function isUpToDate(n: Node, lastTerm: u64, lastIndex: u64): bool {
  return (lastTerm > n.lastTerm) | ((lastTerm == n.lastTerm) & (lastIndex >= n.last));
}

/** The election timer fired. Messages from a leader do not restart the timer; this function checks when the last one came. */
export function electionTimeout(n: Node): void {
  if ((n.role == Role.LEADER) | (n.quiescence != Quiescence.AWAKE)) return;
  const waited = n.now - n.electionBase;
  const timeout = effectiveTimeout(n);
  if (waited < <u64>timeout) {
    n.electionDelay = timeout - low(waited);
    n.timers |= TimerAction.ARM_ELECTION;
    return;
  }
  if (mayLead(n) && n.term < PlanLimit.NUMBER) {
    campaign(n, Role.PRE_CANDIDATE, 0);
  } else {
    // A node that may not campaign still forgets a leader that has fallen silent.
    becomeFollower(n, n.term, 0);
    restartElectionTimer(n);
  }
}

/** Asks all members for their (pre-)votes. `handOver` is 1 if the leader requested the campaign. */
export function campaign(n: Node, role: u32, handOver: u32): void {
  becomeCandidate(n, role);
  n.handOver = handOver;
  n.dueToAll |= Due.VOTE_REQUEST;
  countVotes(n);
}

/** Acts on the votes received so far. */
function countVotes(n: Node): void {
  const outcome = voteOutcome(n);
  if (outcome == Outcome.LOST) {
    becomeFollower(n, n.term, 0);
  } else if (outcome == Outcome.WON) {
    if (n.role == Role.PRE_CANDIDATE) campaign(n, Role.CANDIDATE, 0);
    else becomeLeader(n);
  }
}

/** Marks the reply to a pre-vote request as due. */
function replyToPreVote(n: Node, header: Header, grant: bool): void {
  const peer = peerToReplyTo(n, header.from);
  peer.replyGranted = <u32>grant;
  peer.replyTerm = header.term;
  peer.due |= Due.PRE_VOTE_REPLY;
}

/** Whether this node, which asked `id` to campaign, still agrees. If it has stepped down since, it does not object. */
function consents(n: Node, id: u32): bool {
  return (n.role != Role.LEADER) | (n.transferTarget == id);
}

/** A (pre-)vote request of any term. */
export function receiveVoteRequest(n: Node, header: Header, request: VoteRequest): i32 {
  // During a transfer, the leader itself requested the election (thesis 4.2.3).
  const handOver = (header.flags & MessageFlag.TRANSFER) != 0;
  const sticky = isSticky(n) & !handOver;
  const upToDate = isUpToDate(n, request.lastTerm, request.lastIndex);
  if (sticky && header.term > n.term) recordEvent(n, EventKind.STICKY, header.from, header.term);
  if ((header.flags & MessageFlag.PRE_VOTE) != 0) {
    const grant = handOver ? consents(n, header.from) : !sticky & upToDate;
    replyToPreVote(n, header, (header.term > n.term) & grant);
    return StatusCode.OK;
  }
  if (header.term > n.term) {
    // Do not even adopt the term: a node that was cut off must not disturb the others (thesis 4.2.3).
    if (sticky) return StatusCode.OK;
    becomeFollower(n, header.term, 0);
  }
  if ((header.term == n.term) & (n.vote == 0) & (n.leader == 0) & !sticky & upToDate) {
    n.vote = header.from;
    restartElectionTimer(n);
  }
  // The flush decides the reply from term and vote at that time: granted if the vote is the sender's.
  peerToReplyTo(n, header.from).due |= Due.VOTE_REPLY;
  return StatusCode.OK;
}

/** A (pre-)vote reply. A reply of a higher term has already made this node a follower. */
export function receiveVoteReply(n: Node, header: Header): i32 {
  const pre = (header.flags & MessageFlag.PRE_VOTE) != 0;
  const granted = (header.flags & MessageFlag.GRANTED) != 0;
  if (n.role != (pre ? Role.PRE_CANDIDATE : Role.CANDIDATE)) return StatusCode.STALE;
  // A granted pre-vote names the term asked for, every other reply the term the candidate is in.
  if (header.term != (pre && granted ? n.term + 1 : n.term)) return StatusCode.STALE;
  const peer = findPeer(n, header.from);
  if (peer === null || peer.vote != Vote.OPEN) return StatusCode.STALE;
  peer.vote = granted ? Vote.GRANTED : Vote.DENIED;
  countVotes(n);
  return StatusCode.OK;
}
