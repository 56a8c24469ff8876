/**
 * Checks a whole message before the node uses any of it. A message that passes is well-formed: lengths agree, numbers are in
 * range, and terms and indexes have the order that every correct sender keeps.
 */

import { Entry, EntryFrame, EntryKind } from "../abi/entry";
import {
  Append,
  AppendReply,
  Header,
  InstallSnapshot,
  MessageFlag,
  MessageFormat,
  MessageKind,
  ReadReply,
  ReadRequest,
  SnapshotReply,
  VoteRequest,
} from "../abi/message";
import { Node } from "../abi/node";
import { Plan, PlanLimit } from "../abi/plan";
import { StatusCode } from "../abi/status-code";
import { entryCapacity, planOf } from "../state/arena";
import { isNumber, isPadded } from "../state/memory";
import { entrySize, kindOf } from "../state/window";
import { configurationIsValid } from "./configuration";
import { bodyOf } from "./encode";

/** Checks the `length` bytes at `message`. */
export function validate(n: Node, message: usize, length: u32): i32 {
  const plan = planOf(n);
  if (length > plan.maxMessage) return StatusCode.OVERSIZED;
  if ((length < MessageFormat.HEADER) | ((message & 7) != 0)) return StatusCode.MALFORMED;
  const header = changetype<Header>(message);
  if (header.magic != MessageFormat.MAGIC) return StatusCode.MALFORMED;
  if (header.version != MessageFormat.VERSION) return StatusCode.BAD_VERSION;
  if ((header.cluster != plan.cluster) | (header.group != plan.group) | (header.to != plan.id)) {
    return StatusCode.FOREIGN;
  }
  if ((header.length != length) | (header.from == 0) | (header.from == plan.id)) return StatusCode.MALFORMED;
  return termIsValid(header) && bodyIsValid(header, plan) ? StatusCode.OK : StatusCode.MALFORMED;
}

/** Every message has a term. The only exception is a denied pre-vote before the first term. */
// @ts-ignore: decorator
@inline
function termIsValid(header: Header): bool {
  if (header.term - 1 < PlanLimit.NUMBER) return true;
  return (header.term == 0) & (header.kind == MessageKind.VOTE_REPLY) & (header.flags == MessageFlag.PRE_VOTE);
}

/** Instead of a number of entries: they are not valid. */
export const NONE: u32 = u32.MAX_VALUE;

/** Whether a message has the length of its kind, and only flags that its kind may have. */
// @ts-ignore: decorator
@inline
function hasForm(header: Header, length: u32, flags: u32): bool {
  return (header.length == length) & ((header.flags & ~flags) == 0);
}

/** The same for a kind whose fixed part may be followed by more. */
// @ts-ignore: decorator
@inline
function hasOpenForm(header: Header, length: u32, flags: u32): bool {
  return (header.length >= length) & ((header.flags & ~flags) == 0);
}

function bodyIsValid(header: Header, plan: Plan): bool {
  switch (<u32>header.kind) {
    case MessageKind.VOTE_REQUEST:
      return (
        hasForm(header, MessageFormat.VOTE_REQUEST, MessageFlag.PRE_VOTE | MessageFlag.TRANSFER) &&
        voteRequestIsValid(header, bodyOf<VoteRequest>(header))
      );
    case MessageKind.VOTE_REPLY:
      return hasForm(header, MessageFormat.HEADER, MessageFlag.PRE_VOTE | MessageFlag.GRANTED);
    case MessageKind.APPEND:
      return (
        hasOpenForm(header, MessageFormat.APPEND, MessageFlag.NO_REPLY | MessageFlag.QUIESCE) &&
        appendIsValid(header, bodyOf<Append>(header), plan)
      );
    case MessageKind.APPEND_REPLY:
      return (
        hasForm(
          header,
          header.flags == 0 ? MessageFormat.APPEND_REPLY : MessageFormat.REJECTION,
          MessageFlag.REJECTED,
        ) &&
        replyIsValid(bodyOf<AppendReply>(header)) &&
        (header.flags == 0 || rejectionIsValid(header, bodyOf<AppendReply>(header)))
      );
    case MessageKind.INSTALL_SNAPSHOT:
      return (
        hasOpenForm(header, MessageFormat.INSTALL_SNAPSHOT, MessageFlag.LAST) &&
        installIsValid(header, bodyOf<InstallSnapshot>(header))
      );
    case MessageKind.SNAPSHOT_REPLY:
      return (
        hasForm(header, MessageFormat.SNAPSHOT_REPLY, 0) &&
        replyIsValid(bodyOf<AppendReply>(header)) &&
        offsetIsValid(bodyOf<SnapshotReply>(header))
      );
    case MessageKind.TIMEOUT_NOW:
      return hasForm(header, MessageFormat.HEADER, 0);
    case MessageKind.READ_REQUEST:
      return (
        hasForm(header, MessageFormat.READ_REQUEST, MessageFlag.LEASE) && isNumber(bodyOf<ReadRequest>(header).ticket)
      );
    case MessageKind.READ_REPLY:
      return (
        hasForm(header, MessageFormat.READ_REPLY, 0) &&
        isNumber(bodyOf<ReadReply>(header).ticket | bodyOf<ReadReply>(header).index)
      );
    default:
      return false;
  }
}

