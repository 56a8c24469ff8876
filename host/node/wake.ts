/**
 * Wakes the members of a quiescent group where the core cannot. They run no timers, and a connection that other groups
 * keep open does not tell them that one node has stopped or started again.
 */

import { Header, MessageFlag, MessageFormat, MessageKind } from "../core/abi.js";
import type { CoreNode } from "../core/node.js";
import type { NodeId } from "../traits/transport.js";

/** A denied pre-vote of term 0. Like any valid message it wakes its receiver, which then ignores it as outdated. */
export function wakeMessage({ plan }: CoreNode, from: NodeId, to: NodeId): Uint8Array {
  const bytes = new Uint8Array(Header.size);
  const view = new DataView(bytes.buffer);
  view.setUint16(Header.magic, MessageFormat.MAGIC, true);
  view.setUint8(Header.version, MessageFormat.VERSION);
  view.setUint8(Header.kind, MessageKind.VOTE_REPLY);
  view.setUint32(Header.flags, MessageFlag.PRE_VOTE, true);
  view.setUint32(Header.length, bytes.length, true);
  view.setUint32(Header.from, from, true);
  view.setUint32(Header.to, to, true);
  view.setUint32(Header.group, plan.group, true);
  view.setBigUint64(Header.cluster, plan.cluster, true);
  return bytes;
}
