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
 * A node sends version 4 once it knows the identity, and accepts both versions. The members of a new cluster, and a node
 * that joins, do not know it yet.
 *
 * Version 5 is the same as version 4. It only keeps out releases up to 2.0.0, which would skip requests of a server's
 * log that they do not know.
 */

import type { NodeId } from "../../traits/transport.js";
import { checkCluster, NO_IDENTITY, withClusterHint } from "../cluster-identity.js";

export { formatCluster, otherCluster } from "../cluster-identity.js";

/** The version of everything after the hello: the kinds of frames and their order. */
export const PROTOCOL_VERSION = 3;
/** The longest hello payload that is read. It leaves room for later versions, which can then at least state their
 * version. */
export const MAX_HELLO_BYTES = 64;
/** The number of a hello that only asks for the peer's. It opens no connection, so it replaces none. */
export const PROBE_NUMBER = 0n;

/** The version of a hello with the identity of the cluster. Everything after the hello is as in version 3. */
const IDENTIFIED_VERSION = 4;
const UPGRADED_VERSION = 5;
const HELLO_BYTES = 32;
const IDENTIFIED_HELLO_BYTES = 40;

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
  /** The cluster's identity. It is left out while the sender does not know it. */
  readonly clusterIdentity?: bigint;
  /** Whether a sender with an identity keeps out the releases up to 2.0.0. */
  readonly isUpgraded?: boolean | undefined;
}

export function encodeHello(hello: Hello): Uint8Array {
  const { clusterIdentity = NO_IDENTITY } = hello;
  const isIdentified = clusterIdentity !== NO_IDENTITY;
  const bytes = new Uint8Array(isIdentified ? IDENTIFIED_HELLO_BYTES : HELLO_BYTES);
  const view = new DataView(bytes.buffer);
  const identifiedVersion = hello.isUpgraded === true ? UPGRADED_VERSION : IDENTIFIED_VERSION;
  view.setUint32(0, isIdentified ? identifiedVersion : hello.version, true);
  view.setUint32(4, hello.sender, true);
  view.setBigUint64(8, hello.cluster, true);
  view.setBigUint64(16, hello.incarnation, true);
  view.setBigUint64(24, hello.number, true);
  if (isIdentified) view.setBigUint64(HELLO_BYTES, clusterIdentity, true);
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
  const isIdentified = version === IDENTIFIED_VERSION || version === UPGRADED_VERSION;
  if (version !== own.version && !isIdentified) {
    return `speaks protocol version ${version}, this node version ${own.version}: run the same release on both`;
  }
  const length = isIdentified ? IDENTIFIED_HELLO_BYTES : HELLO_BYTES;
  if (payload.length !== length) return `sent a hello of ${payload.length} bytes instead of ${length}`;
  const sender = view.getUint32(4, true);
  const cluster = view.getBigUint64(8, true);
  const identity = isIdentified ? view.getBigUint64(HELLO_BYTES, true) : NO_IDENTITY;
  const foreign = checkCluster({ cluster: own.cluster, identity: ownIdentity }, { cluster, identity });
  if (foreign !== undefined) return withClusterHint(foreign);
  if (sender === 0) return "says it is node 0; ids begin at 1";
  const incarnation = view.getBigUint64(16, true);
  if (sender === own.sender && incarnation === own.incarnation) return ITSELF;
  if (sender === own.sender) return `says it is node ${sender}, as this node does: an id belongs to one node only`;
  const hello = { version, sender, cluster, incarnation, number: view.getBigUint64(24, true) };
  return isIdentified ? { ...hello, clusterIdentity: identity } : hello;
}
