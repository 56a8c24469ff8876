/** A call in flight, whether it came over gRPC or as JSON. */

import type { Caller } from "../../port/net/caller.js";
import type { RpcError } from "./status.js";

/** The shared abort reason of all calls. Otherwise each would create an error with a stack trace, which is slow. */
const ENDED = new DOMException("the call is over", "AbortError");

export interface CallOptions {
  /** When the client gives up, by the runtime's `now()`; undefined if it never does. */
  readonly deadline: number | undefined;
  /** The client wants no response from a node that knows no leader. */
  readonly requiresLeader: boolean;
  readonly caller: Caller;
  /** The call's response, which closes when the client disconnects. */
  readonly response: { readonly closed: boolean; once(event: "close", listener: () => void): unknown };
}

export class Call {
  readonly deadline: number | undefined;
  readonly requiresLeader: boolean;
  readonly caller: Caller;
  readonly #response: CallOptions["response"];
  #controller: AbortController | undefined;
  #hasEnded = false;
  #reason: RpcError | undefined;

  constructor({ caller, deadline, requiresLeader, response }: CallOptions) {
    this.caller = caller;
    this.deadline = deadline;
    this.requiresLeader = requiresLeader;
    this.#response = response;
  }

  /** Aborted when the client disconnects, or the call is ended. It is made on demand: most calls never need one. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#hasEnded || this.#response.closed) this.#controller.abort(ENDED);
      else this.#response.once("close", () => this.end());
    }
    return this.#controller.signal;
  }

  /** Why the call was ended early; undefined if the client disconnected. */
  get reason(): RpcError | undefined {
    return this.#reason;
  }

  /** Ends the call: because the client has disconnected, or with an error for the client. */
  end(reason?: RpcError): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#reason = reason;
    this.#controller?.abort(ENDED);
  }
}
