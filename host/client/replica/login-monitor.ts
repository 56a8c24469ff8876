/** Decides when the 401 responses of an application's middleware mean that the user has to log in again. */

import type { Endpoints } from "./endpoints.js";
import type { Failure } from "./protocol.js";

/** The ms that the application has to refresh its token or its cookie after a 401. */
const GRACE_MS = 5000;
/** The fewest 401s that prove a login expired. Time is no proof: the computer may have slept, or one member may err. */
const MIN_REFUSALS = 3;

export class LoginMonitor {
  #refusals = 0;
  #firstRefusalAt = 0;

  constructor(private readonly endpoints: Pick<Endpoints, "runtime" | "urls">) {}

  /** Forgets the 401 responses so far, because a request has passed the application's middleware. */
  reset(): void {
    this.#refusals = 0;
  }

  /** Takes each failure, and returns whether the login has expired. Only a 401 says anything about the login. */
  hasExpiredAfter({ status }: Failure): boolean {
    if (status !== 401) return false;
    const { runtime, urls } = this.endpoints;
    if (this.#refusals++ === 0) this.#firstRefusalAt = runtime.now();
    return this.#refusals >= Math.max(MIN_REFUSALS, urls.length) && runtime.now() - this.#firstRefusalAt >= GRACE_MS;
  }
}
