/**
 * Applies a command once, although its caller sends it to several members. The caller names it by an idempotency key, or by a number in a session.
 * Either stands in the entry's body, before the input:
 *
 *   KEYED_COMMAND    u32 1 if a new key has room (set by the leader), u32 keys.maxBytes, u64 lifetime in ms,
 *                    u32 × 2 hash of the input, u8 length of the key, the key
 *   CLIENT_COMMAND   u64 session, u64 sequence number, u64 lowest sequence number that the client still waits for
 *   CLIENT_SESSION   u64 session, and no input. A recovery's stand-in lists any number, and belongs to no replica's session
 *
 * Whether a command runs follows from the log alone. It depends neither on a member's settings, which the entry carries, nor on the stored
 * responses, which a member may lack or word differently.
 *
 * A key is bound to its command, its input and its caller. A response in a client's session is bound to its caller.
 *
 * A snapshot has frames, each with a u32 length: one with the sessions, any number with a u64 lifetime and some of its keys, and an empty one.
 */

import { concat, FieldReader, FieldWriter } from "../../base/bytes.js";
import type { ByteReader } from "../../machine/byte-stream.js";
import { hashOf } from "../../machine/equality.js";
import { readKey } from "../../session/envelope.js";
import { KeyTable } from "../../session/key-table.js";
import { SESSION_LIMITS, type SessionLimits } from "../../session/limits.js";
import { type Admission, SessionTable } from "../../session/session-table.js";
import { bindResponse, fingerprintOf, unbindResponse } from "./callers.js";
import { ClusterVersion } from "./cluster-version.js";
import { type Entry, EntryKind } from "./entry.js";
import { encodeRejection, encodeResponse } from "./outcome.js";

/** How long idempotency keys are kept, and how much memory they may take. */
export interface KeySettings {
  /** How long a key is kept, in ms. Default 86,400,000 (one day). */
  readonly lifetime?: number | undefined;
  /** The memory for keys and their outcomes. At this limit, new keys fail with a KeyLimitError. Default 128 MiB. */
  readonly maxBytes?: number | undefined;
}

/** A command's place in the session of a client. */
export interface Ticket {
  readonly session: number;
  readonly sequence: number;
  readonly lowest: number;
}

/** The response to a command that must not run; or the command, and the function that stores its response. */
export type Decision =
  | { readonly response: Uint8Array }
  | { readonly entry: Entry; readonly keep: (response: Uint8Array | null) => void };

export const DEFAULT_KEY_LIFETIME = 86_400_000;
export const DEFAULT_KEY_BYTES = 128 << 20;
/** The memory of a stored key besides its characters and its response. */
export const BYTES_PER_KEY = 512;
const HASH_BYTES = 8;
/** The size of the numbers at the start of the body of a keyed command or a client's command. */
const FIELD_BYTES = 24;
/** With each run of a command, the expected size of its outcome falls to this share, unless the outcome was larger. */
const DECAY = 0.99;
const UNLIMITED = Number.POSITIVE_INFINITY;

/** The limits of clients' sessions. All members must agree on them, so they are part of the format. */
const CLIENT_LIMITS: SessionLimits = {
  ...SESSION_LIMITS,
  maxSessions: 16_384,
  sessionLifetime: 3_600_000,
  maxResponses: 4096,
  maxSessionBytes: UNLIMITED,
};
/** The memory for all clients' responses. Above it, those of the least recently used sessions are dropped. */
const MAX_CLIENT_BYTES = 64 << 20;
const encoder = new TextEncoder();

/** Encodes a command with an idempotency key. `given` is the input before its schema, whose defaults may vary. */
export function encodeKeyedCommand(
  key: string,
  given: unknown,
  input: Uint8Array,
  settings: KeySettings = {},
): Uint8Array {
  const { lifetime = DEFAULT_KEY_LIFETIME, maxBytes = DEFAULT_KEY_BYTES } = settings;
  const { high, low } = hashOf(given);
  const body = new FieldWriter();
  body.u32(0);
  body.u32(maxBytes);
  body.u64(lifetime);
  body.u32(low >>> 0);
  body.u32(high >>> 0);
  body.u8(key.length);
  body.latin1(key);
  body.bytes(input);
  return body.finish();
}

export function keyFieldsOf(entry: Entry) {
  const body = new FieldReader(entry.body);
  return {
    hasRoom: body.u32() === 1,
    maxBytes: body.u32(),
    lifetime: body.u64(),
    hash: body.view(HASH_BYTES),
    key: readKey(body),
  };
}

export function markRoom({ body }: Entry, hasRoom: boolean): void {
  body[0] = Number(hasRoom);
}

