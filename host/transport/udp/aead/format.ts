/**
 * The format of AEAD-encrypted datagrams, little-endian. A holder of the cluster's key can act as any of its nodes;
 * nobody else can make, read or change a datagram.
 *
 * Two nodes agree on a session first. Its keys depend on a random number of either side, so that nothing recorded earlier fits
 * it, not even if a node has forgotten all its sessions.
 *
 *   offset 0   u32  magic, the bytes "MRS" and 0x01
 *          4   u32  kind: 1 requests a session, 2 agrees to it, 3 is a message within one
 *
 *   kinds 1 and 2                                      kind 3
 *          8   u32  id of the key                             8   u32  id of the session
 *         12   u32  sender                                   12   u64  number of the message in its direction, from 1 on
 *         16   u32  receiver                                 20        the message, encrypted
 *         20        the initiator's challenge, 16 bytes     end - 16   tag
 *         36        the other node's random number; 0 in kind 1
 *         52        HMAC of all before, 16 bytes
 *
 * Encrypted with ChaCha20-Poly1305 (RFC 8439); the nonce is four zeros and the message's number, the bytes before the message
 * are authenticated with it. With K the key, C the cluster (u64), and HMAC that of SHA-256:
 *
 *   handshakes   HMAC(K, "metalraft handshake" C), of which a tag is the first 16 bytes of HMAC(that, all before)
 *   a session    S = HMAC(K, "metalraft session" C, initiator (u32), other (u32), both random numbers)
 *                initiator's key HMAC(S, 0x01), the other's HMAC(S, 0x02), id: the first 4 bytes of HMAC(S, 0x03)
 */

import { createCipheriv, createDecipheriv, createHmac, timingSafeEqual } from "node:crypto";
import { type NodeId, TransportError } from "../../../traits/transport.js";
import type { ClusterKey } from "./keys.js";

export const KIND = { request: 1, agree: 2, message: 3 } as const;
export const RANDOM_BYTES = 16;
/** The bytes that encryption adds to a message. */
export const SEAL_BYTES = 36;

const MAGIC = 0x0153524d;
const TAG_BYTES = 16;
const HANDSHAKE_BYTES = 68;
const MESSAGE_OFFSET = 20;
const CIPHER = "chacha20-poly1305";

export interface Handshake {
  readonly kind: typeof KIND.request | typeof KIND.agree;
  readonly key: ClusterKey;
  readonly sender: NodeId;
  readonly receiver: NodeId;
  /** The random numbers of the initiator and of the other node. */
  readonly challenge: Uint8Array;
  readonly agreed: Uint8Array;
}

export interface SessionKeys {
  readonly id: number;
  readonly initiator: Uint8Array;
  readonly other: Uint8Array;
}

/** The kind of a sealed datagram; undefined if it is none. */
export function sealedKind(datagram: Uint8Array): number | undefined {
  if (datagram.length < HANDSHAKE_BYTES - RANDOM_BYTES - TAG_BYTES) return undefined;
  const view = viewOf(datagram);
  return view.getUint32(0, true) === MAGIC ? view.getUint32(4, true) : undefined;
}

export function encodeHandshake(cluster: bigint, handshake: Handshake): Uint8Array {
  const { agreed, challenge, key, kind, receiver, sender } = handshake;
  const datagram = new Uint8Array(HANDSHAKE_BYTES);
  const view = viewOf(datagram);
  for (const [at, value] of [MAGIC, kind, key.id, sender, receiver].entries()) view.setUint32(4 * at, value, true);
  datagram.set(challenge, 20);
  datagram.set(agreed, 36);
  datagram.set(handshakeTag(cluster, key, datagram), 52);
  return datagram;
}

/** @returns the handshake, or why it is not to be trusted */
export function decodeHandshake(
  cluster: bigint,
  keys: readonly ClusterKey[],
  datagram: Uint8Array,
): Handshake | string {
  if (datagram.length !== HANDSHAKE_BYTES) return "it was cut on its way";
  const view = viewOf(datagram);
  const key = keys.find(({ id }) => id === view.getUint32(8, true));
  if (key === undefined) return "it was sealed with a key that this node does not have";
  if (!timingSafeEqual(datagram.subarray(52), handshakeTag(cluster, key, datagram))) return "it is forged, or damaged";
  return {
    kind: view.getUint32(4, true) === KIND.request ? KIND.request : KIND.agree,
    key,
    sender: view.getUint32(12, true),
    receiver: view.getUint32(16, true),
    challenge: datagram.slice(20, 36),
    agreed: datagram.slice(36, 52),
  };
}

