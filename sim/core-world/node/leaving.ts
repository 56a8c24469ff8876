/** The checks of an outgoing message: its claims must be true, and durable on its sender. */

import { AppendReply, Header, MessageFlag, MessageKind, SnapshotReply } from "../../../host/core/abi.js";
import type { SimulatedNode } from "../context.js";
import { type Envelope, kindOf } from "../network.js";

/**
 * Checks a message of a node. Pre-votes and their requests depend on nothing durable, but not every node may grant
 * one. An acknowledgement of an Append and one of a chunk are checked by the same match index.
 */
export function checkLeaving(node: SimulatedNode, envelope: Envelope): void {
  const { id, disk } = node;
  const { rules } = node.context;
  const { words } = envelope;
  const kind = kindOf(envelope);
  const flags = words[Header.flags >> 2] as number;
  if ((flags & MessageFlag.PRE_VOTE) !== 0) {
    if ((flags & MessageFlag.GRANTED) !== 0) rules.leaderStickiness.grantsPreVote(id, envelope.to);
    return;
  }
  const term = numberAt(words, Header.term);
  rules.barrier.showsTerm(id, term, disk.term);
  if (kind === MessageKind.VOTE_REQUEST || (flags & MessageFlag.GRANTED) !== 0) {
    const candidate = kind === MessageKind.VOTE_REQUEST ? id : envelope.to;
    rules.barrier.showsVote(id, term, candidate, disk.term, disk.vote);
    rules.votes.gives(id, term, candidate);
  } else if (kind === MessageKind.APPEND_REPLY) {
    checkAcknowledgement(node, envelope.to, term, numberAt(words, Header.size + AppendReply.match));
  } else if (kind === MessageKind.SNAPSHOT_REPLY) {
    checkAcknowledgement(node, envelope.to, term, numberAt(words, Header.size + SnapshotReply.match));
  }
}

function checkAcknowledgement(node: SimulatedNode, to: number, term: number, match: number): void {
  const { rules } = node.context;
  const { durable } = node.disk;
  rules.barrier.acknowledges(node.id, match, durable.last);
  const leader = node.context.node(to);
  if (match === 0 || !leader.leads || leader.core.state.term !== term) return;
  rules.acknowledged.acknowledges(node.id, match, durable.at(match), to, leader.disk.written.at(match));
}

/** A u64 in a message. */
function numberAt(words: Int32Array, offset: number): number {
  return (words[(offset >> 2) + 1] as number) * 2 ** 32 + ((words[offset >> 2] as number) >>> 0);
}
