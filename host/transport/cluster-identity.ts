/**
 * The two ids of a cluster, and the check that two nodes belong to the same one.
 *
 * The name is chosen by an operator, so two clusters can have the same. The identity is drawn at random when the cluster is
 * founded (node/identity-monitor.ts). Neither is a secret: they guard against stale addresses, not against attackers.
 */

/** The identity on a node that has not learned it yet. */
export const NO_IDENTITY = 0n;

export interface ClusterIds {
  /** The id made from the cluster's name: an unsigned 64-bit number. */
  readonly cluster: bigint;
  /** An unsigned 64-bit number, or {@link NO_IDENTITY}. */
  readonly identity: bigint;
}

/** Either id as people read it, wherever it is told. */
export function formatCluster(cluster: bigint): string {
  return `0x${cluster.toString(16).padStart(16, "0")}`;
}

/** Why nothing is exchanged with a node whose cluster has another name. */
export function otherCluster(theirs: bigint, own: bigint): string {
  return `belongs to cluster ${formatCluster(theirs)}, this node to cluster ${formatCluster(own)}`;
}

/**
 * Compares the ids of two nodes. A node without an identity is checked by the name, because it needs a connection to
 * learn one.
 * @returns why the other node belongs to another cluster, as the rest of a sentence about it; undefined if nothing shows that
 */
export function checkCluster(own: ClusterIds, theirs: ClusterIds): string | undefined {
  if (theirs.cluster !== own.cluster) return otherCluster(theirs.cluster, own.cluster);
  if (theirs.identity === own.identity || theirs.identity === NO_IDENTITY || own.identity === NO_IDENTITY) {
    return undefined;
  }
  const identities = `its identity is ${formatCluster(theirs.identity)}, that of this node ${formatCluster(own.identity)}`;
  return `belongs to another cluster of the same name (${identities})`;
}

/** Draws the identity of a new cluster. */
export function drawIdentity(randomBytes: (length: number) => Uint8Array): bigint {
  const identity = decodeIdentity(randomBytes(IDENTITY_BYTES));
  return identity === NO_IDENTITY ? 1n : identity;
}

const IDENTITY_BYTES = 8;

/** Little-endian. */
export function encodeIdentity(identity: bigint): Uint8Array {
  const bytes = new Uint8Array(IDENTITY_BYTES);
  new DataView(bytes.buffer).setBigUint64(0, identity, true);
  return bytes;
}

/** @returns {@link NO_IDENTITY} if the bytes have another length */
export function decodeIdentity(bytes: Uint8Array): bigint {
  if (bytes.length !== IDENTITY_BYTES) return NO_IDENTITY;
  return new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(0, true);
}
