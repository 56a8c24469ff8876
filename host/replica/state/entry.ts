/**
 * The log entries of a replica. Little-endian.
 *
 *   offset 0   u8   0xA7; an entry that begins otherwise is not the replica's, and is ignored
 *          1   u8   format: 1, or 2 for an entry with a caller, or 3 for a stepwise activation
 *          2   u8   an EntryKind
 *          3   u8   length of the name
 *          4   u32  seed, low word   \
 *          8   u32  seed, high word   | set by the leader
 *         12   f64  time of day, ms  /
 *         20   f64  session
 *         28   f64  sequence number
 *         36   f64  lowest sequence number that the session still waits for
 *         44        the command's name in UTF-8
 *                   in format 2: a u32 length, and the caller in CBOR
 *                   the body in CBOR
 */

import { SlabAllocator } from "../../base/slab.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import type { CommandContext } from "../../machine/machine.js";
import type { Pin } from "../../machine/pin.js";

const MARK = 0xa7;
const FORMAT = 1;
/** The format of an entry that has a caller. It needs cluster version 3. */
const FORMAT_WITH_CALLER = 2;
/** The format of a stepwise activation, laid out like format 1. It stops a member that would migrate differently. */
const FORMAT_STEPWISE = 3;
const CALLER_LENGTH_BYTES = 4;
const KIND = 2;
const NAME_LENGTH = 3;
const SEED = 4;
const TIME = 12;
const SESSION = 20;
const SEQUENCE = 28;
const LOWEST = 36;
const HEADER_BYTES = 44;
const WORD = 2 ** 32;
const NO_NAME = new Uint8Array(0);
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
/** A scratch copy of an entry's header, because a DataView of each entry costs more than the copy. */
const header = new Uint8Array(HEADER_BYTES);
const view = new DataView(header.buffer);

export const EntryKind = {
  /** A command. Body: its input. */
  COMMAND: 1,
  /** Opens a session, whose id is the entry's index. Body: a nonce by which the proposer recognizes the entry. */
  REGISTER: 2,
  /** Activates a version or a bundle. Body: an Activation (versions.ts). */
  ACTIVATE: 3,
  /** Sets the cluster's identity. Body: the new one, and the one that it replaces. */
  IDENTIFY: 4,
  /**
   * Raises the cluster version (cluster-version.ts). Body: the version. From version 6 on, the field of the caller has
   * the cluster's random key. Unlike the name and the body, that field appears in no listing and no error.
   */
  CLUSTER_VERSION: 5,
  /** A command with an idempotency key, from cluster version 2 on. deduplication.ts describes its body. */
  KEYED_COMMAND: 8,
  CLIENT_COMMAND: 9,
  CLIENT_SESSION: 10,
} as const;

/** Whether a replica submits entries of this kind in its session. */
export function isCall(kind: number): boolean {
  return kind === EntryKind.COMMAND || (kind >= EntryKind.KEYED_COMMAND && kind <= EntryKind.CLIENT_SESSION);
}

export function kindOfEntry(entry: Uint8Array): number | undefined {
  return entry[KIND];
}

export function hasCaller(entry: Uint8Array): boolean {
  return entry[1] === FORMAT_WITH_CALLER;
}

export interface Entry {
  readonly kind: number;
  readonly seedLow: number;
  readonly seedHigh: number;
  readonly time: number;
  readonly session: number;
  readonly sequence: number;
  readonly lowest: number;
  readonly name: string;
  /** The idempotency key, once it has been taken from the body. */
  readonly key?: string;
  /** The command's caller in CBOR, if it has one. Like the body, it is not a copy. */
  readonly caller: Uint8Array | undefined;
  readonly body: Uint8Array;
}

const entries = new SlabAllocator();

export function encodeEntry(
  kind: number,
  body: Uint8Array,
  name: Uint8Array = NO_NAME,
  caller?: Uint8Array,
): Uint8Array {
  const nameEnd = HEADER_BYTES + name.length;
  const bodyOffset = caller === undefined ? nameEnd : nameEnd + CALLER_LENGTH_BYTES + caller.length;
  const entry = entries.allocate(bodyOffset + body.length);
  entry[0] = MARK;
  entry[1] = caller === undefined ? FORMAT : FORMAT_WITH_CALLER;
  entry[KIND] = kind;
  entry[NAME_LENGTH] = name.length;
  entry.set(name, HEADER_BYTES);
  if (caller !== undefined) {
    viewOf(entry).setUint32(nameEnd, caller.length, true);
    entry.set(caller, nameEnd + CALLER_LENGTH_BYTES);
  }
  entry.set(body, bodyOffset);
  return entry;
}

export function encodeActivation(activation: { readonly isStepwise?: true }): Uint8Array {
  const entry = encodeEntry(EntryKind.ACTIVATE, encodeData(activation));
  if (activation.isStepwise) entry[1] = FORMAT_STEPWISE;
  return entry;
}

