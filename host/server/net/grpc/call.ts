/** A call while it is carried out, whatever it came by. */

import type { Caller } from "../caller.js";
import type { RpcError } from "./status.js";

/** The reason of every signal. Otherwise each would make an error with a stack trace, and many calls may end at once. */
const OVER = new DOMException("the call is over", "AbortError");

export interface CallOptions {
  /** When the client gives up, by `performance.now()`; undefined if it waits for as long as it takes. */
  readonly deadline: number | undefined;
  /** The client wants no answer from a node that knows no leader. */
  readonly requiresLeader: boolean;
  /** What the client says of who it is. */
  readonly caller: Caller;
  /** Where the answer goes: it is closed when the client has gone. */
  readonly answerTo: Recipient;
}

export interface Recipient {
  readonly destroyed: boolean;
  once(event: "close", listener: () => void): unknown;
}

export class Call {
  readonly begun = performance.now();
  readonly deadline: number | undefined;
  readonly requiresLeader: boolean;
  readonly caller: Caller;
  readonly #recipient: Recipient;
  #controller: AbortController | undefined;
  #isOver = false;
  #reason: RpcError | undefined;

  constructor({ answerTo, caller, deadline, requiresLeader }: CallOptions) {
    this.caller = caller;
    this.deadline = deadline;
    this.requiresLeader = requiresLeader;
    this.#recipient = answerTo;
  }

  /** Aborted when nobody waits for the answer any more, or the call was ended. Made when it is asked for: most calls are over
   * before anybody does. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#isOver || this.#recipient.destroyed) this.#controller.abort(OVER);
      else this.#recipient.once("close", () => this.end());
    }
    return this.#controller.signal;
  }

  /** Why it was ended before its time; undefined if the client went away. */
  get reason(): RpcError | undefined {
    return this.#reason;
  }

  /** Ends the call: because the client has gone, or with an error that it is told. */
  end(reason?: RpcError): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#reason = reason;
    this.#controller?.abort(OVER);
  }
}
