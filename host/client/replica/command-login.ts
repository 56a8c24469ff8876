/**
 * Keeps a command with the user who called it, although the client's login may change before a retry.
 *
 * A client cannot tell a refreshed token from another user's, but a member can. So all attempts have the headers from
 * the time of the call. If those are refused, the command may take the present ones instead, once. It then names the
 * caller that a member has reported for the first ones, and members refuse it for any other.
 *
 *   "first" ── 401 or 403, with a known caller ──> "renewing" ── the headers have changed ──> "renewed"
 */

import type { Endpoints, RequestHeaders } from "./endpoints.js";
import { Login, withinAttempt } from "./login.js";
import type { Batch, Failure, Reply } from "./protocol.js";

/** The most logins whose callers a client remembers. */
const MAX_KNOWN_CALLERS = 1024;

type State = { readonly name: "first" | "renewing" } | { readonly name: "renewed"; readonly callerId: string };

export class CommandLogin {
  /** Equal for two logins whose commands may share a request. While the headers are unknown, it equals no other. */
  id: unknown = this;
  headers: Promise<RequestHeaders>;
  #state: State = { name: "first" };
  readonly #present: Login;

  /**
   * Call this in the context of the caller.
   * @param callerIds the callers that members have reported, by the id of the login. A client's commands share them
   */
  constructor(
    private readonly endpoints: Endpoints,
    private readonly callerIds: Map<unknown, string>,
  ) {
    this.#present = new Login(endpoints);
    this.headers = endpoints.headers().then((headers) => {
      this.id = JSON.stringify(headers);
      return headers;
    });
    // The client's limits may refuse the command before anything waits for its headers.
    this.headers.catch(() => undefined);
  }

  /** Whether the function `headers` has yet to give its first result. */
  get isPending(): boolean {
    return this.id === this;
  }

  /** The body for a batch of this login's commands. With `callerId`, they run only for that caller. */
  bodyOf(batch: Batch): Batch | { readonly callerId: string; readonly batch: Batch } {
    if (this.#state.name === "renewed") return { callerId: this.#state.callerId, batch };
    return this.callerIds.has(this.id) ? batch : { ...batch, wantsCallerId: true };
  }

  /** Remembers the caller that a reply reports. */
  learn({ callerId }: Reply): void {
    // A late reply to the first headers says nothing about the renewed ones.
    if (callerId === undefined || this.#state.name !== "first") return;
    this.callerIds.set(this.id, callerId);
    if (this.callerIds.size > MAX_KNOWN_CALLERS) this.callerIds.delete(this.callerIds.keys().next().value);
  }

  /**
   * Tries the present headers after a refusal.
   * @returns undefined if the refusal is final; or else a promise of whether there are new headers to try
   */
  renewAfter(refusal: Failure): Promise<boolean> | undefined {
    const callerId = this.callerIds.get(this.id);
    if (this.#state.name !== "first" || callerId === undefined || ![401, 403].includes(refusal.status))
      return undefined;
    this.#state = { name: "renewing" };
    return withinAttempt(this.endpoints, this.#present.read()).then((headers) => {
      if (headers === undefined || JSON.stringify(headers) === this.id) return false;
      this.#state = { name: "renewed", callerId };
      this.id = JSON.stringify([headers, callerId]);
      this.headers = Promise.resolve(headers);
      return true;
    });
  }
}
