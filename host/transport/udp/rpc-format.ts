/**
 * Requests and responses between the members of a cluster with boards. firmware/node/rpc.h has the format. They are datagrams like
 * the core's messages, and begin with a message's header that has a magic number of its own.
 */

import { Header } from "../../core/abi.js";

/** The magic number of requests and responses: the bytes "MQ" instead of a Raft message's "MR". */
const MAGIC = 0x514d;
const VERSION = 1;
/** The bit that is added to a request's kind in its response. */
const RESPONSE = 0x80;
/** The offsets of the fields that follow the message header. */
const At = { INCARNATION: 40, LANE: 48, NUMBER: 52, STATUS: 56, CODE: 60, INDEX: 64, LEADER: 72 } as const;

export const REQUEST_HEAD_BYTES = 56;
export const RESPONSE_HEAD_BYTES = 80;
/** The requests that one member may have in flight at another. */
export const RPC_LANES = 4;

export const RpcKind = {
  /** A board's status, whatever its role. The response's payload is JSON. */
  STATUS: 1,
  /** Proposes the command in the payload. The response's payload is the machine's result. */
  PROPOSE: 2,
  /** Payload: the u64 index of the configuration that is replaced, and the new one in wire form. */
  RECONFIGURE: 3,
  /** Payload: the u32 id of the next leader, 0 for the most suitable one. */
  TRANSFER: 4,
  /** An exchange of hellos. hello.ts describes the payloads of both sides. */
  HELLO: 5,
  /** Asks a node for its id. It is never sealed. */
  DISCOVER: 6,
  /** Payload: the requester's address, perhaps with {@link LEARNER_SUFFIX}. A follower responds with the leader's. */
  JOIN: 7,
  /** Payload: the SHA-256 of a machine's file. The number is an offset; the response has a chunk, and the length as its index. */
  FETCH: 8,
} as const;
export type RpcKind = (typeof RpcKind)[keyof typeof RpcKind];

/** The suffix of the address in a JOIN if the requester stays a learner. */
export const LEARNER_SUFFIX = ",learner";

/** Statuses of a response besides the core's status codes. */
export const RpcStatus = {
  /** The request may or may not have been carried out. */
  UNKNOWN: 1,
  /** Nothing was done: the leader knows a later incarnation of the requester, which is in the response's index. */
  OLD_INCARNATION: 2,
} as const;

export interface RpcRequest {
  readonly kind: number;
  readonly cluster: bigint;
  readonly from: number;
  readonly to: number;
  /** The term in which the receiver leads; 0 if that does not matter. In a response or a hello, the sender's term. */
  readonly term: number;
  /** A number that is higher each time the requester starts. */
  readonly incarnation: number;
  readonly lane: number;
  /** Number of the request on its lane; rises. */
  readonly number: number;
  readonly payload: Uint8Array;
}

export interface RpcResponse extends RpcRequest {
  /** A status code of the core, or one of {@link RpcStatus}. */
  readonly status: number;
  /** The machine's code for a command. */
  readonly code: number;
  /** The index of a command or configuration. */
  readonly index: number;
  /** The leader's id; 0 if unknown. */
  readonly leader: number;
}

/** The fields that a responder sets. The rest of the response follows from the request. */
export type RpcResult = Partial<Pick<RpcResponse, "status" | "code" | "index" | "leader" | "term" | "payload">>;

function encode(rpc: RpcRequest, kind: number, headBytes: number): Uint8Array {
  const bytes = new Uint8Array(headBytes + rpc.payload.length);
  const view = new DataView(bytes.buffer);
  view.setUint16(Header.magic, MAGIC, true);
  view.setUint8(Header.version, VERSION);
  view.setUint8(Header.kind, kind);
  view.setUint32(Header.length, bytes.length, true);
  view.setUint32(Header.from, rpc.from, true);
  view.setUint32(Header.to, rpc.to, true);
  view.setBigUint64(Header.cluster, rpc.cluster, true);
  view.setBigUint64(Header.term, BigInt(rpc.term), true);
  view.setBigUint64(At.INCARNATION, BigInt(rpc.incarnation), true);
  view.setUint32(At.LANE, rpc.lane, true);
  view.setUint32(At.NUMBER, rpc.number, true);
  bytes.set(rpc.payload, headBytes);
  return bytes;
}

export function encodeRequest(request: RpcRequest): Uint8Array {
  return encode(request, request.kind, REQUEST_HEAD_BYTES);
}

/** @param from the responder's id */
export function encodeResponse(request: RpcRequest, from: number, result: RpcResult): Uint8Array {
  const { code = 0, index = 0, leader = 0, payload = new Uint8Array(0), status = 0, term = 0 } = result;
  const bytes = encode(
    { ...request, from, to: request.from, term, payload },
    request.kind | RESPONSE,
    RESPONSE_HEAD_BYTES,
  );
  const view = new DataView(bytes.buffer);
  view.setInt32(At.STATUS, status, true);
  view.setInt32(At.CODE, code, true);
  view.setBigUint64(At.INDEX, BigInt(index), true);
  view.setUint32(At.LEADER, leader, true);
  return bytes;
}

/** Whether a message with a complete header is a request or a response, and not a message of the core. */
export function isRpc(message: DataView): boolean {
  return message.getUint16(Header.magic, true) === MAGIC;
}

/** Whether a message with a complete header asks for a chunk of a machine's file, or has one. */
export function isFetch(message: Uint8Array): boolean {
  const view = new DataView(message.buffer, message.byteOffset, message.length);
  return message.length > Header.kind && isRpc(view) && (view.getUint8(Header.kind) & ~RESPONSE) === RpcKind.FETCH;
}

function decode(message: Uint8Array, flag: number, headBytes: number): RpcRequest | undefined {
  const view = new DataView(message.buffer, message.byteOffset, message.length);
  if (message.length < headBytes || !isRpc(view) || view.getUint8(Header.version) !== VERSION) return undefined;
  const kind = view.getUint8(Header.kind);
  if ((kind & RESPONSE) !== flag || view.getUint32(Header.length, true) !== message.length) return undefined;
  const numbers = [Header.term, At.INCARNATION].map((at) => Number(view.getBigUint64(at, true)));
  const [term = 0, incarnation = 0] = numbers;
  if (!numbers.every(Number.isSafeInteger)) return undefined;
  return {
    kind: kind & ~RESPONSE,
    cluster: view.getBigUint64(Header.cluster, true),
    from: view.getUint32(Header.from, true),
    to: view.getUint32(Header.to, true),
    term,
    incarnation,
    lane: view.getUint32(At.LANE, true),
    number: view.getUint32(At.NUMBER, true),
    payload: new Uint8Array(message.subarray(headBytes)),
  };
}

/** Parses a request, and copies its payload; undefined if the message is none. */
export function decodeRequest(message: Uint8Array): RpcRequest | undefined {
  return decode(message, 0, REQUEST_HEAD_BYTES);
}

/** Parses a response, and copies its payload; undefined if the message is none. */
export function decodeResponse(message: Uint8Array): RpcResponse | undefined {
  const head = decode(message, RESPONSE, RESPONSE_HEAD_BYTES);
  if (head === undefined) return undefined;
  const view = new DataView(message.buffer, message.byteOffset, message.length);
  return {
    ...head,
    status: view.getInt32(At.STATUS, true),
    code: view.getInt32(At.CODE, true),
    index: Number(view.getBigUint64(At.INDEX, true)),
    leader: view.getUint32(At.LEADER, true),
  };
}