/** The keys of the session to which a handshake of kind `agree` agrees. */
export function sessionKeys(
  cluster: bigint,
  { agreed, challenge, key, receiver, sender }: Omit<Handshake, "kind">,
): SessionKeys {
  const nodes = new Uint8Array(8);
  viewOf(nodes).setUint32(0, receiver, true);
  viewOf(nodes).setUint32(4, sender, true);
  const secret = hmac(key.bytes, "metalraft session", clusterBytes(cluster), nodes, challenge, agreed);
  const [initiator, other, id] = [1, 2, 3].map((label) => hmac(secret, Uint8Array.of(label)));
  if (initiator === undefined || other === undefined || id === undefined) throw new Error("a session has three keys");
  return { id: id.readUInt32LE(), initiator, other };
}

export function sealMessage(session: number, key: Uint8Array, number: number, message: Uint8Array): Uint8Array {
  const datagram = new Uint8Array(message.length + SEAL_BYTES);
  const view = viewOf(datagram);
  view.setUint32(0, MAGIC, true);
  view.setUint32(4, KIND.message, true);
  view.setUint32(8, session, true);
  view.setBigUint64(12, BigInt(number), true);
  const cipher = createCipheriv(CIPHER, key, nonceOf(datagram), { authTagLength: TAG_BYTES });
  cipher.setAAD(datagram.subarray(0, MESSAGE_OFFSET), { plaintextLength: message.length });
  datagram.set(cipher.update(message), MESSAGE_OFFSET);
  cipher.final();
  datagram.set(cipher.getAuthTag(), MESSAGE_OFFSET + message.length);
  return datagram;
}

/** Session and number of a sealed message: not to be trusted before it has been opened. */
export function messageHead(datagram: Uint8Array): { readonly session: number; readonly number: number } {
  const view = viewOf(datagram);
  return { session: view.getUint32(8, true), number: Number(view.getBigUint64(12, true)) };
}

/** Decrypts a datagram's message into a new buffer; undefined if it is forged or damaged. */
export function openMessage(key: Uint8Array, datagram: Uint8Array): Uint8Array | undefined {
  const end = datagram.length - TAG_BYTES;
  const decipher = createDecipheriv(CIPHER, key, nonceOf(datagram), { authTagLength: TAG_BYTES });
  decipher.setAAD(datagram.subarray(0, MESSAGE_OFFSET), { plaintextLength: end - MESSAGE_OFFSET });
  decipher.setAuthTag(datagram.subarray(end));
  const message = new Uint8Array(decipher.update(datagram.subarray(MESSAGE_OFFSET, end)));
  try {
    decipher.final();
    return message;
  } catch {
    return undefined;
  }
}

function nonceOf(datagram: Uint8Array): Uint8Array {
  const nonce = new Uint8Array(12);
  nonce.set(datagram.subarray(12, MESSAGE_OFFSET), 4);
  return nonce;
}

function handshakeTag(cluster: bigint, key: ClusterKey, datagram: Uint8Array): Uint8Array {
  const secret = hmac(key.bytes, "metalraft handshake", clusterBytes(cluster));
  return hmac(secret, datagram.subarray(0, 52)).subarray(0, TAG_BYTES);
}

function hmac(key: Uint8Array, ...parts: readonly (string | Uint8Array)[]): Buffer {
  const state = createHmac("sha256", key);
  for (const part of parts) state.update(part);
  return state.digest();
}

function clusterBytes(cluster: bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  viewOf(bytes).setBigUint64(0, cluster, true);
  return bytes;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** @throws {TransportError} if the runtime lacks the cipher. A node would otherwise start, and never hear a peer */
export function expectCipher(): void {
  try {
    sealMessage(0, new Uint8Array(32), 0, new Uint8Array(1));
  } catch (cause) {
    const problem = `UDP with a key needs the cipher ${CIPHER}, which this runtime lacks, as Bun does`;
    throw new TransportError(`${problem}: run this member on Node`, { cause });
  }
}
