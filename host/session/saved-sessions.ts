/** The format of sessions in a snapshot. */

import { type FieldReader, FieldWriter } from "../base/bytes.js";
import { inPieces } from "./pieces.js";

export interface SavedSession {
  readonly id: number;
  /** Log time of the last use. */
  readonly used: number;
  /** Lower sequence numbers are acknowledged. */
  readonly lowest: number;
  /** Encoded responses from `lowest` on, by sequence number; null if a response was not kept. */
  readonly responses: ReadonlyMap<number, Uint8Array | null>;
}

/** Writes sessions in pieces that are made on demand. They must be in the order of use, and must no longer change. */
export function writeSessions(sessions: readonly SavedSession[]): Iterable<Uint8Array> {
  return inPieces(() => new FieldWriter(), sessions, writeSession);
}

function writeSession(writer: FieldWriter, { responses, id, lowest, used }: SavedSession): void {
  writer.u64(id);
  writer.u64(used);
  writer.u64(lowest);
  writer.u32(responses.size);
  for (const [sequence, response] of responses) {
    writer.u64(sequence);
    writeResponse(writer, response);
  }
}

/** Reads the output of {@link writeSessions} at the log time `now`. The caller checks the reader's fault. */
export function readSessions(reader: FieldReader, now: number): SavedSession[] {
  const sessions = new Map<number, SavedSession>();
  for (let left = reader.u32(), last = 0; left > 0 && reader.fault === undefined; left--) {
    const [id, used, lowest] = [reader.u64(), reader.u64(), reader.u64()];
    if (lowest < 1) reader.fail(`session ${id} counts from 0`);
    if (sessions.has(id)) reader.fail(`session ${id} occurs twice`);
    if (used < last || used > now) reader.fail(`session ${id} is not in the order of use`);
    sessions.set(id, { id, used, lowest, responses: readResponses(reader, id, lowest) });
    last = used;
  }
  return [...sessions.values()];
}

function readResponses(reader: FieldReader, id: number, lowest: number): SavedSession["responses"] {
  const responses = new Map<number, Uint8Array | null>();
  for (let left = reader.u32(); left > 0 && reader.fault === undefined; left--) {
    const sequence = reader.u64();
    if (sequence < lowest || responses.has(sequence))
      reader.fail(`session ${id} has an impossible answer to sequence ${sequence}`);
    responses.set(sequence, readResponse(reader));
  }
  return responses;
}

/** Writes whether a response was kept, and then the response. */
export function writeResponse(writer: FieldWriter, response: Uint8Array | null): void {
  writer.u8(response === null ? 0 : 1);
  if (response !== null) writer.value(response);
}

export function readResponse(reader: FieldReader): Uint8Array | null {
  const kept = reader.u8();
  if (kept > 1) reader.fail("an answer is marked neither as stored nor as missing");
  return kept === 1 ? reader.value() : null;
}
