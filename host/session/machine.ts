/**
 * Sessions for any state machine: a wrapper that applies each command of a client once, however often the log contains
 * it, and gives the repetitions the first response (Ongaro's thesis, 6.3).
 *
 * The log alone decides everything here. Time comes from the proposers, in the envelopes. The machine remembers the
 * latest time it has seen, and reads no clock.
 *
 * A snapshot is a version byte, the log time as a u64, the sessions, the keys, and then the inner machine's snapshot.
 */

import { FieldReader, FieldWriter } from "../base/bytes.js";
import { expectObject, expectSynchronous, isBytes } from "../base/checks.js";
import { concatenated, primed } from "../base/concatenated.js";
import { expectKnownOptions } from "../base/warning.js";
import type { EntryPosition, RestoresInPieces, SnapshotSink, StateMachine } from "../traits/machine.js";
import { decodeEnvelope, type Envelope, EnvelopeError, isEnvelope } from "./envelope.js";
import { KeyTable } from "./key-table.js";
import { SESSION_LIMITS, type SessionLimits } from "./limits.js";
import { refused, type SessionResponse } from "./responses.js";
import { type Admission, responseNotKept, SessionTable } from "./session-table.js";
import { damaged, SessionSnapshotReader, WholeSnapshot } from "./snapshot-reader.js";

export { SessionSnapshotError } from "./snapshot-reader.js";

/** A state machine that can be used inside sessions. */
export interface InnerMachine<Result> extends Required<StateMachine<Result>>, Partial<RestoresInPieces> {
  /** Like `apply` of any machine. `logTime`, in ms, is the latest time from the log: the only clock there is. */
  apply(command: Uint8Array, position: EntryPosition, logTime?: number): Result;
  /**
   * Completes the latest command, of which steps may be left.
   * @returns its result; undefined if it was complete
   */
  finish?(): Result | undefined;
}

/** How answers are stored for a client that asks again. If it throws an error, the response counts as not kept: the command
 * was applied, and the node continues. */
export interface ResultCodec<Result> {
  encode(result: Result): Uint8Array;
  decode(bytes: Uint8Array): Result;
}

export const SNAPSHOT_VERSION = 1;

/**
 * A state machine with sessions around another one.
 * @example
 * const machine = new SessionMachine(inner, codec);
 * const node = new RaftNode({ ...options, machine });
 */
export class SessionMachine<Result> implements Required<StateMachine<SessionResponse<Result>>>, RestoresInPieces {
  readonly #inner: InnerMachine<Result>;
  readonly #codec: ResultCodec<Result>;
  readonly #limits: SessionLimits;
  #logTime = 0;
  #sessions: SessionTable;
  #keys: KeyTable;

  /** @param limits the same on all nodes, because they influence the result of commands. */
  constructor(inner: InnerMachine<Result>, codec: ResultCodec<Result>, limits = SESSION_LIMITS) {
    expectKnownOptions("limits", limits, Object.keys(SESSION_LIMITS));
    expectObject("the inner machine", inner, ["apply"]);
    expectSynchronous(inner);
    expectObject("the codec of results", codec, ["encode", "decode"]);
    this.#inner = inner;
    this.#codec = codec;
    this.#limits = limits;
    this.#sessions = new SessionTable(limits);
    this.#keys = new KeyTable(limits);
  }

  /** The latest time from the log, in ms. */
  get logTime(): number {
    return this.#logTime;
  }

  /** Number of open sessions. */
  get sessions(): number {
    return this.#sessions.size;
  }

  /** Number of stored idempotency keys. */
  get keys(): number {
    return this.#keys.size;
  }

  /** Whether this idempotency key is stored. */
  hasKey(key: string): boolean {
    return this.#keys.has(key);
  }