/** Whether (index, term) can be an entry in the log of a node whose term is at most `limit`. (0, 0) is the start of the log. */
function positionIsValid(index: u64, term: u64, limit: u64): bool {
  return isNumber(index) & (term <= limit) & ((index == 0) == (term == 0));
}

/** The requested term is above all terms in the candidate's log. */
function voteRequestIsValid(header: Header, body: VoteRequest): bool {
  return positionIsValid(body.lastIndex, body.lastTerm, header.term - 1);
}

/** Replies to an Append and to a chunk of a snapshot begin with the same fields. */
function replyIsValid(body: AppendReply): bool {
  // Each is below 2^53 if all together are.
  return isNumber(body.match | body.round | body.sent) & (body.reserved == 0);
}

function rejectionIsValid(header: Header, body: AppendReply): bool {
  return (body.rejected != 0) & isNumber(body.rejected) & positionIsValid(body.hintIndex, body.hintTerm, header.term);
}

function offsetIsValid(body: SnapshotReply): bool {
  return isNumber(body.index | body.offset | (body.offset + PlanLimit.MESSAGE));
}

function appendIsValid(header: Header, body: Append, plan: Plan): bool {
  if (!positionIsValid(body.prevIndex, body.prevTerm, header.term)) return false;
  // Each is below 2^53 if all together are.
  if (!isNumber(body.commit | body.round | body.sent | (body.prevIndex + body.count))) return false;
  if ((header.flags != 0) & (body.count != 0)) return false;
  const entries = changetype<usize>(header) + MessageFormat.APPEND;
  const length = header.length - MessageFormat.APPEND;
  if (length == 0) return body.count == 0;
  const count = countEntries(entries, length, body.prevTerm, header.term, plan);
  return (count == body.count) & (count != NONE);
}

function installIsValid(header: Header, body: InstallSnapshot): bool {
  if (!positionIsValid(body.index, body.term, header.term) | (body.index == 0)) return false;
  // Each is below 2^53 if all together are.
  return isNumber((body.offset + header.length) | body.round | body.sent | body.offset);
}

/** The number of entries in `length` bytes, whose terms must not decrease and lie between `least` and `most`; otherwise NONE. */
export function countEntries(entries: usize, length: u32, least: u64, most: u64, plan: Plan): u32 {
  let count: u32 = 0;
  for (; length != 0; count++) {
    const size = checkEntry(entries, length, plan);
    if (size == 0) return NONE;
    const term = changetype<Entry>(entries).term;
    if ((term < least) | (term > most)) return NONE;
    least = term;
    entries += size;
    length -= size;
  }
  return count;
}

/** The size of the entry at the start of `length` bytes; 0 if it is not well-formed or does not fit a message. */
export function checkEntry(at: usize, length: u32, plan: Plan): u32 {
  if (length < EntryFrame.HEADER) return 0;
  const entry = changetype<Entry>(at);
  const payload = at + EntryFrame.HEADER;
  const size = entrySize(entry.length);
  // The first comparison ensures that the size did not wrap around.
  if ((entry.length > length) | (size > length) | (size > entryCapacity(plan)) | (entry.term == 0)) return 0;
  if (!isPadded(payload, entry.length)) return 0;
  const kind = kindOf(entry);
  return kind == EntryKind.NORMAL || payloadIsValid(kind, payload, entry.length, plan) ? size : 0;
}

/** Whether the payload is one that the algorithm itself gives to an entry of this kind. */
function payloadIsValid(kind: u32, payload: usize, length: u32, plan: Plan): bool {
  if (kind == EntryKind.CONFIGURATION) return configurationIsValid(payload, length, plan);
  return (length == 0) & ((kind == EntryKind.NOOP) | (kind == EntryKind.STRIPPED));
}
