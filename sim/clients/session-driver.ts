/**
 * Drives a session client of the key-value machine with promises, in the host world and in real time. It has one
 * request in flight, and repeats it until there is a response.
 */

import { isDeepStrictEqual } from "node:util";
import type { KvResult } from "../../host/kv/machine.js";
import type { KvStoreResult } from "../../host/kv/store.js";
import { SessionClient, type SessionClientOptions, type SessionRequest } from "./session-client.js";

/** The result of a request. */
export type Outcome<T> =
  | { readonly kind: "ok"; readonly value: T }
  /** "failed": the request had no effect, and never will. "unknown": it may or may not. */
  | { readonly kind: "failed" | "unknown" };

/** The result of a request that was repeated until it was answered. */
export type Insisted<T> = Outcome<T> & {
  /** Whether an earlier attempt may have had an effect. */
  readonly isUncertain: boolean;
};

export interface SessionCounts {
  /** Sessions that clients opened. */
  opened: number;
  /** Sessions that replaced an earlier session of the same client, which was closed or had expired. */
  reopened: number;
  closed: number;
  /** Writes in a session, and under an idempotency key. */
  writes: number;
  keyed: number;
  /** How often a command in a session or under a key was proposed again although it might have been applied, and how
   * often on another node. */
  retried: number;
  moved: number;
  /** Writes that had already been applied when they were proposed again: the response is the stored one. */
  replayed: number;
  /** Writes that were answered, and sent again later. */
  repeated: number;
  /** Registrations and writes that the machine refused: the session had expired, the table of keys was full, or nothing
   * is stored at all. */
  refused: number;
}

export function noSessionCounts(): SessionCounts {
  return {
    opened: 0,
    reopened: 0,
    closed: 0,
    writes: 0,
    keyed: 0,
    retried: 0,
    moved: 0,
    replayed: 0,
    repeated: 0,
    refused: 0,
  };
}

/** How many of the newest commands in its session a client can repeat. */
const MAX_REPEATABLE = 4;

export interface SessionDriverOptions extends Omit<SessionClientOptions, "allowed"> {
  /** Proposes an envelope on one node after the other, until it is answered or the client gives up. */
  readonly requester: { insist(envelope: Uint8Array): Promise<Insisted<KvResult>> };
  /** The clock for time stamps, in whole ms. All clients read the same one. */
  readonly now: () => number;
  /** Called with the name of a rare path when it is reached. */
  readonly probe?: (name: string) => void;
  readonly counts: SessionCounts;
}

type InEnvelope = Extract<KvResult, { readonly kind: "session" }>;

/** The result of a command in an envelope. */
export type Enveloped = Outcome<KvStoreResult> & { readonly envelope: Uint8Array };

/** A command that was answered. */
interface Answered {
  readonly envelope: Uint8Array;
  readonly result: KvStoreResult;
}

export class SessionDriver {
  readonly #options: SessionDriverOptions;
  readonly #client: SessionClient;
  #registrations = 0;
  #answered: Answered[] = [];

  constructor(options: SessionDriverOptions) {
    this.#options = options;
    // A full table of keys has room again after some time.
    this.#client = new SessionClient({ ...options, allowed: ["too many keys"] });
  }

  get isOpen(): boolean {
    return this.#client.isOpen;
  }

  /**
   * Opens a session.
   * @returns whether there is one now
   */
  async register(): Promise<boolean> {
    const { counts, now } = this.#options;
    const request = this.#client.register(now());
    const outcome = await this.#insist(request.envelope);
    if (outcome.kind !== "ok") return false;
    const reception = this.#client.receive(request, outcome.value.index, outcome.value.response);
    if (reception === "refused") counts.refused++;
    if (reception === "opened") {
      counts.opened++;
      if (++this.#registrations > 1) counts.reopened++;
    }
    return this.isOpen;
  }

  /** Closes the session; answered commands in it may still be repeated. */
  async close(): Promise<void> {
    const request = this.#client.close(this.#options.now());
    const outcome = await this.#insist(request.envelope);
    if (outcome.kind !== "ok") return;
    const { index, response } = outcome.value;
    if (this.#client.receive(request, index, response) === "closed") this.#options.counts.closed++;
  }

  /** Call this when the cluster was recovered with its log up to `kept`. The session and later commands are gone. */
  recovered(kept: number): void {
    this.#client.forget();
    this.#answered = this.#answered.filter(({ result }) => result.index <= kept);
  }

  /** Sends a command in the session, and repeats it until it has a response. */
  async write(command: Uint8Array): Promise<Enveloped> {
    this.#options.counts.writes++;
    const request = this.#client.command(this.#client.begin(command), this.#options.now());
    const { envelope, sequence } = request;
    const outcome = this.#resultOf(request, await this.#insist(envelope));
    this.#client.end(sequence);
    if (outcome.kind === "ok") this.#answered.push({ envelope, result: outcome.value });
    if (this.#answered.length > MAX_REPEATABLE) this.#answered.shift();
    return { ...outcome, envelope };
  }

  /** Sends a command under an idempotency key, which no other command may have. */
  async writeKeyed(key: string, command: Uint8Array): Promise<Enveloped> {
    this.#options.counts.keyed++;
    const request = this.#client.keyed(key, command, this.#options.now());
    return { ...this.#resultOf(request, await this.#insist(request.envelope)), envelope: request.envelope };
  }

  /**
   * Repeats one of the newest answered commands, like a message that was delayed for long. The only allowed results are
   * the same response, or a rejection because it was acknowledged or its session no longer exists.
   * @param draw returns a number below its bound
   */
  async repeat(draw: (bound: number) => number): Promise<void> {
    const answered = this.#answered[draw(this.#answered.length)];
    if (answered === undefined) return;
    const { envelope, result } = answered;
    const outcome = await this.#insist(envelope);
    if (outcome.kind !== "ok") return;
    this.#options.counts.repeated++;
    const { response, index: at } = outcome.value;
    const isRefused =
      response.kind === "refused" && ["already acknowledged", "unknown session"].includes(response.code);
    const isSame = response.kind === "applied" && response.replayed && isDeepStrictEqual(response.result, result);
    if (isRefused) this.#options.probe?.(`repeated: ${response.code}`);
    else if (!isSame) {
      const what = `has its command of index ${result.index} come again at ${at}, and is answered ${JSON.stringify(response)}`;
      this.#client.invalid("exactly once", what);
    }
  }

  #resultOf(request: SessionRequest, outcome: Insisted<InEnvelope>): Outcome<KvStoreResult> {
    if (outcome.kind !== "ok") return outcome;
    const { counts, probe } = this.#options;
    const { isUncertain, value } = outcome;
    const { index, response } = value;
    this.#client.receive(request, index, response);
    if (response.kind === "refused") {
      counts.refused++;
      probe?.(`refused: ${response.code}`);
      return { kind: isUncertain ? "unknown" : "failed" };
    }
    if (response.kind !== "applied") return { kind: "unknown" };
    if (response.replayed) {
      counts.replayed++;
      probe?.("answers given again");
      if (!isUncertain) this.#client.invalid("answers", "asked once, and is answered as if it had before");
    }
    return { kind: "ok", value: response.result };
  }

  async #insist(envelope: Uint8Array): Promise<Insisted<InEnvelope>> {
    const outcome = await this.#options.requester.insist(envelope);
    if (outcome.kind !== "ok") return outcome;
    const { isUncertain, value } = outcome;
    if (value.kind === "session") return { kind: "ok", value, isUncertain };
    this.#client.invalid("answers", `sent an envelope, and is answered "${value.kind}"`);
    return { kind: "unknown", isUncertain: true };
  }
}
