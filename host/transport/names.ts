/**
 * Looks up host names, for everything in a node that connects to others.
 *
 * It reads the hosts file and asks name servers from the event loop: all names at once, each with its own time limit.
 * Only a name that they do not know goes to the system's resolver, which blocks a thread (system-resolver.ts).
 *
 * Links that need the same name share one look-up. The result, or a failure, is valid for a moment. While the name
 * servers fail, a name keeps its last addresses.
 *
 * Name servers keep answers, too: in Kubernetes, a name may lead to a pod's former address for half a minute. So where
 * a host is seen to be counts as its last address.
 */

import type { LookupAddress } from "node:dns";
import { Resolver } from "node:dns/promises";
import { isIP, type LookupFunction } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { codeOf } from "../base/fs-errors.js";
import { candidatesOf, hostsAddresses, readSearch, type Search } from "./names-files.js";
import { type SystemLookup, SystemResolver } from "./system-resolver.js";

/** ms that a name server has for its first response; the second round allows more. */
const SERVER_TIMEOUT_MS = 400;
const ROUNDS = 2;
/** ms for a look-up, whatever the number of name servers. */
const LOOKUP_TIMEOUT_MS = 4000;
/** ms for which a response, or a failure, stays valid. */
const LIFETIME_MS = 1000;
/** The wait for the addresses of the other IP family once those of one have arrived, in ms (RFC 8305, 3). */
const OTHER_FAMILY_MS = 50;
/** Names that are remembered: more than a cluster has members. */
const MAX_NAMES = 256;
/** Names that a local network can resolve without a name server: `pi1` and `pi1.local`. */
const LINK_LOCAL_NAME = /^[^.]+(\.local)?\.?$/i;

/** The address from which a host is connected at the moment; undefined if none is known. */
export type SeenAt = (host: string) => string | undefined;

export interface NamesOptions {
  /** Gives the address from which a host is connected. It is tried after those from the name servers. */
  readonly seenAt?: SeenAt | undefined;
  /** Name servers, as "address:port". Default: those of the system. */
  readonly servers?: readonly string[];
  /** Domains in which a name is looked up. Default: those of the system. */
  readonly search?: Search;
  /** The system's resolver. Default: `getaddrinfo`. */
  readonly system?: SystemLookup;
}

interface Known {
  /** The newest look-up; it never rejects. */
  readonly response: Promise<readonly LookupAddress[] | NameError>;
  /** Until when `response` is valid, on the monotonic clock; infinite during the look-up. */
  until: number;
  /** The name's last addresses. */
  last: readonly LookupAddress[];
}

/** A name has no address, or no name server answered. */
export class NameError extends Error {
  override readonly name = "NameError";
  constructor(
    host: string,
    readonly code: string,
  ) {
    super(`${host}: ${reasonOf(code)} (${code})`);
  }
}

export class Names {
  readonly #options: NamesOptions;
  readonly #known = new Map<string, Known>();
  readonly #asking = new Set<Resolver>();
  readonly #system: SystemResolver;
  #closed = false;

  constructor(options: NamesOptions = {}) {
    this.#options = options;
    this.#system = new SystemResolver(options.system);
  }

  /** The `lookup` option for `net.connect` and `http.request`. */
  readonly lookup: LookupFunction = (host, { all, family }, callback) => {
    this.find(host).then(
      (found) => {
        const wanted = found.filter((one) => !family || one.family === familyOf(family));
        const [first] = wanted;
        if (first === undefined) callback(new NameError(host, "ENODATA"), "");
        else if (all === true) callback(null, wanted);
        else callback(null, first.address, first.family);
      },
      (error: NameError) => callback(error, ""),
    );
  };

  /**
   * The addresses of a host, at least one.
   * @throws {NameError}
   */
  async find(host: string): Promise<readonly LookupAddress[]> {
    const family = isIP(host);
    if (family !== 0) return [{ address: host, family }];
    const found = await this.#recall(host).response;
    const seen = this.#options.seenAt?.(host);
    const known = found instanceof NameError ? [] : found;
    if (seen !== undefined && known.every(({ address }) => address !== seen)) {
      return [...known, { address: seen, family: isIP(seen) }];
    }
    if (found instanceof NameError) throw found;
    return found;
  }