export function encodeClientCommand({ lowest, sequence, session }: Ticket, input: Uint8Array): Uint8Array {
  const body = new FieldWriter();
  for (const field of [session, sequence, lowest]) body.u64(field);
  body.bytes(input);
  return body.finish();
}

export function encodeClientSession(...sessions: number[]): Uint8Array {
  const body = new FieldWriter();
  for (const session of sessions) body.u64(session);
  return body.finish();
}

/** The sessions of clients that an entry opens or uses. */
export function clientSessionsOf({ body, kind }: Entry): number[] {
  const reader = new FieldReader(body);
  if (kind === EntryKind.CLIENT_COMMAND) return [reader.u64()];
  return kind === EntryKind.CLIENT_SESSION ? Array.from({ length: body.length / 8 }, () => reader.u64()) : [];
}

/** The encoded input of a command of any kind. */
export function inputOf({ body, kind }: Entry): Uint8Array {
  if (kind === EntryKind.COMMAND) return body;
  return body.subarray(kind === EntryKind.KEYED_COMMAND ? FIELD_BYTES + 1 + (body[FIELD_BYTES] ?? 0) : FIELD_BYTES);
}

export class Deduplication {
  /** By keyed command, the size to expect of its outcome. It is not replicated. */
  readonly outcomeBytes = new Map<string, number>();
  /** The idempotency keys by their lifetime, so that a key keeps its own when the setting changes. */
  readonly #keys = new Map<number, KeyTable>();
  readonly #clients = new SessionTable(CLIENT_LIMITS);

  get isEmpty(): boolean {
    return this.#clients.size + this.#keys.size === 0;
  }

