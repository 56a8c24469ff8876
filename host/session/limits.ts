/**
 * The limits on the state that is stored for clients. They influence the result of commands, so they are part of the
 * replicated state machine: they must be the same on all nodes, and change on all of them at once.
 */

export interface SessionLimits {
  /** Most sessions. Another one replaces the least recently used. With 0, no session can be opened. */
  readonly maxSessions: number;
  /** ms of log time after which an unused session expires. */
  readonly sessionLifetime: number;
  /** How far a session's sequence number may be ahead of the lowest one whose response is not acknowledged. A client that
   * never acknowledges is refused at some point. */
  readonly maxResponses: number;
  /** Bytes of stored responses per session. If a response does not fit, only the fact that its command was applied is
   * stored. */
  readonly maxSessionBytes: number;
  /** Most idempotency keys. */
  readonly maxKeys: number;
  /** ms of log time after which an idempotency key is forgotten. */
  readonly keyLifetime: number;
  /** ms of log time for which a key is never forgotten: new keys are refused while `maxKeys` keys are younger than
   * this. */
  readonly keyPromise: number;
  /** Bytes of the stored response per key. For a longer one, only the fact that its command was applied is stored. */
  readonly maxKeyBytes: number;
}

/** At most 64 MiB of responses for sessions and 32 MiB for keys. Allows two thousand commands with keys per second,
 * indefinitely. */
export const SESSION_LIMITS: SessionLimits = {
  maxSessions: 1024,
  sessionLifetime: 3_600_000,
  maxResponses: 128,
  maxSessionBytes: 64 << 10,
  maxKeys: 1 << 17,
  keyLifetime: 86_400_000,
  keyPromise: 60_000,
  maxKeyBytes: 256,
};

/** Nothing is stored for clients. For clusters with boards, which have no room for responses. The boards' store
 * (firmware/kv/kv.c) does the same: it refuses everything that needs a session or a key, and only the log time
 * changes. */
export const NO_SESSIONS: SessionLimits = { ...SESSION_LIMITS, maxSessions: 0, maxKeys: 0 };
