/** The rate limiter: a token bucket for each subnet. Loopback is exempt, and so are other nodes, which forward for many clients. */

import type { IncomingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import { LRUCache } from "#included/lru-cache";
import { isFromNode } from "./caller.js";
import { isLoopback, MAX_ADDRESSES, subnetOf } from "./client-subnet.js";

/** The default limit of requests a second from one address. A client needs several connections to reach it. */
export const DEFAULT_CLIENT_RATE = 10_000;
/** An address may make the requests of this many seconds at once. */
const BURST_S = 2;

/** The tokens that an address has left. */
interface Allowance {
  readonly requests: number;
  /** When the tokens were last counted, in ms. */
  readonly at: number;
}

export class RateLimiter {
  readonly #allowances = new LRUCache<string, Allowance>({ max: MAX_ADDRESSES });

  /**
   * @param rate requests a second; 0: no limit.
   * @param now ms of a clock that never goes back
   */
  constructor(
    readonly rate: number,
    private readonly now = () => performance.now(),
  ) {}

  /** Whether a request is served. */
  admits(socket: Socket | undefined, headers: IncomingHttpHeaders): boolean {
    const address = socket?.remoteAddress;
    return this.rate === 0 || isLoopback(address) || isFromNode(socket, headers) || this.take(address);
  }

  /**
   * Counts a request.
   * @returns false if it is one too many
   */
  take(address: string | undefined): boolean {
    const name = subnetOf(address);
    const at = this.now();
    const max = this.rate * BURST_S;
    const before = this.#allowances.get(name) ?? { requests: max, at };
    const requests = Math.min(max, before.requests + ((at - before.at) / 1000) * this.rate);
    this.#allowances.set(name, { requests: requests < 1 ? requests : requests - 1, at });
    return requests >= 1;
  }
}
