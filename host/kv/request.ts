/**
 * Requests to the store that go through the log, besides the commands (command.ts): everything
 * that revisions made possible. Little-endian: the byte 3, a kind byte, the request id as a u32 node and a u64
 * number, and then by kind the fields in the order in which they are declared here. Lists have a u32 length, and so
 * have keys and values. Before an optional field, a byte says whether it is present.
 *
 * The bytes are checked to the last one: a log outlives the program that wrote it.
 */

import { FieldReader, FieldWriter } from "../base/bytes.js";
import type { AuthChange } from "./auth/auth-store.js";
import { readChange, writeChange } from "./auth/format.js";
import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  SortTarget,
  TxnOperation,
  TxnRequest,
} from "./types.js";

/** Identifies a request: every member applies it, and the one that it names responds to the client. */
export interface RequestId {
  readonly node: number;
  /** Unique on its node, even across restarts. */
  readonly number: number;
}

/** For a request that no client waits for. */
export const NOBODY: RequestId = { node: 0, number: 0 };

export type StoreRequest =
  | { readonly kind: "put"; readonly request: PutRequest }
  | { readonly kind: "deleteRange"; readonly request: DeleteRangeRequest }
  | { readonly kind: "txn"; readonly request: TxnRequest }
  | { readonly kind: "compact"; readonly revision: number }
  | { readonly kind: "grant"; readonly id: bigint; readonly ttl: number }
  | { readonly kind: "revoke"; readonly id: bigint }
  | { readonly kind: "renew"; readonly ids: readonly bigint[] }
  /** Ends each lease whose latest renewal is still the named one (leases.ts). */
  | { readonly kind: "expire"; readonly leases: readonly { readonly id: bigint; readonly renewal: number }[] }
  /** Sets the cluster's identity, if it is still `replaces`; 0n stands for none. Both are unsigned. */
  | { readonly kind: "identify"; readonly identity: bigint; readonly replaces: bigint }
  /** Skips the revisions below this one, or at least `MIN_RAISE` of them, and compacts all history. */
  | { readonly kind: "raise"; readonly revision: number }
  /** Changes who the users are, and what they may do. */
  | { readonly kind: "rules"; readonly change: AuthChange }
  /** All members have this cluster version: from here on, its requests are carried out. */
  | { readonly kind: "clusterVersion"; readonly version: number };

/** Bytes that are not a request. */
export class StoreRequestError extends Error {
  override readonly name = "StoreRequestError";
}

const FORMAT = 3;
/**
 * The highest cluster version of this program. It rises with every kind, field or length that older programs do
 * not know.
 */
export const CLUSTER_VERSION = 5;
/** The version that brought users. */
const AUTH_VERSION = 2;
/** The version that brought the cluster's identity. */
export const IDENTITY_VERSION = 4;
/** From this version on, a lease ends with all its keys in one revision, and each renewal has a number of its own. */
export const WHOLE_LEASE_VERSION = 4;
/** The version that brought the raising of the revision. */
export const RAISE_VERSION = 5;
const KINDS = [
  "put",
  "deleteRange",
  "txn",
  "compact",
  "grant",
  "revoke",
  "renew",
  "expire",
  "clusterVersion",
  "rules",
  "identify",
  "raise",
] as const;
const OPERATIONS = ["range", "put", "deleteRange", "txn"] as const;
const TARGETS = ["version", "create", "mod", "value", "lease"] as const;
const RESULTS = ["equal", "greater", "less", "notEqual"] as const;
const SORT_TARGETS: readonly SortTarget[] = ["key", "version", "create", "mod", "value"];
/** The maximum depth of nested transactions: limits the stack that they need. */
export const MAX_TXN_DEPTH = 32;

/** The cluster version that all members must have before a request is carried out. */
export function versionOf({ kind }: StoreRequest): number {
  if (kind === "clusterVersion") return 0;
  if (kind === "identify") return IDENTITY_VERSION;
  if (kind === "raise") return RAISE_VERSION;
  return kind === "rules" ? AUTH_VERSION : 1;
}

/** Whether the bytes are a request, even a damaged one. */
export function isRequest(bytes: Uint8Array): boolean {
  return bytes[0] === FORMAT;
}

/** The kind of a request, without decoding it; undefined for other bytes. */
export function kindOfRequest(bytes: Uint8Array): StoreRequest["kind"] | undefined {
  return isRequest(bytes) ? KINDS[bytes[1] ?? 0] : undefined;
}

/** Whether the bytes are the request that turns users on. Other kinds are not decoded. */
export function enablesAuth(bytes: Uint8Array): boolean {
  if (kindOfRequest(bytes) !== "rules") return false;
  const { asked } = decodeRequest(bytes);
  return asked.kind === "rules" && asked.change.kind === "enable";
}

