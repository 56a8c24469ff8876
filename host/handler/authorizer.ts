/** Asks the application's `authorize` about calls. It is foreign code: it may throw any value, or never finish. */

import { describeError } from "../base/fs-errors.js";
import { HttpError, notLoggedIn } from "../http/http-error.js";
import { isPromise } from "../machine/machine.js";
import { isSlowCheck, markSlowCheck, NotAppliedError } from "../replica/calls/limits.js";
import type { CallContext } from "./call-context.js";
import type { CallTarget } from "./call-target.js";
import type { Notify } from "./notices.js";
import type { Authorize, RequestedCall } from "./options.js";

class WithheldContextError extends Error {}

export class Authorizer {
  constructor(
    private readonly authorize: Authorize,
    private readonly target: Pick<CallTarget, "callerIdOf" | "isStopping" | "runtime">,
    private readonly notice: Notify,
  ) {}

  /**
   * Asks `authorize` about a call.
   * @returns the caller, or undefined for a call that is allowed without one
   * @throws {HttpError | NotAppliedError}
   */
  async callerOf(context: CallContext, call: RequestedCall): Promise<unknown> {
    const subject = `${call.kind} "${call.name}"`;
    const verdict = await this.#ask(context, call, subject);
    // Any falsy value refuses, such as the "" of `header && userOf(header)`.
    if (!verdict) throw refusal(verdict, subject);
    return verdict === true ? undefined : verdict;
  }

  /**
   * Checks that the caller may send some command, because a session takes a log entry and a slot in a table.
   * @returns the caller, as {@link callerOf} does
   * @throws {HttpError | NotAppliedError}
   */
  async checkSession(context: CallContext, commands: Iterable<string>): Promise<unknown> {
    let isLoggedIn = true;
    for (const name of commands) {
      const verdict = await this.#ask(context, { kind: "command", name }, "commands");
      if (verdict) return verdict === true ? undefined : verdict;
      isLoggedIn &&= verdict === false;
    }
    throw refusal(isLoggedIn ? false : undefined, "commands");
  }

  /** The id by which a client recognizes a caller; undefined without a valid one. The call itself reports a bad one. */
  async idOf(context: CallContext, caller: unknown): Promise<string | undefined> {
    const id = caller === undefined ? undefined : this.target.callerIdOf?.(caller);
    return id && this.#within(context.timeLeft(), id).catch(() => undefined);
  }

  /**
   * Calls `authorize`, and resolves with its verdict.
   * @param subject what the client has asked for. A client that opens a session has named no command yet
   * @throws {NotAppliedError} that invites a retry, and lacks the text of the application's error
   */
  async #ask(context: CallContext, call: RequestedCall, subject: string): Promise<unknown> {
    const { authorize } = this;
    const request = context.webRequest();
    try {
      const verdict = authorize(request, withServerContext(call, context));
      return isPromise(verdict) ? await this.#within(context.timeLeft(), verdict) : verdict;
    } catch (error) {
      if (error instanceof WithheldContextError) throw notLoggedIn(error.message);
      // A stop ends the queries that `authorize` makes, and the program may have closed its other resources too.
      if (this.target.isStopping !== true)
        this.notice({ kind: "authorize-failed", message: `authorize failed for ${subject}: ${describeError(error)}` });
      const failure = new NotAppliedError(`${subject} could not be authorized: try again`);
      throw isSlowCheck(error) ? markSlowCheck(failure) : failure;
    }
  }

  #within<Value>(ms: number, verdict: PromiseLike<Value>): Promise<Value> {
    let cancel = () => {};
    return new Promise<Value>((resolve, reject) => {
      cancel = this.target.runtime.after(ms, () =>
        reject(markSlowCheck(new NotAppliedError(`it did not finish within ${ms} ms`))),
      );
      verdict.then(resolve, reject);
    }).finally(() => cancel());
  }
}

function withServerContext(call: RequestedCall, { origin, request, serverContext }: CallContext): RequestedCall {
  if (serverContext === undefined) return call;
  // Middleware has turned the cookies into a session, which a page that only "*" allows must not use.
  const isWithheld = !origin.allowsCookies && request.headers.cookie !== undefined;
  // The field is not enumerable, because applications log the call, and a server's request has cycles and secrets.
  const field = isWithheld ? { get: withholdContext } : { value: serverContext };
  return Object.defineProperty({ ...call }, "context", field);
}

function withholdContext(): never {
  throw new WithheldContextError("this page may not log in with cookies: add its origin to allowedOrigins");
}

function refusal(verdict: unknown, subject: string): HttpError {
  return verdict === false
    ? new HttpError(403, "no permission", `this caller may not use ${subject}`, true)
    : notLoggedIn(`log in to use ${subject}`);
}
