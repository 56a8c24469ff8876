/**
 * Slows down whoever tries passwords: after a few wrong ones from an address, each further one has to wait, twice as long as the
 * one before, up to a minute. Wrong ones are forgotten one by one. Nobody can lock out a user who comes from elsewhere.
 *
 * Only what tells something new counts. So a program with an old password, which it sends again and again, keeps nobody waiting, and
 * neither does a right one.
 */

import { StoreError } from "../../kv/errors.js";
import { neighbourhood } from "../net/client-subnet.js";
import { RecentAddresses } from "../net/recent-addresses.js";
import { Digests } from "./digests.js";

/** Wrong passwords that cost nothing: people mistype. */
const FREE = 5;
const FIRST_DELAY_MS = 1000;
const LONGEST_DELAY_MS = 60_000;
/** ms after which one wrong password is forgotten. */
const FORGET_MS = 30_000;
/** Wrong passwords that are recognized when they come again. */
const MAX_RECOGNIZED = 10_000;

/** Wrong passwords from an address. */
interface Tries {
  readonly wrong: number;
  readonly last: number;
}

/** Somebody shows a password. */
export interface Attempt {
  /** The address, as far as it counts. */
  readonly place: string;
  /** The same was wrong before, and still is. */
  readonly isKnownWrong: boolean;
  /** @throws {StoreError} when it is too early to check it */
  expectTime(): void;
  /** It was checked, and is wrong. */
  fail(): void;
}

export class LoginThrottle {
  readonly #tries = new RecentAddresses<Tries>();
  readonly #wrong = new Digests(MAX_RECOGNIZED);

  /** @param now ms of a clock that never goes back */
  constructor(private readonly now = () => performance.now()) {}

  /** @param shown all that decides whether the password is right: when the user changes, it is another attempt */
  of(address: string | undefined, shown: readonly string[]): Attempt {
    const place = neighbourhood(address);
    const text = JSON.stringify([place, ...shown]);
    return {
      place,
      isKnownWrong: this.#wrong.has(text),
      expectTime: () => this.#expectTime(place),
      fail: () => {
        // Somebody else at this address may have shown the same meanwhile.
        if (this.#wrong.has(text)) return;
        this.#tries.set(place, { wrong: this.#triesOf(place).wrong + 1, last: this.now() });
        this.#wrong.add(text);
      },
    };
  }

  #expectTime(place: string): void {
    const { last, wrong } = this.#triesOf(place);
    const delay = wrong < FREE ? 0 : Math.min(LONGEST_DELAY_MS, FIRST_DELAY_MS * 2 ** (wrong - FREE));
    const left = last + delay - this.now();
    if (left <= 0) return;
    const seconds = Math.ceil(left / 1000);
    throw new StoreError("ErrTooManyRequests", `too many wrong passwords: the next may be tried in ${seconds} s`);
  }

  /** Those that are not forgotten yet. */
  #triesOf(place: string): Tries {
    const { last, wrong } = this.#tries.get(place) ?? { wrong: 0, last: this.now() };
    return { last, wrong: Math.max(0, wrong - Math.floor((this.now() - last) / FORGET_MS)) };
  }
}
