/** The time limits of the port for clients, in ms. */

export interface Timeouts {
  /** The limit for the first bytes, for a TLS handshake, and for a request's header or the settings of HTTP/2. */
  readonly headers: number;
  /** The limit for receiving a whole request. */
  readonly request: number;
  /** The time after which an unused connection is closed. Another node's forwarder closes it earlier. */
  readonly idle: number;
}

export const DEFAULT_TIMEOUTS: Timeouts = { headers: 10_000, request: 30_000, idle: 30_000 };

/** How long a client may take to close a connection or stream that has ended, so that it can read the reason. */
export const LINGER_MS = 1000;
