/**
 * Hashes passwords with scrypt, off the event loop. It is meant to cost much, and the disk's writes wait for the same threads: so
 * one password is hashed at a time, and only so many wait.
 *
 * A hash is a text with all that is needed to check it: $scrypt$ln=14,r=8,p=5$salt$key, with salt and key in base64.
 */

import { randomBytes, type ScryptOptions, scrypt, timingSafeEqual } from "node:crypto";
import { StoreError } from "../../kv/errors.js";
import { Digests } from "./digests.js";
import type { Attempt } from "./login-throttle.js";

interface Cost {
  /** The binary logarithm of N. */
  readonly ln: number;
  readonly r: number;
  readonly p: number;
}

/** 16 MiB of memory, and as much work as OWASP's password storage cheat sheet asks for. */
const COST: Cost = { ln: 14, r: 8, p: 5 };
const SALT_BYTES = 16;
const KEY_BYTES = 32;
const HASH = /^\$scrypt\$ln=(\d{1,2}),r=(\d{1,2}),p=(\d{1,2})\$([\w+/=]+)\$([\w+/=]+)$/;
/** Passwords that may wait for their turn: some seconds of work. */
const MAX_WAITING = 32;
/** Those of them from one address. */
const MAX_OF_ONE = 16;
/** Passwords that are known to be right, so that clients which send them with each request are checked once. */
const MAX_KNOWN = 1000;

export class Passwords {
  /** Passwords together with the hash that they fit. */
  readonly #known = new Digests(MAX_KNOWN);
  #turn: Promise<unknown> = Promise.resolve();
  /** Where those come from that wait, or are being hashed. */
  readonly #waiting: (string | undefined)[] = [];

  /** @param cost of new hashes; those that exist have their own */
  constructor(private readonly cost = COST) {}

  async hash(password: string): Promise<string> {
    const salt = randomBytes(SALT_BYTES);
    const { ln, p, r } = this.cost;
    const key = await this.#inTurn(() => derive(password, salt, this.cost));
    return `$scrypt$ln=${ln},r=${r},p=${p}$${salt.toString("base64")}$${key.toString("base64")}`;
  }

  /** Whether the password was found to fit the hash before. */
  isKnown(password: string, hash: string): boolean {
    return this.#known.has(`${hash} ${password}`);
  }

  /**
   * @param hash "" takes as long as any other, and no password fits it
   * @param attempt learns whether it failed before the next one has its turn
   * @throws {StoreError} when it is too early, or too many wait already
   */
  async fits(password: string, hash: string, attempt?: Omit<Attempt, "isKnownWrong">): Promise<boolean> {
    if (this.isKnown(password, hash)) return true;
    // At once, so that it takes nobody's place.
    attempt?.expectTime();
    return await this.#inTurn(async () => {
      if (this.isKnown(password, hash)) return true;
      attempt?.expectTime();
      const isRight = await this.#compare(password, hash);
      if (isRight) this.#known.add(`${hash} ${password}`);
      else attempt?.fail();
      return isRight;
    }, attempt?.place);
  }

  async #compare(password: string, hash: string): Promise<boolean> {
    const [, ln, r, p, salt = "", key = ""] = HASH.exec(hash) ?? [];
    const cost = ln === undefined ? this.cost : { ln: Number(ln), r: Number(r), p: Number(p) };
    const found = await derive(password, Buffer.from(salt, "base64"), cost);
    const expected = Buffer.from(key, "base64");
    return found.length === expected.length && timingSafeEqual(found, expected);
  }

  /** @throws {StoreError} when too many wait already */
  async #inTurn<Result>(action: () => Promise<Result>, place?: string): Promise<Result> {
    const own = place === undefined ? [] : this.#waiting.filter((one) => one === place);
    if (this.#waiting.length >= MAX_WAITING || own.length >= MAX_OF_ONE) {
      throw new StoreError("ErrTooManyRequests", "too many passwords are being checked: try again in a moment");
    }
    this.#waiting.push(place);
    const done = this.#turn.then(action);
    this.#turn = done.catch(() => undefined);
    try {
      return await done;
    } finally {
      this.#waiting.splice(this.#waiting.indexOf(place), 1);
    }
  }
}

function derive(password: string, salt: Buffer, { ln, p, r }: Cost): Promise<Buffer> {
  const cost: ScryptOptions = { N: 2 ** ln, r, p, maxmem: 2 ** (ln + 8) * r };
  return new Promise((resolve, reject) => {
    // Characters that look the same are the same, whatever keyboard they come from.
    scrypt(password.normalize("NFKC"), salt, KEY_BYTES, cost, (error, key) => {
      if (error === null) resolve(key);
      else reject(error);
    });
  });
}
