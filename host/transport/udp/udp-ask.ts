/**
 * Requests and answers between a node that serves clients and a board, which serves none (firmware/node/asks.h). They
 * are datagrams like messages, and begin with a message's header with a magic number of its own. Little-endian.
 */

import { Header } from "../../core/abi.js";

/** The bytes "MQ" instead of a message's "MR". */
const MAGIC = 0x514d;
const VERSION = 1;
/** Added to a request's kind in its answer. */
const ANSWER = 0x80;
/** Offsets after the header. The request's own part begins at the payload, the answer's at the status. */
const LIFE = 40;
const LANE = 48;
const NUMBER = 52;
const PAYLOAD = 56;
const STATUS = 56;
const RESULT = 60;
const INDEX = 64;
const LEADER = 72;
const TEXT = 80;

/** Lanes that one sender has at one board: requests that may be pending at a time. */
export const ASK_LANES = 4;

export const AskKind = {
  /** The board's status, whatever its role. */
  STATUS: 1,
  /** Payload: the command. */
  PROPOSE: 2,
  /** Payload: the u64 index of the configuration that is replaced, and the new one in wire form. */
  RECONFIGURE: 3,
  /** Payload: the u32 id of the next leader, 0 for the most suitable one. */
  TRANSFER: 4,
} as const;
export type AskKind = (typeof AskKind)[keyof typeof AskKind];

/** Statuses of an answer besides the core's status codes. */
export const AskStatus = {
  /** It may or may not have been done. */
  UNKNOWN: 1,
  /** Nothing was done: the board knows a later incarnation of the sender, which is in the answer's index. */
  OLD_LIFE: 2,
} as const;

export interface Ask {
  readonly kind: AskKind;
  readonly cluster: bigint;
  readonly from: number;
  readonly to: number;
  /** The term in which the receiver leads; 0 if that does not matter. */
  readonly term: number;
  /** Higher each time the sender starts. */
  readonly life: number;
  readonly lane: number;
  /** Number of the request on its lane; rises. */
  readonly number: number;
  readonly payload: Uint8Array;
}

export interface AskAnswer {
  readonly kind: number;
  readonly from: number;
  /** The term of the node that answers. */
  readonly term: number;
  readonly life: number;
  readonly lane: number;
  readonly number: number;
  /** A status code of the core, or one of {@link AskStatus}. */
  readonly status: number;
  /** The result of a command: an answer of the firmware's store. */
  readonly result: number;
  /** The index of a command or configuration. */
  readonly index: number;
  /** 0 if unknown. */
  readonly leader: number;
  /** For STATUS: JSON. */
  readonly text: string;
}

export function encodeAsk({ cluster, from, kind, lane, life, number, payload, term, to }: Ask): Uint8Array {
  const bytes = new Uint8Array(PAYLOAD + payload.length);
  const view = new DataView(bytes.buffer);
  view.setUint16(Header.magic, MAGIC, true);
  view.setUint8(Header.version, VERSION);
  view.setUint8(Header.kind, kind);
  view.setUint32(Header.length, bytes.length, true);
  view.setUint32(Header.from, from, true);
  view.setUint32(Header.to, to, true);
  view.setBigUint64(Header.cluster, cluster, true);
  view.setBigUint64(Header.term, BigInt(term), true);
  view.setBigUint64(LIFE, BigInt(life), true);
  view.setUint32(LANE, lane, true);
  view.setUint32(NUMBER, number, true);
  bytes.set(payload, PAYLOAD);
  return bytes;
}

/** Whether a message with a complete header is a request or an answer, and not a message of the core. */
export function isAsk(message: DataView): boolean {
  return message.getUint16(Header.magic, true) === MAGIC;
}

/** Parses an answer; undefined if this node does not understand it. */
export function decodeAnswer(message: Uint8Array): AskAnswer | undefined {
  const view = new DataView(message.buffer, message.byteOffset, message.length);
  if (message.length < TEXT || !isAsk(view) || view.getUint8(Header.version) !== VERSION) return undefined;
  const kind = view.getUint8(Header.kind);
  if ((kind & ANSWER) === 0 || view.getUint32(Header.length, true) !== message.length) return undefined;
  return {
    kind: kind & ~ANSWER,
    from: view.getUint32(Header.from, true),
    term: Number(view.getBigUint64(Header.term, true)),
    life: Number(view.getBigUint64(LIFE, true)),
    lane: view.getUint32(LANE, true),
    number: view.getUint32(NUMBER, true),
    status: view.getInt32(STATUS, true),
    result: view.getInt32(RESULT, true),
    index: Number(view.getBigUint64(INDEX, true)),
    leader: view.getUint32(LEADER, true),
    text: new TextDecoder().decode(message.subarray(TEXT)),
  };
}
