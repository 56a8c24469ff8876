/**
 * The sessions of a state machine (Ongaro's thesis, 6.3): for each, the responses that its client has not acknowledged
 * yet. Sessions are in the order of their last use. Because log time never goes back, those that expire first come
 * first.
 */

import type { FieldReader } from "../base/bytes.js";
import type { SessionLimits } from "./limits.js";
import { type Refused, refused } from "./responses.js";
import { readSessions, writeSessions } from "./saved-sessions.js";

interface Session {
  readonly id: number;
  /** Log time of the last use. */
  used: number;
  /** Lower sequence numbers are acknowledged; those from here up to `maxResponses` further can be applied. Never goes
   * back. */
  lowest: number;
  /** Encoded responses from `lowest` on, by sequence number, in the order of application; null if a response was not
   * kept. */
  responses: Map<number, Uint8Array | null>;
  /** At most the value that `lowest` had when the map `responses` was created. */
  renewedAt: number;
  /** Bytes of the stored responses; at most `maxSessionBytes`. */
  bytes: number;
}

/** The decision on a command of a session. */
export type Admission =
  /** The command was applied before, with this response. */
  | { readonly kind: "answered"; readonly response: Uint8Array }
  /** The command must be applied now. `keep` takes its encoded response, or null if it has none. */
  | { readonly kind: "new"; readonly keep: (response: Uint8Array | null) => void }
  | Refused;

export class SessionTable {
  readonly #limits: SessionLimits;
  readonly #sessions = new Map<number, Session>();
  /** The session that was used last, if known. It is the last in the map already, and need not be moved. */
  #lastUsed: Session | undefined;
  /** The bytes of the responses that were kept since `dropResponses` counted them all. */
  #uncountedBytes = 0;

  constructor(limits: SessionLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Removes the sessions that were not used during their lifetime. */
  expire(now: number): void {
    for (const { id, used } of this.#sessions.values()) {
      if (now - used < this.#limits.sessionLifetime) return;
      this.#sessions.delete(id);
    }
  }

  /** Opens a session. If there are too many, the least recently used ones are removed. */
  register(id: number, now: number): Refused | undefined {
    if (this.#limits.maxSessions === 0)
      return refused("no sessions", "this cluster has no sessions: send commands without them");
    for (const oldest of this.#sessions.keys()) {
      if (this.#sessions.size < this.#limits.maxSessions) break;
      this.#sessions.delete(oldest);
    }
    this.#lastUsed = undefined;
    this.#sessions.set(id, { id, used: now, lowest: 1, responses: new Map(), renewedAt: 1, bytes: 0 });
    return undefined;
  }

  /** Counts as a use, and discards the responses below `lowest`. */
  keepAlive(id: number, lowest: number, now: number): Refused | undefined {
    const session = this.#use(id, lowest, now);
    return session === undefined ? unknownSession(id) : undefined;
  }

  close(id: number): Refused | undefined {
    return this.#sessions.delete(id) ? undefined : unknownSession(id);
  }

  /** Whether a session exists. Asking does not count as a use. */
  has(id: number): boolean {
    return this.#sessions.has(id);
  }

  /** Decides what to do with a command. */
  admit(id: number, sequence: number, lowest: number, now: number): Admission {
    const session = this.#use(id, lowest, now);
    if (session === undefined) return unknownSession(id);
    const known = session.responses.get(sequence);
    if (known !== undefined) return known === null ? responseNotKept() : { kind: "answered", response: known };
    if (sequence < session.lowest) {
      return refused("already acknowledged", `session ${id} has acknowledged everything below ${session.lowest}`);
    }
    const end = session.lowest + this.#limits.maxResponses;
    if (sequence >= end) {
      const waiting = `session ${id} has acknowledged nothing from ${session.lowest} on`;
      return refused("too far ahead", `${waiting}, and may go up to ${end - 1}: acknowledge answers first`);
    }
    return { kind: "new", keep: (response) => this.#keep(session, sequence, response) };
  }

  /** Keeps all responses within about `maxBytes`. The least recently used sessions then only know that their commands were applied. */
  dropResponses(maxBytes: number): void {
    if (this.#uncountedBytes < maxBytes / 8) return;
    this.#uncountedBytes = 0;
    let total = 0;
    for (const session of [...this.#sessions.values()].reverse()) {
      if (total + session.bytes > maxBytes) {
        for (const sequence of session.responses.keys()) session.responses.set(sequence, null);
        session.bytes = 0;
      }
      total += session.bytes;
    }
  }

  /** The sessions as they are now, for `read`, in pieces that can be made later. */
  pieces(): Iterable<Uint8Array> {
    return writeSessions(
      Array.from(this.#sessions.values(), (each) => ({ ...each, responses: new Map(each.responses) })),
    );
  }

  /** Reads the output of `pieces` into an empty table. */
  read(reader: FieldReader, now: number): void {
    for (const saved of readSessions(reader, now)) {
      const bytes = [...saved.responses.values()].reduce((sum, response) => sum + (response?.length ?? 0), 0);
      this.#sessions.set(saved.id, { ...saved, responses: new Map(saved.responses), renewedAt: 1, bytes });
    }
  }

  #use(id: number, lowest: number, now: number): Session | undefined {
    const session = this.#sessions.get(id);
    if (session === undefined) return undefined;
    // After all others, because the map is in the order of use.
    if (session !== this.#lastUsed) {
      this.#sessions.delete(id);
      this.#sessions.set(id, session);
      this.#lastUsed = session;
    }
    session.used = now;
    if (lowest > session.lowest) acknowledge(session, lowest);
    return session;
  }

  #keep(session: Session, sequence: number, response: Uint8Array | null): void {
    const kept = response !== null && session.bytes + response.length <= this.#limits.maxSessionBytes ? response : null;
    session.responses.set(sequence, kept);
    session.bytes += kept?.length ?? 0;
    this.#uncountedBytes += kept?.length ?? 0;
  }
}

/**
 * Discards a session's responses below `lowest`. A map that only gains and loses keys links each of its outgrown tables
 * to the next, and so keeps acknowledged responses alive until a full garbage collection. So a new map takes its place
 * whenever the sequence numbers have moved on by half of its size.
 */
function acknowledge(session: Session, lowest: number): void {
  const { responses } = session;
  if (2 * (lowest - session.renewedAt) < responses.size) {
    for (let sequence = session.lowest; sequence < lowest; sequence++) discard(session, sequence);
  } else {
    session.responses = new Map();
    session.renewedAt = lowest;
    responses.forEach((response, sequence) => {
      if (sequence >= lowest) session.responses.set(sequence, response);
      else session.bytes -= response?.length ?? 0;
    });
  }
  session.lowest = lowest;
}

function discard(session: Session, sequence: number): void {
  session.bytes -= session.responses.get(sequence)?.length ?? 0;
  session.responses.delete(sequence);
}

export function responseNotKept(): Refused {
  return refused(
    "answer not kept",
    "the command was applied, but its answer was too long to be stored, or could not be encoded",
  );
}

function unknownSession(id: number): Refused {
  return refused("unknown session", `session ${id} does not exist, or no longer does: register another`);
}
