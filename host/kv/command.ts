/**
 * Commands of the key-value state machine, and their bytes in the log. Little-endian: a version byte, in version 2 a u32
 * limit, a kind byte, and then by kind
 *
 *   put      key, value
 *   delete   key
 *   get      key
 *   txn      u16 count of comparisons, each: u8 what is compared, key, and the value, the u64 index, or a u16 count of
 *            indexes and as many u64; u16 count of operations, each: u8 kind (put or delete), key, and the value of a put
 *
 * A key is a u16 length and that many bytes of UTF-8; a value is a u32 length and that many bytes. The bytes are
 * checked to the last one: a log outlives the program that wrote it.
 *
 * The limit is for clusters in which a member has little memory: the store may not have more bytes after the command than
 * it says (see store.ts for how they are counted). It is part of the command, so every member, however much it could hold,
 * refuses the same ones.
 */

import { ByteReader, ByteWriter, MAX_ASCII, MAX_KEY_BYTES } from "./bytes.js";

export { MAX_KEY_BYTES };

/** The conditions for a key in a transaction. */
export type KvCompare =
  | { readonly kind: "value"; readonly key: string; readonly value: Uint8Array }
  | { readonly kind: "absent"; readonly key: string }
  | { readonly kind: "modIndex"; readonly key: string; readonly modIndex: number }
  /**
   * Whether the entry that last set the key is one of these; 0 stands for a missing key. Only after the
   * cluster has agreed that all members understand it.
   */
  | { readonly kind: "modIndexIn" | "modIndexNotIn"; readonly key: string; readonly modIndexes: readonly number[] };

export type KvOperation =
  | { readonly kind: "put"; readonly key: string; readonly value: Uint8Array }
  | { readonly kind: "delete"; readonly key: string };

export type KvCommand =
  | KvOperation
  | { readonly kind: "get"; readonly key: string }
  /** Carries out `then` if all of `compare` are true; otherwise does nothing. */
  | { readonly kind: "txn"; readonly compare: readonly KvCompare[]; readonly then: readonly KvOperation[] };

/** Bytes that are not a command, or a command that breaks a limit. */
export class KvCommandError extends Error {
  override readonly name = "KvCommandError";
}

const VERSION = 1;
/** The format version of a command with a size limit for the store. */
const LIMITED_VERSION = 2;
/**
 * The maximum number of comparisons, and of operations, in a transaction: this limits the time for applying one
 * command.
 */
export const MAX_TXN_PARTS = 1024;

/** Why a command with an unknown comparison is rejected. */
export const UNKNOWN_COMPARISON = "a comparison is of no known kind";

const KINDS = ["put", "delete", "get", "txn"] as const;
const PUT = 0;
/** Where the key of a put begins, after version, kind and its length. */
const KEY_START = 4;
/** The size of a value's length field. */
const LENGTH_BYTES = 4;
const COMPARISONS = ["value", "absent", "modIndex", "modIndexIn", "modIndexNotIn"] as const;

/**
 * Encodes a command.
 * @throws {KvCommandError} if it breaks a limit
 * @example
 * await node.propose(encodeCommand({ kind: "put", key: "colour", value: new TextEncoder().encode("blue") }));
 */
export function encodeCommand(command: KvCommand): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(VERSION);
  return finish(writer, command);
}

/**
 * Encodes a command that is refused if the store would have more than `limit` bytes.
 * @throws like {@link encodeCommand}
 * @example
 * await node.propose(encodeLimited({ kind: "put", key: "colour", value }, 64 << 20));
 */
export function encodeLimited(command: KvCommand, limit: number): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(LIMITED_VERSION);
  writer.u32(limit);
  return finish(writer, command);
}

/** Whether the bytes are a command with a limit, according to their beginning. */
export function isLimited(bytes: Uint8Array): boolean {
  return bytes[0] === LIMITED_VERSION;
}

/**
 * Whether a command uses comparisons that boards lack. It is refused until the log says that all members
 * understand requests (request.ts).
 */
export function isLater(command: KvCommand): boolean {
  return (
    command.kind === "txn" && command.compare.some(({ kind }) => kind === "modIndexIn" || kind === "modIndexNotIn")
  );
}

function finish(writer: ByteWriter, command: KvCommand): Uint8Array {
  if (command.kind === "txn") {
    writer.u8(KINDS.indexOf("txn"));
    writeParts(writer, command.compare, writeCompare);
    writeParts(writer, command.then, writeOperation);
  } else {
    writeOperation(writer, command);
  }
  if (writer.fault !== undefined) throw new KvCommandError(writer.fault);
  return writer.finish();
}

/**
 * Decodes a command; values are copied.
 * @throws {KvCommandError} that says what is wrong with the bytes
 */