export function encodeClusterVersion(version: number, randomKey?: string): Uint8Array {
  const field = randomKey === undefined ? undefined : encodeData(randomKey);
  return encodeEntry(EntryKind.CLUSTER_VERSION, encodeData(version), NO_NAME, field);
}

/** The random key in an entry that raises the cluster version. It travels in the field of a command's caller. */
export function randomKeyOf({ caller }: Entry): string | undefined {
  return caller && (decodeData(caller) as string);
}

export function setSession(entry: Uint8Array, session: number, sequence: number, lowest: number): void {
  view.setFloat64(SESSION, session, true);
  view.setFloat64(SEQUENCE, sequence, true);
  view.setFloat64(LOWEST, lowest, true);
  copyFields(header, entry, SESSION, HEADER_BYTES);
}

/** Writes the time and a random seed into an entry. Only the leader does this. */
export function stamp(entry: Uint8Array, time: number, random: () => number): void {
  view.setUint32(SEED, random() * WORD, true);
  view.setUint32(SEED + 4, random() * WORD, true);
  view.setFloat64(TIME, time, true);
  copyFields(header, entry, SEED, SESSION);
}

export function isEntry(bytes: Uint8Array): boolean {
  return bytes[0] === MARK && bytes.length >= HEADER_BYTES;
}

export function isActivation(bytes: Uint8Array): boolean {
  return isEntry(bytes) && bytes[KIND] === EntryKind.ACTIVATE;
}

/** Decodes a log entry of a replica. Throws if the entry has a later format. */
export function decodeEntry(bytes: Uint8Array): Entry {
  if (bytes[1] !== FORMAT && !hasCaller(bytes) && bytes[1] !== FORMAT_STEPWISE)
    throw new Error(`the log has an entry of format ${bytes[1]}: upgrade metalraft on this member`);
  copyFields(bytes, header, KIND, HEADER_BYTES);
  const nameEnd = HEADER_BYTES + view.getUint8(NAME_LENGTH);
  const callerOffset = nameEnd + CALLER_LENGTH_BYTES;
  const bodyOffset = hasCaller(bytes) ? callerOffset + viewOf(bytes).getUint32(nameEnd, true) : nameEnd;
  return {
    kind: view.getUint8(KIND),
    seedLow: view.getUint32(SEED, true),
    seedHigh: view.getUint32(SEED + 4, true),
    time: view.getFloat64(TIME, true),
    session: view.getFloat64(SESSION, true),
    sequence: view.getFloat64(SEQUENCE, true),
    lowest: view.getFloat64(LOWEST, true),
    name: nameOf(bytes, nameEnd),
    caller: hasCaller(bytes) ? bytes.subarray(callerOffset, bodyOffset) : undefined,
    body: bytes.subarray(bodyOffset),
  };
}

let lastName = "";

/** Decodes the name in an entry, with a cache: most entries have the name of the one before. */
function nameOf(entry: Uint8Array, end: number): string {
  let isSame = end - HEADER_BYTES === lastName.length;
  for (let at = HEADER_BYTES; isSame && at < end; at++) {
    const byte = entry[at] ?? 0;
    isSame = byte < 0x80 && byte === lastName.charCodeAt(at - HEADER_BYTES);
  }
  if (!isSame) lastName = decoder.decode(entry.subarray(HEADER_BYTES, end));
  return lastName;
}

/** The context of a command. Its random generator is part of the format: each release must draw the same numbers. */
export function contextOf({ caller, seedHigh, seedLow }: Entry, index: number, now: number, pin?: Pin): CommandContext {
  let counter = 0;
  const random = () => {
    if (pin?.rules.hasKeyedRandom) return pin.fraction("context.random");
    const high = randomWord(seedLow, seedHigh, ++counter) >>> 5;
    const low = randomWord(seedLow, seedHigh, ++counter) >>> 6;
    return (high * 2 ** 26 + low) / 2 ** 53;
  };
  const uuid = pin === undefined ? refuseUuid : () => pin.uuid("context.uuid");
  return caller === undefined ? { now, index, random, uuid } : { now, index, random, uuid, caller: decodeData(caller) };
}

function refuseUuid(): never {
  throw new TypeError("context.uuid() needs this release of metalraft on all members: upgrade the others first");
}

function randomWord(seedLow: number, seedHigh: number, counter: number): number {
  return scramble(scramble(seedLow + Math.imul(counter, 0x9e3779b9)) ^ scramble(seedHigh + counter));
}

/** A bijection on 32 bits in which each input bit affects every output bit. */
export function scramble(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}

function viewOf({ buffer, byteLength, byteOffset }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength);
}

function copyFields(source: Uint8Array, target: Uint8Array, from: number, to: number): void {
  for (let at = from; at < to; at++) target[at] = source[at] ?? 0;
}
