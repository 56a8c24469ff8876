/**
 * The sessions of replicas and of their timers: one for each run, with the responses that it has not acknowledged yet.
 * Every command passes here on every member. Unlike a client, a replica numbers its commands in order, so its responses
 * are a list:
 *
 *   sequence    lowest                     lowest + SESSION_WINDOW
 *               | response, response, (none yet), response ... |
 *
 * Sessions never expire, because the time of day can jump.
 */

import type { FieldReader } from "../../base/bytes.js";
import { concat } from "../../machine/byte-stream.js";
import { readSessions, type SavedSession, writeSessions } from "../../session/saved-sessions.js";
import { encodeResponse, type KeptResponse } from "./outcome.js";

/** The most commands of one replica that may be in the log without an outcome. */
export const SESSION_WINDOW = 4096;
export const MAX_SESSIONS = 64;

export class ReplicaSession {
  /** From `#lowest` on, the responses: a hole for a command that has not come, and null if its response is lost. */
  readonly #responses: (KeptResponse | null)[] = [];
  /** Lower sequence numbers are acknowledged. It never goes back. */
  #lowest: number;

  /** @param used the log's time at the last use */
  constructor(
    readonly id: number,
    public used: number,
    lowest = 1,
  ) {
    this.#lowest = lowest;
  }

  /** Discards the responses below `lowest`. */
  acknowledge(lowest: number): void {
    if (lowest <= this.#lowest) return;
    this.#responses.splice(0, lowest - this.#lowest);
    this.#lowest = lowest;
  }

  /** Whether a command has yet to run. */
  admits(sequence: number): boolean {
    return sequence >= this.#lowest && sequence < this.#lowest + SESSION_WINDOW && this.get(sequence) === undefined;
  }

  get(sequence: number): KeptResponse | null | undefined {
    return this.#responses[sequence - this.#lowest];
  }

  /** Stores the response to a command that {@link admits} has passed. */
  keep(sequence: number, response: KeptResponse | null): void {
    this.#responses[sequence - this.#lowest] = response;
  }

  save(): SavedSession {
    const responses = new Map<number, Uint8Array | null>();
    this.#responses.forEach((response, at) => {
      responses.set(this.#lowest + at, response && encodeResponse(response));
    });
    return { id: this.id, used: this.used, lowest: this.#lowest, responses };
  }
}

export class ReplicaSessions {
  /** In the order of their last use. */
  readonly #sessions: ReplicaSession[] = [];

  /** Reads the result of {@link save} at the log time `now`. The caller checks the reader's fault. */
  static read(reader: FieldReader, now: number): ReplicaSessions {
    const table = new ReplicaSessions();
    for (const { id, lowest, responses, used } of readSessions(reader, now)) {
      const session = new ReplicaSession(id, used, lowest);
      for (const [sequence, response] of responses) session.keep(sequence, response);
      table.#sessions.push(session);
    }
    return table;
  }

  /** Opens a session. If there are too many, the least recently used one is removed. */
  register(id: number, now: number): void {
    if (this.#sessions.push(new ReplicaSession(id, now)) > MAX_SESSIONS) this.#sessions.shift();
  }

  /** Finds a session. That does not count as a use. */
  find(id: number): ReplicaSession | undefined {
    return this.#sessions.findLast((session) => session.id === id);
  }

  /** Finds the session of a command, and notes the use. */
  use(id: number, now: number): ReplicaSession | undefined {
    const sessions = this.#sessions;
    const session = this.find(id);
    if (session === undefined) return undefined;
    if (session !== sessions.at(-1)) sessions.push(...sessions.splice(sessions.indexOf(session), 1));
    session.used = now;
    return session;
  }

  save(): Uint8Array {
    return concat([...writeSessions(this.#sessions.map((session) => session.save()))]);
  }
}
