/**
 * The session client of all simulators (thesis 6.3), as a state machine without I/O. It encodes requests, tracks the
 * pending commands, and checks the responses. A driver sends and repeats the requests: step by step in the core world,
 * and with promises elsewhere (session-driver.ts).
 */

import { ClientSession } from "../../host/session/client.js";
import { encodeEnvelope } from "../../host/session/envelope.js";
import type { SessionErrorCode, SessionResponse } from "../../host/session/responses.js";

export interface SessionRequest {
  readonly kind: "register" | "command" | "keyed" | "keepAlive" | "close";
  readonly envelope: Uint8Array;
  /** The session's id; 0 for a registration, and for a command under an idempotency key. */
  readonly session: number;
  /** The command's sequence number; 0 unless it is a command in a session. */
  readonly sequence: number;
}

export type EnvelopeResponse<Result> = Exclude<SessionResponse<Result>, { readonly kind: "plain" }>;

/** The meaning of a response for the client. */
export type Reception =
  | "opened"
  | "closed"
  /** The command was applied. If it was pending, it no longer is. */
  | "applied"
  /** The request was refused for an allowed reason. A command stays pending, unless its response was not kept. */
  | "refused"
  /** The session no longer exists, and no command is pending any more. */
  | "lost"
  /** The response changes nothing, as that to a late copy of a request. */
  | "ignored"
  /** No correct machine gives this response. It was reported. */
  | "invalid";

export interface SessionClientOptions {
  /** The client's name in reports. */
  readonly id: number;
  /** Whether the machines keep sessions and keys. If not, they must refuse both. */
  readonly isKept: boolean;
  /** The reasons for which the machines' limits may refuse a command. */
  readonly allowed: readonly SessionErrorCode[];
  readonly violate: (rule: string, detail: string) => void;
}

export class SessionClient {
  readonly #options: SessionClientOptions;
  /** The pending commands by sequence number, in rising order. */
  readonly #pending = new Map<number, Uint8Array>();
  #session: ClientSession | undefined;

  constructor(options: SessionClientOptions) {
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#session !== undefined;
  }

  isPending(sequence: number): boolean {
    return this.#pending.has(sequence);
  }

  register(time: number): SessionRequest {
    return { kind: "register", envelope: encodeEnvelope({ kind: "register", time }), session: 0, sequence: 0 };
  }

  /**
   * Makes a command pending.
   * @returns its sequence number
   */
  begin(command: Uint8Array): number {
    const sequence = this.#open().begin();
    this.#pending.set(sequence, command);
    return sequence;
  }

  /** A request for a pending command: the first one, or a retry. */
  command(sequence: number, time: number): SessionRequest {
    const session = this.#open();
    const command = this.#pending.get(sequence);
    if (command === undefined) throw new RangeError(`client ${this.#options.id} does not wait for ${sequence}`);
    return { kind: "command", envelope: session.encode(sequence, command, time), session: session.id, sequence };
  }

  /** A request for a command under an idempotency key. */
  keyed(key: string, command: Uint8Array, time: number): SessionRequest {
    return { kind: "keyed", envelope: encodeEnvelope({ kind: "keyed", time, key, command }), session: 0, sequence: 0 };
  }

  keepAlive(time: number): SessionRequest {
    const session = this.#open();
    return { kind: "keepAlive", envelope: session.keepAlive(time), session: session.id, sequence: 0 };
  }

  /** Leaves the session at once, and returns the request that tells the machines. */
  close(time: number): SessionRequest {
    const session = this.#open();
    this.forget();
    return { kind: "close", envelope: session.close(time), session: session.id, sequence: 0 };
  }

  /** Ends a command: the client no longer waits for it, and will not send it again. */
  end(sequence: number): void {
    if (this.#pending.delete(sequence)) this.#session?.end(sequence);
  }

  /** Drops the session and its pending commands. */
  forget(): void {
    this.#session = undefined;
    this.#pending.clear();
  }

  /** Takes the response to a request that was applied at an index of the log. */
  receive(request: SessionRequest, index: number, response: EnvelopeResponse<unknown>): Reception {
    const { kind, sequence, session } = request;
    if (kind === "register") return this.#registered(index, response);
    const isGone = response.kind === "refused" && response.code === "unknown session";
    if (kind === "close") {
      // It may have expired, or an earlier copy of the request may have closed it.
      if (isGone || (response.kind === "closed" && response.session === session)) return "closed";
      return this.invalid("sessions", `closes session ${session}, and is answered ${JSON.stringify(response)}`);
    }
    if (kind === "keyed") return this.#commandResponse(response);
    if (session !== this.#session?.id) return "ignored";
    if (isGone) {
      this.forget();
      return "lost";
    }
    if (!this.#pending.has(sequence)) return "ignored";
    const reception = this.#commandResponse(response);
    const isFinal = response.kind === "refused" ? response.code === "answer not kept" : true;
    if (isFinal && reception !== "invalid") this.end(sequence);
    return reception;
  }

  /** Reports a broken rule in the client's name. */
  invalid(rule: string, detail: string): "invalid" {
    this.#options.violate(rule, `client ${this.#options.id} ${detail}`);
    return "invalid";
  }

  #registered(index: number, response: EnvelopeResponse<unknown>): Reception {
    const { isKept } = this.#options;
    if (!isKept && response.kind === "refused" && response.code === "no sessions") return "refused";
    if (!isKept || response.kind !== "registered" || response.session !== index) {
      return this.invalid("sessions", `registers at index ${index}, and is answered ${JSON.stringify(response)}`);
    }
    // If a registration was sent twice, one of its two sessions remains unused.
    if (this.isOpen) return "ignored";
    this.#session = new ClientSession(index);
    return "opened";
  }

  #commandResponse(response: EnvelopeResponse<unknown>): Reception {
    const { allowed, isKept } = this.#options;
    if (response.kind === "refused") {
      const { reason, code } = response;
      return allowed.includes(code) ? "refused" : this.invalid("sessions", `is refused: ${code}: ${reason}`);
    }
    if (response.kind !== "applied")
      return this.invalid("answers", `sent a command, and is answered "${response.kind}"`);
    return isKept ? "applied" : this.invalid("sessions", "has an answer kept, where none are");
  }

  #open(): ClientSession {
    if (this.#session === undefined) throw new Error(`client ${this.#options.id} has no session: register() opens one`);
    return this.#session;
  }
}
