/**
 * The envelope before each command of a typed machine. firmware/wasm/assembly/wrapper.ts reads it.
 *
 *   | u32 magic | u32 member | u64 time | u64 id | u64 floor | call
 */

const MAGIC = 0x32524dff;
const EnvelopeAt = { MEMBER: 4, TIME: 8, ID: 16, FLOOR: 24 } as const;
export const ENVELOPE_BYTES = 32;
/** The sign bit of the time, which says that it is the date. */
const IS_DATE = -(1n << 63n);

export interface Session {
  readonly member: number;
  /** The command's id, which differs for each command of the member. */
  readonly id: bigint;
  /** An index that was committed before the command was sent. */
  readonly floor: number;
}

/**
 * Puts a call into an envelope. Without a session, repeats are not recognized. If the call is empty too, the entry runs
 * the timer that is due.
 */
export function envelop(call: Uint8Array, session?: Session): Uint8Array {
  const entry = Buffer.allocUnsafe(ENVELOPE_BYTES + call.length).fill(0, 0, ENVELOPE_BYTES);
  entry.writeUInt32LE(MAGIC);
  entry.set(call, ENVELOPE_BYTES);
  if (session === undefined) return entry;
  entry.writeUInt32LE(session.member, EnvelopeAt.MEMBER);
  entry.writeBigUInt64LE(session.id, EnvelopeAt.ID);
  entry.writeBigUInt64LE(BigInt(session.floor), EnvelopeAt.FLOOR);
  return entry;
}

/**
 * A copy of an entry, with the leader's time if it has an envelope.
 * @param marksDate whether the time is the date, and the machine reads that mark
 */
export function stamped(entry: Uint8Array, time: number, marksDate = false): Uint8Array {
  const copy = Buffer.from(entry);
  if (copy.length >= ENVELOPE_BYTES && copy.readUInt32LE() === MAGIC)
    copy.writeBigInt64LE(BigInt(Math.floor(time)) | (marksDate ? IS_DATE : 0n), EnvelopeAt.TIME);
  return copy;
}
