/**
 * The log entries of a state machine with sessions: a command in an envelope that names its session. Little-endian: the
 * byte 0xE5, a version byte, a kind byte, the proposer's log time as a u64 of ms, and then by kind
 *
 *   plain       the command
 *   register    nothing; the session's id is the entry's index
 *   command     u64 session, u64 sequence, u64 lowest unacknowledged sequence, the command
 *   keepAlive   u64 session, u64 lowest unacknowledged sequence
 *   close       u64 session
 *   keyed       u8 length of the key, the key in ASCII, the command
 *
 * A command that does not begin with 0xE5 needs no envelope and belongs to no session. Anything that begins with 0xE5
 * is an envelope. So a machine that had no sessions before can read its old log, as long as none of its own commands
 * begins with this byte.
 */

import { FieldReader, FieldWriter } from "../base/bytes.js";

/** A client's request. Sequence numbers start with 1. */
export type Envelope =
  | { readonly kind: "plain"; readonly time: number; readonly command: Uint8Array }
  | { readonly kind: "register"; readonly time: number }
  | {
      readonly kind: "command";
      readonly time: number;
      readonly session: number;
      readonly sequence: number;
      /** The client has all responses below this sequence number, so they need not be stored. */
      readonly lowest: number;
      readonly command: Uint8Array;
    }
  | { readonly kind: "keepAlive"; readonly time: number; readonly session: number; readonly lowest: number }
  | { readonly kind: "close"; readonly time: number; readonly session: number }
  | { readonly kind: "keyed"; readonly time: number; readonly key: string; readonly command: Uint8Array };

/** The bytes are not an envelope, or fields do not fit one. */
export class EnvelopeError extends Error {
  override readonly name = "EnvelopeError";
}

const MARK = 0xe5;
const VERSION = 1;
const KINDS = ["plain", "register", "command", "keepAlive", "close", "keyed"] as const;

/** Longest idempotency key, in ASCII characters: its length is one byte. */
export const MAX_IDEMPOTENCY_KEY_LENGTH = 255;

/** Checks an idempotency key. Returns the error message, or undefined. */
export function checkIdempotencyKey(key: string): string | undefined {
  if (/^[!-~]{1,255}$/.test(key)) return undefined;
  return `an idempotency key has 1 to ${MAX_IDEMPOTENCY_KEY_LENGTH} visible ASCII characters without spaces`;
}

/** Whether these bytes are an envelope, valid or not. */
export function isEnvelope(bytes: Uint8Array): boolean {
  return bytes[0] === MARK;
}

/**
 * Encodes a command that belongs to no session.
 * @example
 * await node.propose(encodePlain(command));
 */
export function encodePlain(command: Uint8Array): Uint8Array {
  return isEnvelope(command) ? encodeEnvelope({ kind: "plain", time: 0, command }) : command;
}

/**
 * @throws {EnvelopeError} if a field is out of range
 * @example
 * await node.propose(encodeEnvelope({ kind: "register", time: clock.now() }));
 */
export function encodeEnvelope(envelope: Envelope): Uint8Array {
  const writer = new FieldWriter();
  writer.u8(MARK);
  writer.u8(VERSION);
  writer.u8(KINDS.indexOf(envelope.kind));
  writer.u64(envelope.time);
  const problem = checkEnvelope(envelope);
  if (problem !== undefined) writer.fail(problem);
  if ("session" in envelope) writer.u64(envelope.session);
  if ("sequence" in envelope) writer.u64(envelope.sequence);
  if ("lowest" in envelope) writer.u64(envelope.lowest);
  if ("key" in envelope) {
    writer.u8(envelope.key.length);
    writer.bytes(new TextEncoder().encode(envelope.key));
  }
  if ("command" in envelope) writer.bytes(envelope.command);
  if (writer.fault !== undefined) throw new EnvelopeError(writer.fault);
  return writer.finish();
}

/**
 * Decodes an envelope. Its command is not copied.
 * @throws {EnvelopeError} that says what is wrong with the bytes
 */
export function decodeEnvelope(bytes: Uint8Array): Envelope {
  const reader = new FieldReader(bytes);
  const mark = reader.u8();
  const version = reader.u8();
  if (mark !== MARK) reader.fail("the bytes are not an envelope");
  if (version !== VERSION) reader.fail(`the envelope has format ${version}, and this program reads ${VERSION}`);
  const envelope = readBody(reader);
  reader.end();
  const problem = reader.fault ?? checkEnvelope(envelope);
  if (problem !== undefined) throw new EnvelopeError(problem);
  return envelope;
}

function readBody(reader: FieldReader): Envelope {
  const kind = KINDS[reader.u8()];
  const time = reader.u64();
  switch (kind) {
    case "plain":
      return { kind, time, command: reader.view(reader.left) };
    case "register":
      return { kind, time };
    case "command": {
      const session = reader.u64();
      const sequence = reader.u64();
      return { kind, time, session, sequence, lowest: reader.u64(), command: reader.view(reader.left) };
    }
    case "keepAlive":
      return { kind, time, session: reader.u64(), lowest: reader.u64() };
    case "close":
      return { kind, time, session: reader.u64() };
    case "keyed":
      return { kind, time, key: readKey(reader), command: reader.view(reader.left) };
    default:
      reader.fail("the envelope is of no known kind");
      return { kind: "register", time };
  }
}

/**
 * Reads an idempotency key after its u8 length. Bytes beyond ASCII become characters that a valid key cannot contain.
 */
export function readKey(reader: FieldReader): string {
  return Reflect.apply(String.fromCharCode, undefined, reader.view(reader.u8()));
}

/** Checks the numbers and the key of an envelope. */
function checkEnvelope(envelope: Envelope): string | undefined {
  if (envelope.kind === "keyed") return checkIdempotencyKey(envelope.key);
  if ("lowest" in envelope && envelope.lowest < 1) return "sequence numbers start with 1";
  if (envelope.kind === "command" && envelope.sequence < envelope.lowest) {
    return `sequence ${envelope.sequence} is below ${envelope.lowest}, the lowest that its client has no answer to`;
  }
  return undefined;
}
