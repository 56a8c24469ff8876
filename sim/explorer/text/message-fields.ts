/** Fields of messages in wire form, as far as the explorer reads them. */

import { Append, AppendReply, Header, MessageFlag, MessageKind } from "../../../host/core/abi.js";

function view(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function number(bytes: Uint8Array, offset: number): number {
  return Number(view(bytes).getBigUint64(offset, true));
}

/** The entries of an Append: `count` of them after `previous`. */
export function readAppend(bytes: Uint8Array): { previous: number; count: number; commit: number } {
  return {
    previous: number(bytes, Header.size + Append.prevIndex),
    count: view(bytes).getUint32(Header.size + Append.count, true),
    commit: number(bytes, Header.size + Append.commit),
  };
}

/** Up to where an append reply says that the log is the leader's, and durable. */
export function readMatch(bytes: Uint8Array): number {
  return number(bytes, Header.size + AppendReply.match);
}

/** The name of a message in the picture. */
export type MessageName =
  | "pre-vote request"
  | "pre-vote"
  | "vote request"
  | "vote"
  | "refusal"
  | "entries"
  | "heartbeat"
  | "acknowledgement"
  | "mismatch"
  | "snapshot"
  | "snapshot reply"
  | "handover"
  | "read request"
  | "read reply";

export function nameOf(kind: number, flags: number, count: number): MessageName {
  const has = (flag: number) => (flags & flag) !== 0;
  switch (kind) {
    case MessageKind.VOTE_REQUEST:
      return has(MessageFlag.PRE_VOTE) ? "pre-vote request" : "vote request";
    case MessageKind.VOTE_REPLY:
      if (!has(MessageFlag.GRANTED)) return "refusal";
      return has(MessageFlag.PRE_VOTE) ? "pre-vote" : "vote";
    case MessageKind.APPEND:
      return count > 0 ? "entries" : "heartbeat";
    case MessageKind.APPEND_REPLY:
      return has(MessageFlag.REJECTED) ? "mismatch" : "acknowledgement";
    case MessageKind.INSTALL_SNAPSHOT:
      return "snapshot";
    case MessageKind.SNAPSHOT_REPLY:
      return "snapshot reply";
    case MessageKind.TIMEOUT_NOW:
      return "handover";
    case MessageKind.READ_REQUEST:
      return "read request";
    default:
      return "read reply";
  }
}