/** @throws {StoreRequestError} if a number is out of its range */
export function encodeRequest(asked: StoreRequest, requestId: RequestId): Uint8Array {
  const writer = new RequestWriter();
  writer.u8(FORMAT);
  writer.u8(KINDS.indexOf(asked.kind));
  writer.u32(requestId.node);
  writer.u64(requestId.number);
  writeBody(writer, asked);
  if (writer.fault !== undefined) throw new StoreRequestError(writer.fault);
  return writer.finish();
}

/**
 * Decodes a request. Its keys and values share the memory of `bytes`.
 * @throws {StoreRequestError} that says what is wrong with the bytes
 */
export function decodeRequest(bytes: Uint8Array): { readonly asked: StoreRequest; readonly requestId: RequestId } {
  const reader = new RequestReader(bytes);
  if (reader.u8() !== FORMAT) reader.fail("the bytes are no request");
  const kind = reader.one(KINDS);
  const requestId = { node: reader.u32(), number: reader.u64() };
  const asked = readBody(reader, kind);
  reader.end();
  if (reader.fault !== undefined) throw new StoreRequestError(reader.fault);
  return { asked, requestId };
}

class RequestWriter extends FieldWriter {
  optional<T>(value: T | undefined, write: (value: T) => void): void {
    this.u8(Number(value !== undefined));
    if (value !== undefined) write(value);
  }

  list<T>(items: readonly T[], write: (item: T) => void): void {
    this.u32(items.length);
    for (const item of items) write(item);
  }

  /** Writes up to eight flags as one byte. */
  flags(...flags: readonly (boolean | undefined)[]): void {
    let byte = 0;
    for (let at = 0; at < flags.length; at++) if (flags[at] === true) byte |= 1 << at;
    this.u8(byte);
  }
}

class RequestReader extends FieldReader {
  one<T>(all: readonly T[]): T {
    const found = all[this.u8()];
    if (found !== undefined) return found;
    this.fail("something is of no known kind");
    const [first] = all;
    if (first === undefined) throw new RangeError("there is nothing to choose from");
    return first;
  }

  optional<T>(read: () => T): T | undefined {
    return this.u8() === 0 ? undefined : read();
  }

  list<T>(read: () => T): T[] {
    const count = this.u32();
    const items: T[] = [];
    while (items.length < count && this.fault === undefined) items.push(read());
    return items;
  }

  flags(): (at: number) => boolean {
    const byte = this.u8();
    return (at) => (byte & (1 << at)) !== 0;
  }
}

function writeBody(writer: RequestWriter, asked: StoreRequest): void {
  switch (asked.kind) {
    case "put":
      writePut(writer, asked.request);
      break;
    case "deleteRange":
      writeDeleteRange(writer, asked.request);
      break;
    case "txn":
      writeTxn(writer, asked.request, 1);
      break;
    case "compact":
    case "raise":
      writer.u64(asked.revision);
      break;
    case "grant":
      writer.i64(asked.id);
      writer.u64(asked.ttl);
      break;
    case "revoke":
      writer.i64(asked.id);
      break;
    case "renew":
      writer.list(asked.ids, (id) => writer.i64(id));
      break;
    case "expire":
      writer.list(asked.leases, ({ id, renewal }) => {
        writer.i64(id);
        writer.u64(renewal);
      });
      break;
    case "clusterVersion":
      writer.u32(asked.version);
      break;
    case "rules":
      writeChange(writer, asked.change);
      break;
    case "identify":
      writer.i64(BigInt.asIntN(64, asked.identity));
      writer.i64(BigInt.asIntN(64, asked.replaces));
      break;
  }
}

function readBody(reader: RequestReader, kind: StoreRequest["kind"]): StoreRequest {
  switch (kind) {
    case "put":
      return { kind, request: readPut(reader) };
    case "deleteRange":
      return { kind, request: readDeleteRange(reader) };
    case "txn":
      return { kind, request: readTxn(reader, 1) };
    case "compact":
    case "raise":
      return { kind, revision: reader.u64() };
    case "grant":
      return { kind, id: reader.i64(), ttl: reader.u64() };
    case "revoke":
      return { kind, id: reader.i64() };
    case "renew":
      return { kind, ids: reader.list(() => reader.i64()) };
    case "expire":
      return { kind, leases: reader.list(() => ({ id: reader.i64(), renewal: reader.u64() })) };
    case "clusterVersion":
      return { kind, version: reader.u32() };
    case "rules":
      return { kind, change: readChange(reader) };
    case "identify":
      return { kind, identity: BigInt.asUintN(64, reader.i64()), replaces: BigInt.asUintN(64, reader.i64()) };
  }
}

