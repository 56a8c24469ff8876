/**
 * Idempotency keys: each is a session that registers itself and has one command. A client needs no other state than the
 * key. In return, a forgotten key looks like a new one. So keys are never forgotten early: when the table is full, new
 * keys are refused until the oldest has been stored for the promised time.
 */

import { concat, type FieldReader, FieldWriter } from "../base/bytes.js";
import { createSha256 } from "../base/system.js";
import { checkIdempotencyKey, readKey } from "./envelope.js";
import type { SessionLimits } from "./limits.js";
import { inPieces, PIECE_BYTES } from "./pieces.js";
import { refused } from "./responses.js";
import { readResponse, writeResponse } from "./saved-sessions.js";
import { type Admission, responseNotKept } from "./session-table.js";

/** Bytes stored of the command's sha256: enough that two different commands never look the same. */
const FINGERPRINT_BYTES = 16;

interface Keyed {
  readonly key: string;
  /** The log time at which the key's command was applied. */
  readonly time: number;
  /**
   * The start of the command's SHA-256, with a character for each byte. An array would take several times the memory.
   */
  readonly fingerprint: string;
  /** The encoded response; null if it was not kept. */
  readonly response: Uint8Array | null;
  /** The key that was applied after this one. */
  next: Keyed | undefined;
}

export class KeyTable {
  readonly #limits: SessionLimits;
  readonly #keys = new Map<string, Keyed>();
  /** The ends of a list of all keys, in the order of application and so of `time`. A map has this order too, but
   * finding its first element takes longer the more elements were removed before it. */
  #oldest: Keyed | undefined;
  #newest: Keyed | undefined;
  #bytes = 0;

  constructor(limits: SessionLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#keys.size;
  }

  /** The keys that {@link expire} would leave: their number, and the length of them and their responses. */
  usageAt(now: number): { readonly size: number; readonly bytes: number } {
    let [size, bytes] = [this.size, this.#bytes];
    for (let keyed = this.#oldest; keyed !== undefined && this.#hasExpired(keyed, now); keyed = keyed.next) {
      size--;
      bytes -= lengthOf(keyed);
    }
    return { size, bytes };
  }

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  /** Removes the keys whose lifetime has ended. */
  expire(now: number): void {
    while (this.#oldest !== undefined && this.#hasExpired(this.#oldest, now)) this.#forget(this.#oldest);
  }

  /** Decides what to do with a command. */
  admit(key: string, command: Uint8Array, now: number): Admission {
    const fingerprint = fingerprintOf(command);
    const known = this.#keys.get(key);
    if (known !== undefined) return replay(known, fingerprint);
    if (!this.#makeRoom(now)) {
      const reason = `${this.#limits.maxKeys} idempotency keys have come within ${this.#limits.keyPromise} ms`;
      return refused("too many keys", `${reason}, as many as are kept: try again later`);
    }
    const keep = (response: Uint8Array | null) => {
      const kept = response !== null && response.length <= this.#limits.maxKeyBytes ? response : null;
      this.#add({ key, time: now, fingerprint, response: kept, next: undefined });
    };
    return { kind: "new", keep };
  }

  /** The keys as they are now, for `read`, in pieces that can be made later. */
  pieces(): Iterable<Uint8Array> {
    const all: Keyed[] = [];
    for (let keyed = this.#oldest; keyed !== undefined; keyed = keyed.next) all.push(keyed);
    return inPieces(() => new FieldWriter(), all, writeKeyed);
  }

  /** Like {@link pieces}, but each frame is the input of one call of `read`. */
  frames(): Iterable<Uint8Array> {
    return framesOf(this.#oldest, this.size);
  }

  /** Adds the output of `pieces`, or the next of the `frames`. */
  read(reader: FieldReader, now: number): void {
    const count = reader.u32();
    for (let number = 0, last = this.#newest?.time ?? 0; number < count && reader.fault === undefined; number++) {
      const key = readKey(reader);
      const time = reader.u64();
      const fingerprint = charactersOf(reader.view(FINGERPRINT_BYTES));
      const problem = checkIdempotencyKey(key);
      if (problem !== undefined) reader.fail(problem);
      if (this.#keys.has(key)) reader.fail(`the idempotency key ${key} occurs twice`);
      if (time < last || time > now) reader.fail(`the idempotency key ${key} is not in the order of application`);
      this.#add({ key, time, fingerprint, response: readResponse(reader), next: undefined });
      last = time;
    }
  }

  #hasExpired({ time }: Keyed, now: number): boolean {
    return now - time >= this.#limits.keyLifetime;
  }

  /** Forgets as many keys as necessary, if they are old enough. */
  #makeRoom(now: number): boolean {
    const { keyPromise, maxKeys } = this.#limits;
    while (this.#oldest !== undefined && this.#keys.size >= maxKeys) {
      if (now - this.#oldest.time < keyPromise) return false;
      this.#forget(this.#oldest);
    }
    return this.#keys.size < maxKeys;
  }

  #add(keyed: Keyed): void {
    this.#keys.set(keyed.key, keyed);
    this.#bytes += lengthOf(keyed);
    if (this.#newest === undefined) this.#oldest = keyed;
    else this.#newest.next = keyed;
    this.#newest = keyed;
  }

  /** Removes a key, which must be the oldest. */
  #forget(keyed: Keyed): void {
    const { key, next } = keyed;
    this.#bytes -= lengthOf(keyed);
    this.#keys.delete(key);
    this.#oldest = next;
    if (next === undefined) this.#newest = undefined;
  }
}

function lengthOf({ key, response }: Keyed): number {
  return key.length + (response?.length ?? 0);
}

/**
 * Encodes `count` keys in frames, from the oldest on. A forgotten key keeps its link, so the table may change
 * meanwhile.
 */
function* framesOf(oldest: Keyed | undefined, count: number): Generator<Uint8Array> {
  for (let keyed = oldest, left = count; left > 0; ) {
    const [head, body, before] = [new FieldWriter(4), new FieldWriter(), left];
    for (; keyed !== undefined && left > 0 && body.length < PIECE_BYTES; keyed = keyed.next, left--)
      writeKeyed(body, keyed);
    head.u32(before - left);
    yield concat([head.take(), body.finish()]);
  }
}

function writeKeyed(writer: FieldWriter, { response, fingerprint, key, time }: Keyed): void {
  writer.u8(key.length);
  writer.latin1(key);
  writer.u64(time);
  writer.latin1(fingerprint);
  writeResponse(writer, response);
}

function replay({ response, fingerprint }: Keyed, asked: string): Admission {
  if (fingerprint !== asked) {
    return refused("key reused", "the idempotency key was used for another command: use a new key for each command");
  }
  return response === null ? responseNotKept() : { kind: "answered", response };
}

function fingerprintOf(command: Uint8Array): string {
  const hash = createSha256();
  hash.update(command);
  return charactersOf(hash.digest().subarray(0, FINGERPRINT_BYTES));
}

function charactersOf(bytes: Uint8Array): string {
  return Reflect.apply(String.fromCharCode, undefined, bytes);
}
