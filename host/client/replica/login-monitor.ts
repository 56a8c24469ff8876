/** Decides when the 401 responses of an application's middleware mean that the user has to log in again. */

import type { Endpoints } from "./endpoints.js";
import type { Failure } from "./protocol.js";

/** The time that the application has to refresh its token or its cookie. */
const GRACE_MS = 5000;
/** Time alone is not enough: the computer may have slept, and only one member may refuse the login. */
const MIN_REFUSALS = 3;

export class LoginMonitor {
  #refusals = 0;
  #firstRefusalAt = 0;

  constructor(private readonly endpoints: Pick<Endpoints, "runtime" | "urls">) {}

  /** A request has passed the middleware. */
  reset(): void {
    this.#refusals = 0;
  }

  /** Takes the failure of each request. Another status changes nothing, because a member that is down says nothing about the login. */
  hasExpiredAfter({ status }: Failure): boolean {
    if (status !== 401) return false;
    const { runtime, urls } = this.endpoints;
    if (this.#refusals++ === 0) this.#firstRefusalAt = runtime.now();
    return this.#refusals >= Math.max(MIN_REFUSALS, urls.length) && runtime.now() - this.#firstRefusalAt >= GRACE_MS;
  }
}
