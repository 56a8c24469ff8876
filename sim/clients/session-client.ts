/**
 * The session client of the host world and of runs in real time: commands in a session and under idempotency keys. It
 * repeats a command until it gets a response. The machine must apply the command once, and always answer with that
 * result. The responses are checked here.
 */

import { isDeepStrictEqual } from "node:util";
import type { KvResult } from "../../host/kv/machine.js";
import type { KvStoreResult } from "../../host/kv/store.js";
import { ClientSession } from "../../host/session/client.js";
import { encodeEnvelope } from "../../host/session/envelope.js";

/** The result of a request. */
export type Outcome<T> =
  | { readonly kind: "ok"; readonly value: T }
  /** Either nothing happened and nothing will, or nobody knows. */
  | { readonly kind: "failed" | "unknown" };

/** The result of a request that was repeated until it was answered. */
export type Insisted<T> = Outcome<T> & {
  /** An earlier attempt may have had an effect. */
  readonly isUncertain: boolean;
};

export interface SessionCounts {
  /** Sessions that clients opened. */
  opened: number;
  /** Those that replaced an earlier session of the same client, which was closed or had expired. */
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

export interface SessionClientOptions {
  /** The client's name for reports. */
  readonly id: number;
  /** Proposes an envelope on one node after the other, until it is answered or the client gives up. */
  readonly asker: { insist(envelope: Uint8Array): Promise<Insisted<KvResult>> };
  /** The clock for time stamps, in whole ms. All clients read the same one. */
  readonly now: () => number;
  readonly violate: (rule: string, detail: string) => void;
  /** A rare path was reached. */
  readonly probe?: (name: string) => void;
  readonly counts: SessionCounts;
  /** Whether the machines store anything for clients; if not, everything must be refused. */
  readonly isKept: boolean;
}

type InEnvelope = Extract<KvResult, { readonly kind: "session" }>;
type Rejection = Extract<InEnvelope["response"], { readonly kind: "refused" }>;

/** The result of a command in an envelope. */
export type Enveloped = Outcome<KvStoreResult> & { readonly envelope: Uint8Array };

/** A command that was answered. */
interface Answered {
  readonly envelope: Uint8Array;
  readonly result: KvStoreResult;
}

export class SessionClient {
  readonly #options: SessionClientOptions;
  #session: ClientSession | undefined;
  #registrations = 0;
  #answered: Answered[] = [];

  constructor(options: SessionClientOptions) {
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#session !== undefined;
  }

  /** Opens a session. @returns whether there is one now */
  async register(): Promise<boolean> {
    const { counts, isKept } = this.#options;
    const outcome = await this.#insist(encodeEnvelope({ kind: "register", time: this.#options.now() }));
    if (outcome.kind !== "ok") return false;
    const { response, index } = outcome.value;
    if (isKept && response.kind === "registered" && response.session === index) {
      this.#session = new ClientSession(index);
      counts.opened++;
      if (++this.#registrations > 1) counts.reopened++;
    } else if (!isKept && response.kind === "refused" && response.refusal === "no sessions") counts.refused++;
    else this.#violate("sessions", `registers at index ${index}, and is answered ${JSON.stringify(response)}`);
    return this.isOpen;
  }

  /** Closes the session; answered commands in it may still be repeated. */
  async close(): Promise<void> {
    const session = this.#open();
    this.#session = undefined;
    const outcome = await this.#insist(session.close(this.#options.now()));
    if (outcome.kind !== "ok") return;
    const { response } = outcome.value;
    // It may have expired, or an earlier attempt may have closed it.
    const isGone = response.kind === "refused" && response.refusal === "unknown session";
    if (isGone || (response.kind === "closed" && response.session === session.id)) this.#options.counts.closed++;
    else this.#violate("sessions", `closes session ${session.id}, and is answered ${JSON.stringify(response)}`);
  }

  /** The cluster was recovered with its log up to an index. The session is gone, and so are later commands. */
  recovered(kept: number): void {
    this.#session = undefined;
    this.#answered = this.#answered.filter(({ result }) => result.index <= kept);
  }

  /** A command in the session. */
  async write(command: Uint8Array): Promise<Enveloped> {
    this.#options.counts.writes++;
    const session = this.#open();
    const sequence = session.begin();
    const envelope = session.encode(sequence, command, this.#options.now());
    const outcome = this.#resultOf(await this.#insist(envelope));
    session.end(sequence);
    if (outcome.kind === "ok") this.#answered.push({ envelope, result: outcome.value });
    if (this.#answered.length > MAX_REPEATABLE) this.#answered.shift();
    return { ...outcome, envelope };
  }

  /** A command under an idempotency key, which belongs to no other command. */
  async writeKeyed(key: string, command: Uint8Array): Promise<Enveloped> {
    this.#options.counts.keyed++;
    const envelope = encodeEnvelope({ kind: "keyed", time: this.#options.now(), key, command });
    return { ...this.#resultOf(await this.#insist(envelope)), envelope };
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
      response.kind === "refused" && ["already acknowledged", "unknown session"].includes(response.refusal);
    const isSame = response.kind === "applied" && response.replayed && isDeepStrictEqual(response.result, result);
    if (isRefused) this.#options.probe?.(`repeated: ${response.refusal}`);
    else if (!isSame) {
      const what = `has its command of index ${result.index} come again at ${at}, and is answered ${JSON.stringify(response)}`;
      this.#violate("exactly once", what);
    }
  }

  /** What a command was answered. */
  #resultOf(outcome: Insisted<InEnvelope>): Outcome<KvStoreResult> {
    if (outcome.kind !== "ok") return outcome;
    const { isUncertain, value } = outcome;
    const { response } = value;
    if (response.kind === "refused") {
      this.#refused(response);
      return { kind: isUncertain ? "unknown" : "failed" };
    }
    if (response.kind !== "applied") return this.#contradicted(response.kind);
    const { counts, isKept } = this.#options;
    if (!isKept) this.#violate("sessions", "has an answer kept, where none are");
    if (response.replayed) {
      counts.replayed++;
      this.#options.probe?.("answers given again");
    }
    if (response.replayed && !isUncertain) this.#violate("answers", "asked once, and is answered as if it had before");
    return { kind: "ok", value: response.result };
  }

  /** An expired session no longer exists; a full table has room again after some time. */
  #refused({ reason, refusal }: Rejection): void {
    this.#options.counts.refused++;
    this.#options.probe?.(`refused: ${refusal}`);
    if (refusal === "unknown session") this.#session = undefined;
    else if (refusal !== "too many keys") this.#violate("sessions", `is refused: ${refusal}: ${reason}`);
  }

  async #insist(envelope: Uint8Array): Promise<Insisted<InEnvelope>> {
    const outcome = await this.#options.asker.insist(envelope);
    if (outcome.kind !== "ok") return outcome;
    const { isUncertain, value } = outcome;
    return value.kind === "session" ? { kind: "ok", value, isUncertain } : this.#contradicted(value.kind);
  }

  #contradicted(kind: string): Insisted<never> {
    this.#violate("answers", `sent an envelope, and is answered "${kind}"`);
    return { kind: "unknown", isUncertain: true };
  }

  #open(): ClientSession {
    if (this.#session === undefined) throw new Error(`client ${this.#options.id} has no session: register() opens one`);
    return this.#session;
  }

  #violate(rule: string, detail: string): void {
    this.#options.violate(rule, `client ${this.#options.id} ${detail}`);
  }
}