export function decodeCommand(bytes: Uint8Array): KvCommand {
  return decodeLimited(bytes).command;
}

/**
 * Decodes a command and its limit, which is infinite if it has none.
 * @throws like {@link decodeCommand}
 */
export function decodeLimited(bytes: Uint8Array): { readonly command: KvCommand; readonly limit: number } {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== VERSION && version !== LIMITED_VERSION) {
    reader.fail(`the command has format ${version}, and this program reads ${VERSION} and ${LIMITED_VERSION}`);
  }
  const limit = version === LIMITED_VERSION ? reader.u32() : Number.POSITIVE_INFINITY;
  const command = readBody(reader);
  reader.end();
  if (reader.fault !== undefined) throw new KvCommandError(reader.fault);
  return { command, limit };
}

/** Key and value of a put. */
export interface PlainPut {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * The fast path of decoding: the key and value of a put with an ASCII key and no limit, as views of `bytes`. Undefined
 * for all other commands, which {@link decodeLimited} reads.
 */
export function plainPut(bytes: Uint8Array): PlainPut | undefined {
  if (bytes[0] !== VERSION || bytes[1] !== PUT) return undefined;
  const keyEnd = KEY_START + ((bytes[2] ?? 0) | ((bytes[3] ?? 0) << 8));
  const start = keyEnd + LENGTH_BYTES;
  if (keyEnd === KEY_START || keyEnd > KEY_START + MAX_KEY_BYTES || start > bytes.length) return undefined;
  let length = 0;
  for (let at = start - 1; at >= keyEnd; at--) length = length * 256 + (bytes[at] ?? 0);
  if (start + length !== bytes.length) return undefined;
  for (let at = KEY_START; at < keyEnd; at++) if ((bytes[at] ?? 0) > MAX_ASCII) return undefined;
  return { key: bytes.subarray(KEY_START, keyEnd), value: bytes.subarray(start) };
}

function readBody(reader: ByteReader): KvCommand {
  const kind = KINDS[reader.u8()];
  switch (kind) {
    case "put":
      return { kind, key: reader.key(), value: reader.value() };
    case "txn": {
      const compare = readParts(reader, readCompare);
      const operations = readParts(reader, readOperation);
      return { kind, compare, then: operations };
    }
    case "delete":
    case "get":
      return { kind, key: reader.key() };
    default:
      reader.fail("the command is of no known kind");
      return { kind: "get", key: "" };
  }
}

function writeParts<T>(writer: ByteWriter, parts: readonly T[], write: (writer: ByteWriter, part: T) => void): void {
  if (parts.length > MAX_TXN_PARTS) writer.fail(tooManyParts(parts.length));
  writer.u16(parts.length);
  for (const part of parts) write(writer, part);
}

function readParts<T>(reader: ByteReader, read: (reader: ByteReader) => T): T[] {
  const count = reader.u16();
  if (count > MAX_TXN_PARTS) reader.fail(tooManyParts(count));
  const parts: T[] = [];
  while (parts.length < count && reader.fault === undefined) parts.push(read(reader));
  return parts;
}

function tooManyParts(count: number): string {
  return `a transaction has ${count} parts of a kind, and may have ${MAX_TXN_PARTS}`;
}

function writeOperation(writer: ByteWriter, operation: Exclude<KvCommand, { readonly kind: "txn" }>): void {
  writer.u8(KINDS.indexOf(operation.kind));
  writer.key(operation.key);
  if (operation.kind === "put") writer.value(operation.value);
}

function readOperation(reader: ByteReader): KvOperation {
  const kind = KINDS[reader.u8()];
  if (kind === "put") return { kind, key: reader.key(), value: reader.value() };
  if (kind !== "delete") reader.fail("a transaction holds something else than puts and deletes");
  return { kind: "delete", key: reader.key() };
}

function writeCompare(writer: ByteWriter, compare: KvCompare): void {
  writer.u8(COMPARISONS.indexOf(compare.kind));
  writer.key(compare.key);
  if (compare.kind === "value") writer.value(compare.value);
  if (compare.kind === "modIndex") writer.u64(compare.modIndex);
  if ("modIndexes" in compare) writeParts(writer, compare.modIndexes, (to, index) => to.u64(index));
}

function readCompare(reader: ByteReader): KvCompare {
  const kind = COMPARISONS[reader.u8()];
  if (kind === "value") return { kind, key: reader.key(), value: reader.value() };
  if (kind === "modIndex") return { kind, key: reader.key(), modIndex: reader.u64() };
  if (kind === "modIndexIn" || kind === "modIndexNotIn") {
    return { kind, key: reader.key(), modIndexes: readParts(reader, (from) => from.u64()) };
  }
  if (kind !== "absent") reader.fail(UNKNOWN_COMPARISON);
  return { kind: "absent", key: reader.key() };
}
