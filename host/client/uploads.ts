/** The time that is allowed for sending a request's body, where its progress cannot be seen. */

/** The slowest link that an upload must get through: 64 kbit/s. */
const MIN_BYTES_PER_MS = 8;
/** A body of up to this size fits into the time of an ordinary request. */
export const SMALL_BODY_BYTES = 8 << 10;

/** The extra ms that a request with a body of this size may take. */
export function uploadTimeOf(bytes: number): number {
  return bytes > SMALL_BODY_BYTES ? Math.ceil(bytes / MIN_BYTES_PER_MS) : 0;
}