  /** Cancels the look-ups in progress. Only a call of the system's resolver runs to its end. */
  close(): void {
    this.#closed = true;
    this.#system.close();
    for (const resolver of this.#asking) resolver.cancel();
  }

  #recall(host: string): Known {
    const earlier = this.#known.get(host);
    if (earlier !== undefined && performance.now() < earlier.until) return earlier;
    const last = earlier?.last ?? [];
    const response = this.#look(host, last).then((found) => {
      known.until = performance.now() + LIFETIME_MS;
      if (!(found instanceof NameError)) known.last = found;
      return found;
    });
    const known: Known = { response, until: Number.POSITIVE_INFINITY, last };
    this.#known.delete(host);
    this.#known.set(host, known);
    const [oldest = host] = this.#known.keys();
    if (this.#known.size > MAX_NAMES) {
      this.#known.delete(oldest);
      this.#system.forget(oldest);
    }
    return known;
  }

  async #look(host: string, last: readonly LookupAddress[]): Promise<readonly LookupAddress[] | NameError> {
    const written = hostsAddresses(host);
    if (written.length > 0) return written;
    const found = this.#closed ? "ECANCELLED" : await this.#ask(host);
    if (typeof found !== "string") {
      this.#system.forget(host);
      return found;
    }
    if (!isMissing(found) && last.length > 0 && !this.#system.knows(host)) return last;
    // For any other name, the system would only wait for the same silent name servers.
    const asksSystem = !this.#closed && (!isTimeout(found) || LINK_LOCAL_NAME.test(host) || this.#system.knows(host));
    return (asksSystem ? await this.#system.find(host) : undefined) ?? new NameError(host, found);
  }

  /**
   * Asks the name servers.
   * @returns addresses, or the code of an error
   */
  async #ask(host: string): Promise<readonly LookupAddress[] | string> {
    const { search = readSearch(), servers } = this.#options;
    const resolver = new Resolver({ timeout: SERVER_TIMEOUT_MS, tries: ROUNDS });
    if (servers !== undefined) resolver.setServers(servers);
    this.#asking.add(resolver);
    const timer = setTimeout(() => resolver.cancel(), LOOKUP_TIMEOUT_MS);
    try {
      // Tries all at once, and returns the first in order that exists.
      const asked = candidatesOf(host, search).map((name) => askFamilies(resolver, name));
      let problem = "ENOTFOUND";
      for (const response of asked) {
        const found = await response;
        if (typeof found !== "string") return found;
        if (!isMissing(found)) problem = found;
      }
      return problem;
    } finally {
      clearTimeout(timer);
      this.#asking.delete(resolver);
      resolver.cancel();
    }
  }
}

/** The addresses of a full name, or the code of an error. */
async function askFamilies(resolver: Resolver, name: string): Promise<readonly LookupAddress[] | string> {
  const found: LookupAddress[] = [];
  const problems: string[] = [];
  const families = [
    { family: 4, response: resolver.resolve4(name) },
    { family: 6, response: resolver.resolve6(name) },
  ].map(async ({ response, family }) => {
    try {
      for (const address of await response) found.push({ address, family });
    } catch (error) {
      problems.push(codeOf(error) ?? "EUNKNOWN");
    }
  });
  await Promise.race(families);
  if (found.length > 0) await Promise.race([Promise.all(families), delay(OTHER_FAMILY_MS, undefined, { ref: false })]);
  else await Promise.all(families);
  if (found.length > 0) return found.sort((one, other) => one.family - other.family);
  return problems.find((code) => !isMissing(code)) ?? "ENOTFOUND";
}

/** Whether a name server has said that the name does not exist, or has no address. */
function isMissing(code: string): boolean {
  return code === "ENOTFOUND" || code === "ENODATA";
}

function isTimeout(code: string): boolean {
  return code === "ETIMEOUT" || code === "ECANCELLED";
}

function familyOf(family: number | "IPv4" | "IPv6"): number {
  return typeof family === "number" ? family : Number(family.at(-1));
}

function reasonOf(code: string): string {
  if (isMissing(code)) return "neither the hosts file nor any name server knows this name";
  if (code === "ECANCELLED") return "no name server answered in time";
  return "the name servers do not answer";
}
