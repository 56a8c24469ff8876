/**
 * Asks the system's resolver, `getaddrinfo`, which also knows mDNS (`pi1.local`), NetBIOS and the name servers of a VPN.
 *
 * A call cannot be cancelled, and blocks one of the four threads with which Node also writes the log. So the whole
 * process makes one call at a time. A name that is slow to fail then delays the others, which therefore keep their
 * previous answer while they wait for the next one.
 */

import type { LookupAddress } from "node:dns";
import { lookup } from "node:dns/promises";
import timers from "node:timers/promises";
import { codeOf } from "../base/fs-errors.js";

/** ms that a caller waits for a name's first answer. A later answer serves the next caller. */
const WAIT_MS = 1500;

/** Looks up a host name with the system's resolver. Rejects with the code ENOTFOUND if the name does not exist. */
export type SystemLookup = (host: string) => Promise<readonly LookupAddress[]>;

/** Resolves when the last queued call of this process has ended. */
let queue = Promise.resolve();

export class SystemResolver {
  readonly #lookup: SystemLookup;
  readonly #answers = new Map<string, readonly LookupAddress[]>();
  /** The calls that are queued or in flight, by name. */
  readonly #calls = new Map<string, Promise<void>>();
  #isClosed = false;

  constructor(systemLookup: SystemLookup = (host) => lookup(host, { all: true })) {
    this.#lookup = systemLookup;
  }

  /** The newest addresses of a name, IPv4 first; undefined if there are none yet. */
  async find(host: string): Promise<readonly LookupAddress[] | undefined> {
    const call = this.#calls.get(host) ?? this.#enqueue(host);
    if (!this.knows(host)) await Promise.race([call, timers.setTimeout(WAIT_MS, undefined, { ref: false })]);
    return this.#answers.get(host);
  }

  knows(host: string): boolean {
    return this.#answers.has(host);
  }

  forget(host: string): void {
    this.#answers.delete(host);
  }

  /** Drops the queued calls. */
  close(): void {
    this.#isClosed = true;
  }

  #enqueue(host: string): Promise<void> {
    queue = queue.then(async () => {
      if (!this.#isClosed) await this.#call(host);
      this.#calls.delete(host);
    });
    this.#calls.set(host, queue);
    return queue;
  }

  async #call(host: string): Promise<void> {
    try {
      const found = [...(await this.#lookup(host))].sort((one, other) => one.family - other.family);
      if (found.length > 0) this.#answers.set(host, found);
    } catch (error) {
      if (codeOf(error) === "ENOTFOUND") this.forget(host);
    }
  }
}
