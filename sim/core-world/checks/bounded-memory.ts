/**
 * The check, after each flush, that a host's memory for a node stays within bounds that follow from its plan. The core
 * has no allocator, so only what its host keeps for it could grow: messages that wait for writes, reads that wait for a
 * response, and entries that clients wait for.
 *
 * The node does not decide how long a disk takes. So messages may wait as long as writes do, and each input during
 * that time may add one for each peer: a response, or what a timer sends. Beyond that, one in-flight window of
 * messages may wait, and no more.
 */

import { EntryFrame, MessageKind } from "../../../host/core/abi.js";
import type { SimNode } from "../sim-node.js";

/** The allowance for messages to a peer beyond its in-flight window: one of each kind. */
const KINDS = Object.keys(MessageKind).length;
/** The limit on reads that wait on a node: several times the number of clients, each of which waits for one. */
const MAX_READS = 256;
const RULE = "bounded memory";

export function checkMemory(node: SimNode): void {
  checkMessages(node);
  const { context, core, id, pendingReads, plan } = node;
  if (pendingReads.count > MAX_READS) context.report(RULE, `${pendingReads.count} reads wait on node ${id}`);
  const { commit, last } = core.state;
  // Commands fill the window. A change of members, of which only one can be pending, makes room for itself there. It
  // pushes out as many of the shortest entries as fit into its bytes.
  const room = plan.windowEntries + plan.maxMessage / EntryFrame.HEADER;
  if (!node.leads || last - commit <= room) return;
  const own = ownUncommitted(node);
  if (own > room) {
    context.report(RULE, `leader ${id} took ${own} entries that are not committed, and has room for ${room}`);
  }
}

function checkMessages({ context, disk, held, heldInputs, id, plan, sent }: SimNode): void {
  const window = plan.inflightMessages + KINDS;
  const peers = plan.nodes - 1;
  if (sent > peers * window) {
    context.report(RULE, `node ${id} sends ${sent} messages at once, where ${peers * window} may be`);
  }
  const [oldest] = held;
  if (oldest === undefined) return;
  if (oldest.awaits <= disk.done) context.report(RULE, `node ${id} holds a message that waits for nothing`);
  const max = peers * (window + heldInputs);
  if (held.length > max) context.report(RULE, `node ${id} holds ${held.length} messages, where ${max} may be`);
}

/** How many entries of a leader's own term are not committed: those that it accepted. */
function ownUncommitted({ context, core, disk }: SimNode): number {
  const { commit, term } = core.state;
  const { written } = disk;
  let index = written.last;
  while (index > commit && context.tree.term(written.at(index)) === term) index--;
  return written.last - index;
}
