/**
 * The wire format of peer requests, version 1. A packet is a message of the transport. It begins like a Raft message, so that every
 * transport can route it, but with another magic number, so that a core that gets one rejects it. Little-endian.
 *
 *   offset 0   u16  magic, the bytes "MP"
 *          2   u8   version, 1
 *          3   u8   a PacketType
 *          4   u32  code: the RequestKind of a request, the ResponseStatus of a response, otherwise 0
 *          8   u32  length of the packet
 *         12   u32  sender
 *         16   u32  receiver
 *         20   u32  group
 *         24   u64  cluster
 *         32   u64  request id, below 2^53: chosen by the requester, and repeated in every packet about the request
 *         40   u32  length of the whole payload
 *         44   u32  offset of this fragment in the payload
 *         48        the fragment
 *
 * A payload that fits one packet needs nothing more, and a small host may refuse all others with TOO_LARGE. Of a longer payload, only the
 * first fragment is sent unasked. The receiver fetches each of the others, which have the same size except for the last.
 * A fetch may name any offset.
 */

import { Header } from "../../core/abi.js";
import type { NodeId } from "../../traits/transport.js";

const MAGIC = 0x504d;
const VERSION = 1;
const REQUEST_ID = Header.term;
const TOTAL = 40;
const OFFSET = 44;
const WORD = 2 ** 32;

export const PACKET_HEADER_BYTES = 48;

/** The types of packets. None of their numbers is a kind of Raft message. */
export const PacketType = {
  REQUEST: 0x40,
  RESPONSE: 0x41,
  /** Asks for the request's fragment at the offset. */
  FETCH_REQUEST: 0x42,
  /** Asks for the response's fragment at the offset. An offset at the payload's end says that the response has arrived. */
  FETCH_RESPONSE: 0x43,
  /**
   * An *offer* repeats a payload's length while nothing is fetched. A receiver that lacks the first fragment then
   * fetches it.
   */
  OFFER_REQUEST: 0x44,
  OFFER_RESPONSE: 0x45,
} as const;

/**
 * The kind of a *probe*: an empty request with the id of an earlier one. A peer ignores it while it is receiving or
 * handling that request, and otherwise responds with UNSUPPORTED. So that response shows that a packet was lost.
 */
export const PROBE_KIND = 0;

/** The numbers of all kinds of requests. The module that handles a kind defines its payloads. */
export const RequestKind = {
  /** Intact copies of damaged records. */
  REPAIR: 1,
  /** The digest of a member's state. */
  DIGEST: 2,
  /** The identity of a member's cluster. */
  IDENTITY: 3,
  /** Has a server record that its cluster may have users. */
  RECORD_USERS: 12,
  /** Whether a server has the given voters, and no record that its cluster may have users. */
  HAS_NO_USERS_RECORD: 13,
  /** Whether a server leads a cluster that has no users, and is not getting any. */
  HAS_NO_USERS: 14,
  /** Has a server close its directory to releases that lack a cluster version. */
  PREPARE_VERSION: 15,
  /** Commands that a replica forwards to its leader. */
  FORWARD: 16,
  /** A member's release and its view of the cluster. */
  DESCRIBE: 17,
  JOIN: 18,
  LEAVE: 19,
  /** A replica's status, a change of the members, or a transfer. */
  ADMIN: 20,
  /** A replica's program, clock and recent outcomes. */
  PROGRAM: 24,
  /** Has a replica try a migration. */
  REHEARSE: 25,
  /** A piece of a replica's present state. */
  STATE: 26,
  /** Whether the sender is a member, and at which address. */
  STANDING: 28,
  /** The addresses of members that have moved. */
  ADDRESSES: 29,
  /** Kinds from 32 to 47 are those of boards. */
  BOARD: 32,
  /** Kinds from here on are free for applications. */
  APPLICATION: 256,
} as const;

export const ResponseStatus = {
  OK: 0,
  /** The peer has no handler for the kind. */
  UNSUPPORTED: 1,
  /** The peer has no room at present. */
  BUSY: 2,
  /** The request or its response exceeds the peer's limit. */
  TOO_LARGE: 3,
  /** The handler failed. The payload is the reason, in UTF-8. */
  FAILED: 4,
} as const;

/** The sender of the packets that are encoded, and the receiver of those that are decoded. */
export interface Endpoint {
  readonly cluster: bigint;
  readonly group: number;
  readonly id: NodeId;
}

export interface Packet {
  readonly type: number;
  readonly code: number;
  /** The other node: the receiver when encoding, the sender when decoding. */
  readonly peer: NodeId;
  readonly requestId: number;
  readonly total: number;
  readonly offset: number;
  readonly fragment: Uint8Array;
}

/** Whether a message of the transport belongs to a peer request, and not to Raft. */
export function isPacket(message: Uint8Array): boolean {
  return message[Header.magic] === (MAGIC & 0xff) && message[Header.magic + 1] === MAGIC >> 8;
}

export function encodePacket(own: Endpoint, packet: Packet): Uint8Array {
  const bytes = new Uint8Array(PACKET_HEADER_BYTES + packet.fragment.length);
  const view = new DataView(bytes.buffer);
  view.setUint16(Header.magic, MAGIC, true);
  view.setUint8(Header.version, VERSION);
  view.setUint8(Header.kind, packet.type);
  view.setUint32(Header.flags, packet.code, true);
  view.setUint32(Header.length, bytes.length, true);
  view.setUint32(Header.from, own.id, true);
  view.setUint32(Header.to, packet.peer, true);
  view.setUint32(Header.group, own.group, true);
  view.setBigUint64(Header.cluster, own.cluster, true);
  view.setUint32(REQUEST_ID, packet.requestId % WORD, true);
  view.setUint32(REQUEST_ID + 4, Math.floor(packet.requestId / WORD), true);
  view.setUint32(TOTAL, packet.total, true);
  view.setUint32(OFFSET, packet.offset, true);
  bytes.set(packet.fragment, PACKET_HEADER_BYTES);
  return bytes;
}

/** @returns undefined if the packet is malformed, of another version, or for another node. The fragment is not a copy. */
export function decodePacket(own: Endpoint, bytes: Uint8Array): Packet | undefined {
  if (bytes.length < PACKET_HEADER_BYTES || bytes[Header.version] !== VERSION) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const word = (at: number) => view.getUint32(at, true);
  if (word(Header.length) !== bytes.length || word(Header.to) !== own.id) return undefined;
  if (word(Header.group) !== own.group || view.getBigUint64(Header.cluster, true) !== own.cluster) return undefined;
  const packet = {
    type: view.getUint8(Header.kind),
    code: word(Header.flags),
    peer: word(Header.from),
    requestId: word(REQUEST_ID) + word(REQUEST_ID + 4) * WORD,
    total: word(TOTAL),
    offset: word(OFFSET),
    fragment: bytes.subarray(PACKET_HEADER_BYTES),
  };
  const isValid = Number.isSafeInteger(packet.requestId) && packet.offset + packet.fragment.length <= packet.total;
  return isValid && packet.peer !== 0 && packet.peer !== own.id ? packet : undefined;
}