  /** The sessions and keys as they are now, in pieces that are made on demand. */
  save(): Iterable<Uint8Array> {
    return framesOf(
      this.#clients.pieces(),
      Array.from(this.#keys, ([lifetime, table]) => [lifetime, table.frames()]),
    );
  }

  /** Reads the result of {@link save} at the log time `now` into empty tables. */
  async load(stream: ByteReader, now: number): Promise<void> {
    let frame = new FieldReader(await stream.value());
    this.#clients.read(frame, now);
    while (frame.fault === undefined) {
      frame = new FieldReader(await stream.value());
      if (frame.left === 0) return;
      this.#tableOf(frame.u64()).read(frame, now);
    }
    throw new Error(`the snapshot's keys cannot be read: ${frame.fault}`);
  }

  /** The memory of the keys that have not expired by a time. */
  keyBytesAt(time: number): number {
    const usages = Array.from(this.#keys.values(), (table) => table.usageAt(Math.floor(time)));
    return usages.reduce((sum, { bytes, size }) => sum + size * BYTES_PER_KEY + bytes, 0);
  }

  /** Decides whether a command runs, or gets a stored response. If `isOff`, no new key is stored, for a retry. */
  decide(entry: Entry, time: number, clusterVersion: number, isOff = false): Decision {
    const now = Math.floor(time);
    if (entry.kind === EntryKind.KEYED_COMMAND) return this.#decideByKey(entry, now, clusterVersion, isOff);
    const body = new FieldReader(entry.body);
    const session = body.u64();
    if (entry.kind === EntryKind.CLIENT_SESSION) {
      this.#clients.expire(now);
      this.openSessions(entry, now);
      return { response: encodeResponse({ result: session }) };
    }
    const admission = this.#clients.admit(session, body.u64(), body.u64(), now);
    this.#clients.dropResponses(MAX_CLIENT_BYTES);
    return decisionOf(boundToCaller(admission, entry), { ...entry, body: inputOf(entry) });
  }

  /** The stored response to a keyed command that has run with this input and caller. Changes nothing. */
  recall(entry: Entry): Uint8Array | undefined {
    const { hash, key: given } = keyFieldsOf(entry);
    const key = this.#storedFormOf(given);
    const admission = this.#tableWith(key)?.admit(key, identityOf(entry, hash), 0);
    return admission?.kind === "answered" ? admission.response : undefined;
  }

  /** Opens those sessions of a CLIENT_SESSION entry that are not open. */
  openSessions(entry: Entry, time: number): void {
    for (const session of clientSessionsOf(entry))
      if (!this.#clients.has(session)) this.#clients.register(session, Math.floor(time));
  }

  #decideByKey(entry: Entry, now: number, clusterVersion: number, isOff: boolean): Decision {
    const { hash, hasRoom, key: given, lifetime, maxBytes } = keyFieldsOf(entry);
    for (const [each, table] of this.#keys) {
      table.expire(now);
      if (table.size === 0) this.#keys.delete(each);
    }
    const key = clusterVersion < ClusterVersion.CALLERS ? given : this.#storedFormOf(given);
    const known = this.#tableWith(key);
    if (known === undefined && isOff) return { entry: { ...entry, key: given, body: inputOf(entry) }, keep() {} };
    if (known === undefined && !hasRoom) {
      const reason = `the idempotency keys fill their ${maxBytes} bytes, so command "${entry.name}" did not take effect`;
      const hint = "wait until keys expire, or raise keys.maxBytes";
      return { response: encodeRejection("KeyLimitError", `${reason}: ${hint}`) };
    }
    const admission = (known ?? this.#tableOf(lifetime)).admit(key, identityOf(entry, hash), now);
    const measure = ({ length }: Uint8Array) =>
      this.outcomeBytes.set(entry.name, Math.max(length, DECAY * (this.outcomeBytes.get(entry.name) ?? 0)));
    if (admission.kind === "answered") measure(admission.response);
    return decisionOf(admission, { ...entry, key: given, body: inputOf(entry) }, measure);
  }

  /** The form of a key that a table has, or else the given one. */
  #storedFormOf(given: string): string {
    return [given, otherFormOf(given)].find((form) => this.#tableWith(form)) ?? given;
  }

  #tableWith(key: string): KeyTable | undefined {
    return [...this.#keys.values()].findLast((table) => table.has(key));
  }

  #tableOf(keyLifetime: number): KeyTable {
    const table =
      this.#keys.get(keyLifetime) ??
      new KeyTable({ ...SESSION_LIMITS, keyLifetime, maxKeys: UNLIMITED, maxKeyBytes: UNLIMITED });
    this.#keys.set(keyLifetime, table);
    return table;
  }
}

/** The bytes that a key is bound to. */
function identityOf({ caller, name }: Entry, inputHash: Uint8Array): Uint8Array {
  return concat([inputHash, encoder.encode(name), fingerprintOf(caller)]);
}

function* framesOf(
  sessions: Iterable<Uint8Array>,
  tables: readonly (readonly [number, Iterable<Uint8Array>])[],
): Generator<Uint8Array> {
  yield* framed([...sessions]);
  for (const [lifetime, frames] of tables) {
    const head = new FieldWriter(8);
    head.u64(lifetime);
    for (const keys of frames) yield concat(framed([head.take(), keys]));
  }
  yield* framed([]);
}

function framed(pieces: readonly Uint8Array[]): Uint8Array[] {
  const head = new FieldWriter(4);
  head.u32(pieces.reduce((sum, { length }) => sum + length, 0));
  return [head.take(), ...pieces];
}

/** The header Idempotency-Key may have a key as a quoted string (RFC 8941). Adds the quotes, or removes them. */
function otherFormOf(key: string): string {
  const quoted = /^"((?:[^"\\]|\\["\\])+)"$/.exec(key)?.[1];
  return quoted === undefined ? JSON.stringify(key) : quoted.replace(/\\(.)/g, "$1");
}

function boundToCaller(admission: Admission, { caller, name }: Entry): Admission {
  if (admission.kind === "new" && caller !== undefined)
    return {
      kind: "new",
      keep: (response) => admission.keep(response && bindResponse(response, fingerprintOf(caller))),
    };
  if (admission.kind !== "answered") return admission;
  const response =
    unbindResponse(admission.response, fingerprintOf(caller)) ??
    encodeRejection("OutcomeUnknownError", `command "${name}" has run before, for another caller`);
  return { kind: "answered", response };
}

function decisionOf(admission: Admission, entry: Entry, onResponse?: (response: Uint8Array) => void): Decision {
  if (admission.kind === "answered") return admission;
  if (admission.kind === "new") {
    const keep = (response: Uint8Array | null) => {
      if (response !== null) onResponse?.(response);
      // A response may be a view, which would keep a larger buffer alive.
      admission.keep(response && new Uint8Array(response));
    };
    return { entry, keep };
  }
  if (admission.code === "unknown session")
    return { response: encodeRejection("SessionExpiredError", admission.reason) };
  if (admission.code === "key reused") {
    const reason = `the key ${JSON.stringify(entry.key)} was used for another command, input or caller`;
    return { response: encodeRejection("KeyReusedError", `${reason}: use a new key for each operation`) };
  }
  const lost = `command "${entry.name}" has run before, but this member no longer has its outcome`;
  return {
    response: encodeRejection("OutcomeUnknownError", admission.code === "answer not kept" ? lost : admission.reason),
  };
}
