/**
 * Messages, entries and configurations in the words of the specification (docs/spec/Raft.tla), without the parts that
 * only serve speed, such as hints, rounds and sequence numbers.
 */

import {
  Append,
  AppendReply,
  Entry,
  EntryKind,
  Header,
  InstallSnapshot,
  MemberRole,
  MessageFlag,
  MessageFormat,
  MessageKind,
  VoteRequest,
} from "../../host/core/abi.js";
import { entrySizeAt } from "../../host/core/entry.js";
import { membersOf } from "../base/messages.js";

/** A configuration as the specification has it: sets of ids, in ascending order. */
export interface SpecConfiguration {
  readonly voters: readonly number[];
  readonly outgoing: readonly number[];
  readonly learners: readonly number[];
  readonly witnesses: readonly number[];
}

export interface SpecEntry {
  readonly term: number;
  readonly kind: "command" | "noop" | "configuration";
  /** The configuration, if this is a configuration entry. */
  readonly configuration?: SpecConfiguration;
}

/** A message as the specification has it: its kind and its fields. */
export interface SpecMessage {
  readonly kind: string;
  readonly from: number;
  readonly to: number;
  readonly term: number;
  readonly [field: string]: number | string | boolean | readonly SpecEntry[];
}

/** Converts a configuration in wire form into the specification's. */
export function specConfiguration(bytes: Uint8Array): SpecConfiguration {
  const members = membersOf(bytes);
  const having = (role: number) => members.filter(({ roles }) => (roles & role) !== 0).map(({ id }) => id);
  return {
    voters: having(MemberRole.VOTER),
    outgoing: having(MemberRole.OUTGOING),
    learners: having(MemberRole.LEARNER),
    witnesses: having(MemberRole.WITNESS),
  };
}

/** Converts an entry into the specification's. A witness's copy of a command counts as the same entry. */
export function specEntry(term: number, kind: number, payload: Uint8Array): SpecEntry {
  if (kind === EntryKind.NOOP) return { term, kind: "noop" };
  if (kind !== EntryKind.CONFIGURATION) return { term, kind: "command" };
  return { term, kind: "configuration", configuration: specConfiguration(payload) };
}

/** Converts a message in wire form into the specification's. */
export function specMessage(bytes: Uint8Array): SpecMessage {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const flags = view.getUint32(Header.flags, true);
  const address = {
    from: view.getUint32(Header.from, true),
    to: view.getUint32(Header.to, true),
    term: numberAt(view, Header.term),
  };
  const pre = (flags & MessageFlag.PRE_VOTE) !== 0 ? "Pre" : "";
  const body = (field: number) => numberAt(view, Header.size + field);
  const kind = view.getUint8(Header.kind);
  switch (kind) {
    case MessageKind.VOTE_REQUEST:
      return {
        // A follower asks its leader whether it should still campaign.
        kind: pre !== "" && (flags & MessageFlag.TRANSFER) !== 0 ? "ConsentRequest" : `${pre}VoteRequest`,
        ...address,
        lastIndex: body(VoteRequest.lastIndex),
        lastTerm: body(VoteRequest.lastTerm),
      };
    case MessageKind.VOTE_REPLY:
      return { kind: `${pre}VoteReply`, ...address, granted: (flags & MessageFlag.GRANTED) !== 0 };
    case MessageKind.APPEND:
      return { kind: "Append", ...address, ...appendBody(view) };
    // For the specification, a follower's progress with a snapshot only says how far its log goes.
    case MessageKind.APPEND_REPLY:
    case MessageKind.SNAPSHOT_REPLY:
      return { kind: "AppendReply", ...address, match: body(AppendReply.match) };
    case MessageKind.INSTALL_SNAPSHOT:
      return {
        kind: "Snapshot",
        ...address,
        index: body(InstallSnapshot.index),
        indexTerm: body(InstallSnapshot.term),
      };
    case MessageKind.TIMEOUT_NOW:
      return { kind: "TimeoutNow", ...address };
    case MessageKind.READ_REQUEST:
      return { kind: "ReadRequest", ...address };
    case MessageKind.READ_REPLY:
      return { kind: "ReadReply", ...address };
    default:
      throw new RangeError(`the specification knows no message of kind ${kind}`);
  }
}

function appendBody(view: DataView) {
  const body = (field: number) => numberAt(view, Header.size + field);
  const entries: SpecEntry[] = [];
  let offset: number = MessageFormat.APPEND;
  for (let i = 0; i < view.getUint32(Header.size + Append.count, true); i++) {
    const length = view.getUint32(offset + Entry.length, true);
    const payload = new Uint8Array(view.buffer, view.byteOffset + offset + Entry.size, length);
    entries.push(specEntry(numberAt(view, offset + Entry.term), view.getUint8(offset + Entry.kind), payload));
    offset += entrySizeAt(view, offset);
  }
  return {
    prevIndex: body(Append.prevIndex),
    prevTerm: body(Append.prevTerm),
    entries,
    commit: body(Append.commit),
  };
}

function numberAt(view: DataView, offset: number): number {
  return Number(view.getBigUint64(offset, true));
}
