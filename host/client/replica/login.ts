/**
 * Keeps apart the users of a shared client. Its function `headers` may read the current request from an
 * `AsyncLocalStorage`. So it runs in the context of each call, and calls share a request only if the results are equal.
 */

import type { Endpoints, RequestHeaders } from "./endpoints.js";

/** The source of one call's headers. */
export class Login {
  /** Equal for two logins if their latest headers were equal. While the headers are unknown, it equals no other. */
  id: unknown = this;
  #start = () => {};
  #next: Promise<RequestHeaders>;

  /** Call this in the context of the caller. */
  constructor(private readonly endpoints: Endpoints) {
    this.#next = this.#prepare();
  }

  /** Calls `headers` in the caller's context. */
  read(): Promise<RequestHeaders> {
    this.#start();
    return this.#next;
  }

  /** Finds the first `id`. It never rejects or hangs: the call's attempts repeat and report a failure of `headers`. */
  identify(): Promise<unknown> {
    return withinAttempt(this.endpoints, this.read());
  }

  /** An async function keeps its context, whoever wakes it. Unlike `node:async_hooks`, that works in every runtime. */
  async #prepare(): Promise<RequestHeaders> {
    await new Promise<void>((resolve) => {
      this.#start = resolve;
    });
    this.#next = this.#prepare();
    try {
      const headers = await this.endpoints.headers();
      this.id = JSON.stringify(headers);
      return headers;
    } catch (error) {
      this.id = this;
      throw error;
    }
  }
}

/** Waits for headers for the time of one attempt; undefined if they are late, or have failed. */
export function withinAttempt(
  { attemptTimeout, runtime }: Endpoints,
  headers: Promise<RequestHeaders>,
): Promise<RequestHeaders | undefined> {
  return new Promise((resolve) => {
    const cancel = runtime.after(attemptTimeout, () => resolve(undefined));
    void headers.then(resolve, () => resolve(undefined)).then(cancel);
  });
}

/** The login of the present caller; undefined if all calls of the client have the same headers. */
export function currentLogin(endpoints: Endpoints): Login | undefined {
  return endpoints.hasManyLogins ? new Login(endpoints) : undefined;
}

/**
 * The headers of a stream that several live queries share. They are read anew, because a token may have been refreshed.
 * Rejects if they differ by now. The request is then not sent, and the next attempt groups the calls by their new ids.
 */
export async function sharedHeaders(
  endpoints: Endpoints,
  calls: readonly { readonly login: Login | undefined }[],
): Promise<RequestHeaders> {
  if (!endpoints.hasManyLogins) return endpoints.headers();
  const all = await Promise.all(calls.map(({ login }) => (login as Login).read()));
  if (new Set(all.map((headers) => JSON.stringify(headers))).size === 1) return all[0] as RequestHeaders;
  throw new Error("its result has changed for some calls of a shared request");
}
