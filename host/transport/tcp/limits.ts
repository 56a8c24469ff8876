/** The limits of the TCP transport, each with its default and the reason. */

import { PlanLimit } from "../../core/abi.js";
import { TransportError } from "../../traits/transport.js";
import { FRAME_OVERHEAD_BYTES } from "./frame.js";

export interface TcpLimits {
  /** The longest message, in bytes. Of a longer one, only a part is sent, or nothing if no part is of use. A frame that announces
   * a longer one is not read, because a length from outside must not decide how much memory is allocated. At least the core's
   * message size, unless another node's core takes only shorter ones.
   * Default: the largest that a core can have, 16 MiB, or what `maxQueueBytes` has room for. */
  readonly maxMessageBytes: number;
  /** The maximum number of messages that wait for one peer. Beyond a full window, older ones are outdated anyway. */
  readonly maxQueueMessages: number;
  /** Bytes waiting for one peer, including framing: the memory that a slow peer may cost. The socket may hold one more
   * batch (64 KiB or one long message). */
  readonly maxQueueBytes: number;
  /**
   * The maximum number of accepted connections. A peer needs one, or two while it reconnects; the rest is for strays.
   */
  readonly maxConnections: number;
  /** ms for an attempt to connect, including the peer's hello. Also for draining a connection that is given up. */
  readonly connectTimeoutMs: number;
  /** ms in which an accepted connection must say hello, so that a stray one does not occupy a slot for long. */
  readonly helloTimeoutMs: number;
  /** ms between pings, which both sides of a connection send. If three pass without any byte from a peer, and it
   * accepts no data either, the connection is given up. The kernel alone would retry for a quarter of an hour, and wait
   * two minutes between its last attempts. */
  readonly pingIntervalMs: number;
  /** Longest wait before the first new attempt to connect, in ms; doubles with every failure. */
  readonly backoffMinMs: number;
  /** Longest wait before any attempt, in ms. A peer that has returned may go unnoticed for that long. */
  readonly backoffMaxMs: number;
  /** ms between two notices of one kind about one peer, so that a permanent fault does not flood a log. 0 reports
   * all. */
  readonly noticeIntervalMs: number;
}

const DEFAULT_LIMITS: TcpLimits = {
  maxMessageBytes: 4 << 20,
  maxQueueMessages: 4096,
  maxQueueBytes: PlanLimit.MESSAGE + FRAME_OVERHEAD_BYTES,
  maxConnections: 64,
  connectTimeoutMs: 2000,
  helloTimeoutMs: 2000,
  pingIntervalMs: 1000,
  backoffMinMs: 50,
  backoffMaxMs: 2000,
  noticeIntervalMs: 10_000,
};

/** The largest value of any limit, because a timeout of the host cannot be longer. */
const MAX_LIMIT = 0x7fffffff;

/**
 * The given limits, and the defaults of the others.
 * @throws TransportError that names the limit and its range.
 */
export function resolveLimits(asked: Partial<TcpLimits>): TcpLimits {
  const limits: { -readonly [Name in keyof TcpLimits]: number } = { ...DEFAULT_LIMITS };
  for (const name of Object.keys(limits) as (keyof TcpLimits)[]) {
    const value = asked[name] ?? limits[name];
    const min = name === "noticeIntervalMs" ? 0 : 1;
    if (!Number.isInteger(value) || value < min || value > MAX_LIMIT) {
      throw new TransportError(`${name} is ${value}: give a whole number from ${min} to ${MAX_LIMIT}`);
    }
    limits[name] = value;
  }
  if (asked.maxMessageBytes === undefined) {
    const room = Math.min(PlanLimit.MESSAGE, limits.maxQueueBytes - FRAME_OVERHEAD_BYTES);
    limits.maxMessageBytes = Math.max(limits.maxMessageBytes, room);
  }
  const longest = limits.maxMessageBytes + FRAME_OVERHEAD_BYTES;
  if (limits.maxQueueBytes < longest) {
    const text = `maxQueueBytes is ${limits.maxQueueBytes}, less than one message of maxMessageBytes takes`;
    throw new TransportError(`${text}: give ${longest} or more`);
  }
  if (limits.backoffMaxMs < limits.backoffMinMs) {
    const text = `backoffMaxMs is ${limits.backoffMaxMs}, less than backoffMinMs (${limits.backoffMinMs})`;
    throw new TransportError(`${text}: give that or more`);
  }
  return limits;
}
