/**
 * Password hashing with scrypt, off the event loop. It is expensive on purpose, and the disk's writes wait for the same threads. So one
 * password is hashed at a time, and the queue has a limit.
 *
 * A hash is a text with all that is needed to check it: $scrypt$ln=14,r=8,p=5$salt$key, with salt and key in base64.
 */

import { type ScryptOptions, scrypt, scryptSync, timingSafeEqual } from "node:crypto";
import { StoreError } from "../../kv/errors.js";
import { SYSTEM_RUNTIME } from "../../port/runtime.js";
import { Digests } from "./digests.js";
import type { Attempt } from "./login-throttle.js";

interface Cost {
  /** The binary logarithm of scrypt's cost parameter N. */
  readonly ln: number;
  readonly r: number;
  readonly p: number;
}

type CheckedAttempt = Pick<Attempt, "expectTime" | "fail" | "subnet">;

export interface PasswordOptions {
  /** The source of salts. */
  readonly randomBytes?: (length: number) => Uint8Array;
  /** Hashes on the event loop, in an order that a simulation can repeat. Only for a low cost. */
  readonly isSynchronous?: boolean;
}

/** The default cost: 16 MiB of memory, and as much work as OWASP's password storage cheat sheet asks for. */
const COST: Cost = { ln: 14, r: 8, p: 5 };
const SALT_BYTES = 16;
const KEY_BYTES = 32;
const HASH = /^\$scrypt\$ln=(\d{1,2}),r=(\d{1,2}),p=(\d{1,2})\$([\w+/=]+)\$([\w+/=]+)$/;
/** The queue limit for distinct passwords. After a restart all users log in at once, and clients do not retry. */
export const MAX_WAITING = 1024;
/** The maximum number of passwords from one subnet that wait to be hashed. */
export const MAX_WAITING_PER_SUBNET = 512;
/** How many verified passwords are cached, so that many clients with one password cost one hash. */
const MAX_KNOWN = 2 * MAX_WAITING;

export class Passwords {
  /** The digests of verified pairs of hash and password. */
  readonly #known = new Digests(MAX_KNOWN);
  /** The checks in flight, by hash and password. All instances of a service send the same password. */
  readonly #checks = new Map<string, Promise<boolean>>();
  #queue: Promise<unknown> = Promise.resolve();
  /** The subnets of the passwords that wait, or are being hashed. */
  readonly #waiting: (string | undefined)[] = [];

  /** @param cost the cost of new hashes; an existing hash records its own */
  constructor(
    private readonly cost = COST,
    private readonly options: PasswordOptions = {},
  ) {}

  async hash(password: string): Promise<string> {
    const { randomBytes = SYSTEM_RUNTIME.randomBytes } = this.options;
    const salt = Buffer.from(randomBytes(SALT_BYTES));
    const { ln, p, r } = this.cost;
    const key = await this.#enqueue(() => this.#derive(password, salt, this.cost));
    return `$scrypt$ln=${ln},r=${r},p=${p}$${salt.toString("base64")}$${key.toString("base64")}`;
  }

  /**
   * @param hash "" takes as long as any other, and no password fits it
   * @param attempt is told of a failure before the next password is checked
   * @throws {StoreError} when it is too early, or too many wait already
   */
  async fits(password: string, hash: string, attempt?: CheckedAttempt): Promise<boolean> {
    const pair = `${hash} ${password}`;
    for (;;) {
      // At once, so that a throttled caller takes no room in the queue.
      attempt?.expectTime();
      const isKnown = this.#known.has(pair);
      // A known password waits behind the others from its subnet. Otherwise it would stand out from a burst of guesses.
      if (isKnown && !this.#waiting.includes(attempt?.subnet)) return true;
      const key = isKnown ? `${attempt?.subnet} ${pair}` : pair;
      const shared = this.#checks.get(key);
      if (shared === undefined) {
        const check = this.#check(password, hash, attempt).finally(() => this.#checks.delete(key));
        this.#checks.set(key, check);
        return await check;
      }
      // A shared check may end with the throttling of its own caller. Then another caller takes over.
      const isRight = await shared.catch(() => undefined);
      if (isRight === false) {
        attempt?.fail();
        return false;
      }
      if (isRight === true && isKnown) {
        attempt?.expectTime();
        return true;
      }
    }
  }

  #check(password: string, hash: string, attempt: CheckedAttempt | undefined): Promise<boolean> {
    const pair = `${hash} ${password}`;
    return this.#enqueue(async () => {
      attempt?.expectTime();
      const isRight = this.#known.has(pair) || (await this.#compare(password, hash));
      if (isRight) this.#known.add(pair);
      else attempt?.fail();
      return isRight;
    }, attempt?.subnet);
  }

  async #compare(password: string, hash: string): Promise<boolean> {
    const [, ln, r, p, salt = "", key = ""] = HASH.exec(hash) ?? [];
    const cost = ln === undefined ? this.cost : { ln: Number(ln), r: Number(r), p: Number(p) };
    const found = await this.#derive(password, Buffer.from(salt, "base64"), cost);
    const expected = Buffer.from(key, "base64");
    return found.length === expected.length && timingSafeEqual(found, expected);
  }

  /** @throws {StoreError} when too many wait already */
  async #enqueue<Result>(action: () => Promise<Result>, subnet?: string): Promise<Result> {
    const own = subnet === undefined ? [] : this.#waiting.filter((one) => one === subnet);
    if (this.#waiting.length >= MAX_WAITING || own.length >= MAX_WAITING_PER_SUBNET) {
      throw new StoreError("ErrTooManyRequests", "too many passwords are being checked: try again in a moment");
    }
    this.#waiting.push(subnet);
    const done = this.#queue.then(action);
    this.#queue = done.catch(() => undefined);
    try {
      return await done;
    } finally {
      this.#waiting.splice(this.#waiting.indexOf(subnet), 1);
    }
  }

  async #derive(password: string, salt: Buffer, { ln, p, r }: Cost): Promise<Buffer> {
    const cost: ScryptOptions = { N: 2 ** ln, r, p, maxmem: 2 ** (ln + 8) * r };
    // Characters that look the same are the same, whatever keyboard they come from.
    const text = password.normalize("NFKC");
    if (this.options.isSynchronous === true) return scryptSync(text, salt, KEY_BYTES, cost);
    return await new Promise((resolve, reject) => {
      scrypt(text, salt, KEY_BYTES, cost, (error, key) => (error === null ? resolve(key) : reject(error)));
    });
  }
}