function writePut(writer: RequestWriter, put: PutRequest): void {
  writer.value(put.key);
  writer.value(put.value);
  writer.flags(put.prevKv, put.ignoreValue, put.ignoreLease);
  writer.i64(put.lease ?? 0n);
}

function readPut(reader: RequestReader): PutRequest {
  const key = reader.part();
  const value = reader.part();
  const flag = reader.flags();
  return { key, value, prevKv: flag(0), ignoreValue: flag(1), ignoreLease: flag(2), lease: reader.i64() };
}

function writeDeleteRange(writer: RequestWriter, { end, key, prevKv }: DeleteRangeRequest): void {
  writer.value(key);
  writer.optional(end, (bytes) => writer.value(bytes));
  writer.flags(prevKv);
}

function readDeleteRange(reader: RequestReader): DeleteRangeRequest {
  const key = reader.part();
  const end = reader.optional(() => reader.part());
  return { key, end, prevKv: reader.flags()(0) };
}

function writeRange(writer: RequestWriter, range: RangeRequest): void {
  writer.value(range.key);
  writer.optional(range.end, (bytes) => writer.value(bytes));
  writer.flags(range.countOnly, range.keysOnly, range.sort?.descending);
  writer.optional(range.sort, ({ target }) => writer.u8(SORT_TARGETS.indexOf(target)));
  for (const number of [
    range.revision,
    range.limit,
    range.minModRevision,
    range.maxModRevision,
    range.minCreateRevision,
    range.maxCreateRevision,
  ])
    writer.u64(number ?? 0);
}

function readRange(reader: RequestReader): RangeRequest {
  const key = reader.part();
  const end = reader.optional(() => reader.part());
  const flag = reader.flags();
  const target = reader.optional(() => reader.one(SORT_TARGETS));
  return {
    key,
    end,
    countOnly: flag(0),
    keysOnly: flag(1),
    sort: target === undefined ? undefined : { target, descending: flag(2) },
    revision: reader.u64(),
    limit: reader.u64(),
    minModRevision: reader.u64(),
    maxModRevision: reader.u64(),
    minCreateRevision: reader.u64(),
    maxCreateRevision: reader.u64(),
  };
}

function writeTxn(writer: RequestWriter, { compare, failure, success }: TxnRequest, depth: number): void {
  if (depth > MAX_TXN_DEPTH) {
    writer.fail(tooDeep());
    return;
  }
  writer.list(compare, (one) => writeCompare(writer, one));
  writer.list(success, (one) => writeOperation(writer, one, depth));
  writer.list(failure, (one) => writeOperation(writer, one, depth));
}

function readTxn(reader: RequestReader, depth: number): TxnRequest {
  if (depth > MAX_TXN_DEPTH) reader.fail(tooDeep());
  return {
    compare: reader.list(() => readCompare(reader)),
    success: reader.list(() => readOperation(reader, depth)),
    failure: reader.list(() => readOperation(reader, depth)),
  };
}

function tooDeep(): string {
  return `transactions stand in each other more than ${MAX_TXN_DEPTH} deep`;
}

function writeOperation(writer: RequestWriter, operation: TxnOperation, depth: number): void {
  writer.u8(OPERATIONS.indexOf(operation.kind));
  switch (operation.kind) {
    case "range":
      writeRange(writer, operation.request);
      break;
    case "put":
      writePut(writer, operation.request);
      break;
    case "deleteRange":
      writeDeleteRange(writer, operation.request);
      break;
    case "txn":
      writeTxn(writer, operation.request, depth + 1);
      break;
  }
}

function readOperation(reader: RequestReader, depth: number): TxnOperation {
  const kind = reader.one(OPERATIONS);
  switch (kind) {
    case "range":
      return { kind, request: readRange(reader) };
    case "put":
      return { kind, request: readPut(reader) };
    case "deleteRange":
      return { kind, request: readDeleteRange(reader) };
    case "txn":
      return { kind, request: readTxn(reader, depth + 1) };
  }
}

function writeCompare(writer: RequestWriter, compare: Compare): void {
  writer.value(compare.key);
  writer.optional(compare.end, (bytes) => writer.value(bytes));
  writer.u8(RESULTS.indexOf(compare.result));
  writer.u8(TARGETS.indexOf(compare.target));
  if (compare.target === "value") writer.value(compare.operand);
  else writer.i64(BigInt(compare.operand));
}

function readCompare(reader: RequestReader): Compare {
  const key = reader.part();
  const end = reader.optional(() => reader.part());
  const result = reader.one(RESULTS);
  const target = reader.one(TARGETS);
  if (target === "value") return { key, end, result, target, operand: reader.part() };
  if (target === "lease") return { key, end, result, target, operand: reader.i64() };
  return { key, end, result, target, operand: Number(reader.i64()) };
}
