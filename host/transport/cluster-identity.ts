/**
 * The two ids of a cluster, and the check that two nodes belong to the same one.
 *
 * The name is chosen by an operator, so two clusters can have the same. The identity is drawn at random when the cluster is
 * founded (node/monitors/identity-monitor.ts). Neither is a secret: they guard against stale addresses, not against attackers.
 *
 * Members that restore a backup begin with a provisional identity: its upper half follows from the backup, and its lower half is 0. It
 * matches every identity with that upper half. Their first leader draws the lower half, so that two restores give two clusters.
 */

/** The identity on a node that has not learned it yet. */
export const NO_IDENTITY = 0n;
const HALF_BITS = 32n;
const LOWER_HALF = 0xffffffffn;
const OTHER_NAME = "belongs to cluster";
const OTHER_IDENTITY = "belongs to another cluster of the same name";

export interface ClusterIds {
  /** The id made from the cluster's name: an unsigned 64-bit number. */
  readonly cluster: bigint;
  /** An unsigned 64-bit number, or {@link NO_IDENTITY}. */
  readonly identity: bigint;
}

/** Formats a cluster's id or identity for people: 0x and 16 hexadecimal digits. */
export function formatCluster(cluster: bigint): string {
  return `0x${cluster.toString(16).padStart(16, "0")}`;
}

/** The reason for refusing a node whose cluster has another name. */
export function otherCluster(theirs: bigint, own: bigint): string {
  return `${OTHER_NAME} ${formatCluster(theirs)}, this node to cluster ${formatCluster(own)}`;
}

/** Whether a transport's reason for a refusal is that of {@link otherCluster}. */
export function isOtherCluster(reason: string): boolean {
  return reason.includes(OTHER_NAME);
}

/**
 * Compares the ids of two nodes. A node without an identity is checked by the name, because it needs a connection to
 * learn one.
 * @returns why the other node belongs to another cluster, as the rest of a sentence about it; undefined if nothing shows that
 */
export function checkCluster(own: ClusterIds, theirs: ClusterIds): string | undefined {
  if (theirs.cluster !== own.cluster) return otherCluster(theirs.cluster, own.cluster);
  if (identitiesMatch(own.identity, theirs.identity)) return undefined;
  const identities = `its identity is ${formatCluster(theirs.identity)}, that of this node ${formatCluster(own.identity)}`;
  return `${OTHER_IDENTITY} (${identities})`;
}

/** Whether a transport's reason for an unreachable peer is that of {@link checkCluster} for another identity. */
export function isIdentityMismatch(reason: string | undefined): boolean {
  return reason?.includes(OTHER_IDENTITY) === true;
}

/** Adds the likely causes and their remedies to a reason of {@link checkCluster}. */
export function withClusterHint(reason: string): string {
  if (!isIdentityMismatch(reason)) return `${reason}: check the addresses of the peers, and the cluster's name`;
  return (
    `${reason}. Members that start with empty directories may create a second cluster: one alone without join, or ` +
    "all that a list names. The first cluster may be the smaller one, so tell them apart by their data. " +
    "To save the commands that the second cluster has acknowledged, end its members with kill -9, and " +
    'list them with "metalraft inspect DIRECTORY --from 1 --json". Review each one before you send it to the first ' +
    "cluster: its ids may name other records there, and the commands of timers and outboxes must be left out. " +
    "Other causes are a wrong address, and a member from before a restore or a recovery"
  );
}

/** Whether two nodes may belong to one cluster. */
export function identitiesMatch(one: bigint, other: bigint): boolean {
  if (one === NO_IDENTITY || other === NO_IDENTITY) return true;
  return isFinal(one) && isFinal(other) ? one === other : one >> HALF_BITS === other >> HALF_BITS;
}

/** Whether an identity is known, and not provisional. */
export function isFinal(identity: bigint): boolean {
  return (identity & LOWER_HALF) !== 0n;
}

export function isProvisional(identity: bigint): boolean {
  return identity !== NO_IDENTITY && !isFinal(identity);
}

/** @param checksum an unsigned 32-bit number */
export function provisionalIdentity(checksum: number): bigint {
  return BigInt(checksum || 1) << HALF_BITS;
}

/** Draws the identity of a new cluster, or the lower half of a provisional one. */
export function drawIdentity(randomBytes: (length: number) => Uint8Array, provisional = NO_IDENTITY): bigint {
  const drawn = decodeIdentity(randomBytes(IDENTITY_BYTES));
  const identity = provisional === NO_IDENTITY ? drawn : provisional | (drawn & LOWER_HALF);
  return isFinal(identity) ? identity : identity + 1n;
}

const IDENTITY_BYTES = 8;

/** Encodes a cluster's identity as 8 bytes, little-endian. */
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