  apply(bytes: Uint8Array, position: EntryPosition): SessionResponse<Result> {
    if (!isEnvelope(bytes)) return { kind: "plain", result: this.#inner.apply(bytes, position, this.#logTime) };
    let envelope: Envelope;
    try {
      envelope = decodeEnvelope(bytes);
    } catch (error) {
      if (error instanceof EnvelopeError) return refused("malformed", error.message);
      throw error;
    }
    this.#advance(envelope.time);
    return this.#take(envelope, position);
  }

  /** The state as it is now, in pieces that can be made later. */
  snapshot(): Iterable<Uint8Array> {
    // The log is cut behind a snapshot: one that cannot be loaded again would lose everything before it.
    const restores = this.#inner.restoring === undefined ? ["restore"] : [];
    expectObject("the inner machine", this.#inner, ["snapshot", ...restores]);
    const head = new FieldWriter();
    head.u8(SNAPSHOT_VERSION);
    head.u64(this.#logTime);
    const inner = this.#inner.snapshot();
    const innerPieces = isBytes(inner) ? [inner] : primed(inner);
    return concatenated([head.finish()], this.#sessions.pieces(), this.#keys.pieces(), innerPieces);
  }

  /**
   * Replaces the state with that of a snapshot, including the inner machine's. If the snapshot is damaged, nothing
   * changes, provided that the inner machine behaves in the same way.
   * @throws {SessionSnapshotError} that says what is wrong with the bytes, or what the inner machine throws
   */
  restore(snapshot: Uint8Array): void {
    const reader = new FieldReader(snapshot);
    const adopt = this.#readHead(reader);
    const inner = reader.view(reader.left);
    if (reader.fault !== undefined) throw damaged(reader.fault);
    this.#inner.restore(inner);
    adopt();
  }

  /** Like {@link restore}, but in pieces. */
  restoring(): SnapshotSink {
    return new SessionSnapshotReader(
      (reader) => this.#readHead(reader),
      () => this.#inner.restoring?.() ?? new WholeSnapshot((snapshot) => this.#inner.restore(snapshot)),
    );
  }

  /**
   * Reads what comes before the inner machine's snapshot.
   * @returns a function that makes it this machine's state
   */
  #readHead(reader: FieldReader): () => void {
    const version = reader.u8();
    if (version !== SNAPSHOT_VERSION) {
      reader.fail(`it has format ${version}, and this program reads ${SNAPSHOT_VERSION}`);
    }
    const logTime = reader.u64();
    const sessions = new SessionTable(this.#limits);
    const keys = new KeyTable(this.#limits);
    sessions.read(reader, logTime);
    keys.read(reader, logTime);
    return () => {
      this.#logTime = logTime;
      this.#sessions = sessions;
      this.#keys = keys;
    };
  }

  /** Expired sessions and keys are removed before anything else is decided. */
  #advance(time: number): void {
    if (time <= this.#logTime) return;
    this.#logTime = time;
    this.#sessions.expire(time);
    this.#keys.expire(time);
  }

  #take(envelope: Envelope, position: EntryPosition): SessionResponse<Result> {
    const now = this.#logTime;
    switch (envelope.kind) {
      case "plain":
        return { kind: "plain", result: this.#inner.apply(envelope.command, position, now) };
      case "register":
        return this.#sessions.register(position.index, now) ?? { kind: "registered", session: position.index };
      case "keepAlive": {
        const { lowest, session } = envelope;
        return this.#sessions.keepAlive(session, lowest, now) ?? { kind: "alive", session };
      }
      case "close":
        return this.#sessions.close(envelope.session) ?? { kind: "closed", session: envelope.session };
      case "command": {
        const { command, lowest, sequence, session } = envelope;
        return this.#once(this.#sessions.admit(session, sequence, lowest, now), command, position);
      }
      case "keyed":
        return this.#once(this.#keys.admit(envelope.key, envelope.command, now), envelope.command, position);
    }
  }

  #once(admission: Admission, command: Uint8Array, position: EntryPosition): SessionResponse<Result> {
    if (admission.kind === "refused") return admission;
    if (admission.kind === "answered") return this.#repeated(admission.response);
    const first = this.#inner.apply(command, position, this.#logTime);
    // The response is kept now.
    const result = this.#inner.finish?.() ?? first;
    admission.keep(this.#encode(result));
    return { kind: "applied", result, replayed: false };
  }

  #encode(result: Result): Uint8Array | null {
    try {
      const response = this.#codec.encode(result);
      return isBytes(response) ? response : null;
    } catch {
      return null;
    }
  }

  #repeated(response: Uint8Array): SessionResponse<Result> {
    try {
      return { kind: "applied", result: this.#codec.decode(response), replayed: true };
    } catch {
      return responseNotKept();
    }
  }
}
