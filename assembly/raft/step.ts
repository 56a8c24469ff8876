/**
 * The dispatch of a message from another node: the check of its term, and the choice of its handler (paper 5.1). A
 * message that is refused here changes nothing.
 */

import { EventKind } from "../abi/event";
import {
  Append,
  AppendReply,
  Header,
  InstallSnapshot,
  MessageFlag,
  MessageKind,
  ReadReply,
  ReadRequest,
  VoteRequest,
} from "../abi/message";
import { Node, Quiescence, Role } from "../abi/node";
import { StatusCode } from "../abi/status-code";
import { recordEvent } from "../effects/events";
import { bodyOf } from "../wire/encode";
import { validate } from "../wire/validate";
import { appendContradicts, receiveAppend, receiveInstall } from "./append";
import { receiveVoteReply, receiveVoteRequest } from "./election";
import { wake } from "./quiescence";
import { receiveReadReply, receiveReadRequest } from "./reads";
import { receiveReply, replyContradicts } from "./replication";
import { becomeFollower } from "./role";
import { snapshotContradicts } from "./snapshot";
import { receiveConsent, receiveTimeoutNow } from "./transfer";

/** Handles the message of `length` bytes at `message`. */
export function receiveMessage(n: Node, message: usize, length: u32): i32 {
  const status = check(n, message, length);
  if (status == StatusCode.OK) {
    if (n.quiescence != Quiescence.AWAKE) wake(n);
    return dispatch(n, changetype<Header>(message));
  }
  recordEvent(n, EventKind.REFUSED, <u32>status, length < offsetof<Header>() ? 0 : changetype<Header>(message).kind);
  return status;
}

/** Whether the message is well-formed, and a correct node can have sent it. */
function check(n: Node, message: usize, length: u32): i32 {
  const status = validate(n, message, length);
  if (status != StatusCode.OK) return status;
  const header = changetype<Header>(message);
  return contradicts(n, header) ? StatusCode.CONTRADICTION : StatusCode.OK;
}

/** Whether no correct node can have sent this. Checked before the message changes anything. */
function contradicts(n: Node, header: Header): bool {
  const kind = <u32>header.kind;
  if ((kind != MessageKind.APPEND) & (kind != MessageKind.INSTALL_SNAPSHOT)) {
    const isReply = (kind == MessageKind.APPEND_REPLY) | (kind == MessageKind.SNAPSHOT_REPLY);
    return isReply && replyContradicts(n, header, bodyOf<AppendReply>(header));
  }
  if (header.term < n.term) return false;
  // Another leader of this term, perhaps this node itself.
  if ((header.term == n.term) & (n.leader != 0) & (n.leader != header.from)) return true;
  return kind == MessageKind.APPEND
    ? appendContradicts(n, header, bodyOf<Append>(header))
    : snapshotContradicts(n, bodyOf<InstallSnapshot>(header));
}

/** Whether the sender is in the term of the header. Pre-vote requests and granted pre-votes contain the requested term, in which no
 * node is yet. */
function isSendersTerm(header: Header): bool {
  if ((header.flags & MessageFlag.PRE_VOTE) == 0) return true;
  return (header.kind == MessageKind.VOTE_REPLY) & ((header.flags & MessageFlag.GRANTED) == 0);
}

function dispatch(n: Node, header: Header): i32 {
  const kind = <u32>header.kind;
  if (kind == MessageKind.APPEND) return receiveAppend(n, header, bodyOf<Append>(header));
  if (kind == MessageKind.INSTALL_SNAPSHOT) return receiveInstall(n, header, bodyOf<InstallSnapshot>(header));
  if (kind == MessageKind.VOTE_REQUEST) return receiveVoteRequest(n, header, bodyOf<VoteRequest>(header));
  // Any other message with a higher term only makes this node a follower.
  if (header.term > n.term && isSendersTerm(header)) {
    becomeFollower(n, header.term, 0);
    return StatusCode.OK;
  }
  if (kind == MessageKind.VOTE_REPLY) {
    return n.role == Role.FOLLOWER ? receiveConsent(n, header) : receiveVoteReply(n, header);
  }
  if (header.term < n.term) return StatusCode.STALE;
  return n.role == Role.LEADER ? receiveAsLeader(n, kind, header) : receiveFromLeader(n, kind, header);
}

/** The replies and requests of members to their leader. */
// @ts-ignore: decorator
@inline
function receiveAsLeader(n: Node, kind: u32, header: Header): i32 {
  if ((kind == MessageKind.APPEND_REPLY) | (kind == MessageKind.SNAPSHOT_REPLY)) {
    return receiveReply(n, header, bodyOf<AppendReply>(header));
  }
  if (kind == MessageKind.READ_REQUEST) return receiveReadRequest(n, header, bodyOf<ReadRequest>(header));
  return StatusCode.STALE;
}

/** The replies and requests of a leader to its members. */
function receiveFromLeader(n: Node, kind: u32, header: Header): i32 {
  if (kind == MessageKind.TIMEOUT_NOW) return receiveTimeoutNow(n, header);
  if (kind == MessageKind.READ_REPLY) return receiveReadReply(n, header, bodyOf<ReadReply>(header));
  return StatusCode.STALE;
}
