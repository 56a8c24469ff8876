/**
 * The login throttle, which slows down password guessing. After a few wrong passwords from an address, each further attempt has to wait
 * twice as long as the one before, up to a minute. Wrong passwords are forgotten one by one.
 *
 * A client can change its address within an IPv6 subnet, and can claim any address if it poses as a node without TLS. So the subnet of
 * the connection has a larger allowance of its own. One address cannot use that up, and so cannot lock out its neighbours.
 *
 * Only a new guess counts. A program that repeats an old password delays nobody, and neither does a right one.
 *
 * A throttled address must not learn whether a password is right. One exception keeps programs at work that share an address with a
 * guesser: a user who has logged in from there before stays admitted, until the guesses are for that user's own password.
 */

import { LRUCache } from "#included/lru-cache";
import { StoreError } from "../../kv/errors.js";
import type { Caller } from "../../port/net/caller.js";
import { MAX_ADDRESSES, subnetOf } from "../../port/net/client-subnet.js";
import { SYSTEM_RUNTIME } from "../../port/runtime.js";
import { Digests } from "./digests.js";

/** The number of wrong passwords from an address that cause no delay: people mistype. */
const FREE_PER_ADDRESS = 5;
const FREE_PER_SUBNET = 50;
const MIN_DELAY_MS = 1000;
const MAX_DELAY_MS = 60_000;
/** The time after which one wrong password is forgotten, in ms. */
const FORGET_MS = 30_000;
/** The number of wrong passwords that are recognized when they come again. */
const MAX_REMEMBERED = 10_000;
const UNKNOWN_ADDRESS = "unknown";

/** Everything that decides whether a password is right. With a new password hash, it counts as another login. */
export type Login = readonly [name: string, ...secrets: string[]];

type Origin = Pick<Caller, "address" | "via">;

/** A user who has logged in from an address. */
interface KnownLogin {
  readonly digest: string;
  /** The number of other passwords tried from that address for this user, and the last one with its time. */
  guesses: number;
  lastGuess: string;
  guessedAt: number;
}

/** One login with a password. */
export interface Attempt {
  /** The subnet of the connection. */
  readonly subnet: string;
  /** Whether this password was already found wrong, and the user's hash has not changed since. */
  readonly isKnownWrong: boolean;
  /** @throws {StoreError} when it is too early to check the password */
  expectTime(): void;
  /** Records that the password was wrong. */
  fail(): void;
  /** Records that the password was right. */
  succeed(): void;
}

export class LoginThrottle {
  readonly #addresses: FailureCounts;
  readonly #subnets: FailureCounts;
  readonly #wrong = new Digests(MAX_REMEMBERED);
  readonly #known = new LRUCache<string, KnownLogin>({ max: MAX_ADDRESSES });

  /** @param now ms of a monotonic clock */
  constructor(private readonly now = SYSTEM_RUNTIME.now) {
    this.#addresses = new FailureCounts(FREE_PER_ADDRESS, now);
    this.#subnets = new FailureCounts(FREE_PER_SUBNET, now);
  }

  /** Whether this login has succeeded from this address, and needs no check. Any other password counts as a guess at once. */
  admits(origin: Origin, login: Login): boolean {
    const key = `${sourceOf(origin)}\n${login[0]}`;
    const known = this.#known.get(key);
    if (known === undefined) return false;
    const digest = this.#wrong.digestOf(JSON.stringify(login));
    const guesses = Math.max(0, known.guesses - Math.floor((this.now() - known.guessedAt) / FORGET_MS));
    if (digest === known.digest) {
      this.#known.set(key, known);
      return guesses < FREE_PER_ADDRESS;
    }
    if (digest !== known.lastGuess) {
      known.guesses = Math.min(guesses + 1, FREE_PER_ADDRESS);
      known.lastGuess = digest;
      known.guessedAt = this.now();
    }
    return false;
  }

  of(origin: Origin, login: Login): Attempt {
    const subnet = subnetOf(origin.via ?? origin.address ?? UNKNOWN_ADDRESS);
    const source = sourceOf(origin);
    const guess = JSON.stringify([source, ...login]);
    return {
      subnet,
      isKnownWrong: this.#wrong.has(guess),
      expectTime: () => {
        const seconds = Math.ceil(Math.max(this.#addresses.delay(source), this.#subnets.delay(subnet)) / 1000);
        if (seconds <= 0) return;
        throw new StoreError("ErrTooManyRequests", `too many wrong passwords: the next may be tried in ${seconds} s`);
      },
      fail: () => {
        // Another request from this address may have shown the same meanwhile.
        if (this.#wrong.has(guess)) return;
        this.#wrong.add(guess);
        if (this.#addresses.add(source) <= FREE_PER_ADDRESS) this.#subnets.add(subnet);
      },
      succeed: () => {
        const key = `${source}\n${login[0]}`;
        const known = this.#known.get(key) ?? { guesses: 0, lastGuess: "", guessedAt: 0 };
        this.#known.set(key, { ...known, digest: this.#wrong.digestOf(JSON.stringify(login)) });
      },
    };
  }
}

/** The key under which failures count. A claimed address counts separately, so it cannot lock out the real one. */
function sourceOf({ address = UNKNOWN_ADDRESS, via }: Origin): string {
  return via === undefined ? address : `${address} via ${subnetOf(via)}`;
}

/** The wrong passwords of each source that are not forgotten yet. */
class FailureCounts {
  readonly #failures = new LRUCache<string, { readonly count: number; readonly last: number }>({ max: MAX_ADDRESSES });

  constructor(
    private readonly free: number,
    private readonly now: () => number,
  ) {}

  /** @returns the new count */
  add(source: string): number {
    const count = this.#of(source).count + 1;
    this.#failures.set(source, { count, last: this.now() });
    return count;
  }

  /** The time until the source may try again, in ms; not positive if it need not wait. */
  delay(source: string): number {
    const { count, last } = this.#of(source);
    return count < this.free ? 0 : last + Math.min(MAX_DELAY_MS, MIN_DELAY_MS * 2 ** (count - this.free)) - this.now();
  }

  #of(source: string) {
    const { count, last } = this.#failures.get(source) ?? { count: 0, last: this.now() };
    return { last, count: Math.max(0, count - Math.floor((this.now() - last) / FORGET_MS)) };
  }
}
