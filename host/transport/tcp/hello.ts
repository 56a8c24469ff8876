/**
 * The hello: the first frame that each side of a connection sends. It prevents nodes of different clusters, or with
 * different protocols, from ever exchanging a message. It authenticates nobody, because the cluster's id is not a
 * secret.
 *
 *   offset 0   u32  protocol version; at this offset in every version, what follows may change with it
 *          4   u32  id of the sender
 *          8   u64  id of the cluster
 *         16   u64  incarnation: a number that the sender drew when it started
 *         24   u64  number of this hello among all that this incarnation has sent, from 1 on; 0 in a probe (greet.ts)
 *         32   u64  from version 4 on: the identity of the cluster (cluster-identity.ts)
 *
 * Incarnation and number decide the order of the connections between two nodes (tie-break.ts).
 *
 * A node sends version 5, with the identity 0 until it knows the real one. Release 3.0.0 accepts that, and sends version
 * 3, 4 or 5. Release 2.0.0 sends version 3 or 4 too, so its hello does not give it away. But it refuses version 5, and
 * that keeps it out.
 */

import type { NodeId } from "../../traits/transport.js";
import { checkCluster, NO_IDENTITY, withClusterHint } from "../cluster-identity.js";

export { formatCluster, otherCluster } from "../cluster-identity.js";

/** The version that this release sends. From version 3 on, everything after the hello is the same. */
export const PROTOCOL_VERSION = 5;
/** The longest hello payload that is read. It leaves room for later versions, which can then at least state their
 * version. */
export const MAX_HELLO_BYTES = 64;
/** The number of a hello that only asks for the peer's. It opens no connection, so it replaces none. */
export const PROBE_NUMBER = 0n;

const HELLO_BYTES = 40;
/** The length of a hello, for each version that is accepted. */
const BYTES_BY_VERSION = new Map([
  [3, 32],
  [4, HELLO_BYTES],
  [PROTOCOL_VERSION, HELLO_BYTES],
]);

/** A node's identity, as every hello states it. */
export interface Identity {
  readonly version: number;
  readonly sender: NodeId;
  /** The cluster's id, an unsigned 64-bit number. */
  readonly cluster: bigint;
  /** An unsigned 64-bit number that the node drew when it started. */
  readonly incarnation: bigint;
}

export interface Hello extends Identity {
  /** The sequence number of this hello among all that the sender's incarnation has sent. */
  readonly number: bigint;
  /** The cluster's identity. It is 0, or left out, while the sender does not know it. */
  readonly clusterIdentity?: bigint;
}

export function encodeHello(hello: Hello): Uint8Array {
  const bytes = new Uint8Array(HELLO_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, hello.version, true);
  view.setUint32(4, hello.sender, true);
  view.setBigUint64(8, hello.cluster, true);
  view.setBigUint64(16, hello.incarnation, true);
  view.setBigUint64(24, hello.number, true);
  view.setBigUint64(32, hello.clusterIdentity ?? NO_IDENTITY, true);
  return bytes;
}

/** The error for a connection to this node's own address, such as that of a member which this node replaces. */
export const ITSELF = "is this node itself";

/**
 * Parses a hello and compares it with this node's own.
 * @returns the hello, or why nothing may be exchanged with its sender.
 */
export function checkHello(own: Identity, payload: Uint8Array, ownIdentity = NO_IDENTITY): Hello | string {
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  if (payload.length < 4) return `sent a hello of ${payload.length} bytes`;
  const version = view.getUint32(0, true);
  const length = BYTES_BY_VERSION.get(version);
  if (length === undefined) {
    return `speaks protocol version ${version}, this node version ${own.version}: run the same release on both`;
  }
  if (payload.length !== length) return `sent a hello of ${payload.length} bytes instead of ${length}`;
  const sender = view.getUint32(4, true);
  const cluster = view.getBigUint64(8, true);
  const identity = length === HELLO_BYTES ? view.getBigUint64(32, true) : NO_IDENTITY;
  const foreign = checkCluster({ cluster: own.cluster, identity: ownIdentity }, { cluster, identity });
  if (foreign !== undefined) return withClusterHint(foreign);
  if (sender === 0) return "says it is node 0; ids begin at 1";
  const incarnation = view.getBigUint64(16, true);
  if (sender === own.sender && incarnation === own.incarnation) return ITSELF;
  if (sender === own.sender) return `says it is node ${sender}, as this node does: an id belongs to one node only`;
  return { version, sender, cluster, incarnation, number: view.getBigUint64(24, true), clusterIdentity: identity };
}
