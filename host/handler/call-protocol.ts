/**
 * The server's side of calls over HTTP, which docs/reference/calls.md describes. `serveReplica` and `callHandler` are its adapters.
 *
 * A request passes its checks in this order: origin, method, the port's own credentials, name, `authorize`, input. Only the bodies
 * of batches and live queries are read before `authorize`, because they may name the calls.
 */

import { kindOf } from "../base/checks.js";
import type { Transfer } from "../base/memory-budget.js";
import { repeat } from "../base/runtime.js";
import { isTransient } from "../client/replica/errors.js";
import {
  type BatchCommand,
  EVENT_STREAM_TYPE,
  MAX_BATCH_BYTES,
  MAX_REQUEST_MS,
  type Reply,
} from "../client/replica/protocol.js";
import { uploadTimeOf } from "../client/uploads.js";
import {
  HttpError,
  type HttpErrorName,
  methodNotAllowed,
  notLoggedIn,
  RETRY_AFTER_SECONDS,
} from "../http/http-error.js";
import type { HttpRequest, HttpResponse } from "../http/message.js";
import type { WatchResult } from "../replica/calls/watches.js";
import { Authorizer } from "./authorizer.js";
import { CallContext, type ContextResources } from "./call-context.js";
import type { Body, CallTarget, Consistency, Recipient } from "./call-target.js";
import { failureOf } from "./failures.js";
import { bytesOf, CBOR_FORMAT, decodeInput, JSON_FORMAT } from "./formats.js";
import { LiveQueries, type LiveQueriesOptions, StreamLimitError, type Subscribe } from "./live-queries.js";
import { rateLimited } from "./notices.js";
import type { CallSettings, RequestedCall } from "./options.js";
import { checkOrigin, preflightHeaders } from "./origins.js";
import {
  type CallRoute,
  consistencyOf,
  keyOf,
  nameOf,
  parametersOf,
  parseBatch,
  parseStreamQueries,
  refusePreconditions,
  timeoutOf,
} from "./requests.js";

const METHODS = ["POST", "OPTIONS"];
/** The HTTP methods of a live query. They include GET, because EventSource can use no other. */
const WATCH_METHODS = ["GET", "HEAD", ...METHODS];
/** The bytes that the body of a batch or a shared stream may have, in addition to the limit of one input. */
const LIST_BYTES = 2 * MAX_BATCH_BYTES;
/** The interval at which a large batch checks that its extra time is still of use. */
const BATCH_CHECK_MS = 250;

export interface CallProtocolOptions extends CallSettings, Pick<LiveQueriesOptions, "pinConnection"> {
  /** Throws an HttpError if the port itself refuses a request, as for its token. */
  readonly checkRequest?: (request: HttpRequest) => void;
  readonly onRefused?: (reason: HttpErrorName) => void;
  /** Draws the id of a session. The default is the system's secure generator. */
  readonly randomBytes?: (length: number) => Uint8Array;
}

export class CallProtocol {
  readonly #authorizer: Authorizer | undefined;
  readonly #live: LiveQueries;
  readonly #resources: ContextResources;
  #isClosed = false;

  constructor(
    private readonly target: CallTarget,
    private readonly options: CallProtocolOptions,
  ) {
    const { authorize, exposeErrors = false, pinConnection } = options;
    const { budget, runtime } = target;
    const notice = rateLimited(target);
    this.#authorizer = authorize && new Authorizer(authorize, target, notice);
    this.#live = new LiveQueries({ target, notice, pinConnection, renews: authorize !== undefined });
    this.#resources = { budget, runtime, notice, exposeErrors, isClosing: () => this.#isClosed };
  }

  /** Serves one request. Resolves with the HTTP status when the response has ended. */
  async serve(
    route: CallRoute,
    request: HttpRequest,
    response: HttpResponse,
    serverContext?: unknown,
  ): Promise<number> {
    const context = new CallContext(route, request, response, this.#resources, serverContext);
    try {
      this.#check(context);
      if (request.method === "OPTIONS") await context.send("", preflightHeaders(request));
      else await this.#call(context);
    } catch (error) {
      if (error instanceof HttpError) this.options.onRefused?.(error.error);
      await context.sendError(error);
    } finally {
      context.release();
    }
    return context.status;
  }

  /** Ends the live queries. Other calls finish, and then close their connections. */
  close(): void {
    this.#isClosed = true;
    this.#live.close();
  }

  #check(context: CallContext): void {
    const { request, route } = context;
    context.origin = checkOrigin(this.options.allowedOrigins ?? [], request);
    const methods = route.kind === "watch" ? WATCH_METHODS : METHODS;
    if (!methods.includes(request.method)) throw methodNotAllowed(request.method, methods);
    this.options.checkRequest?.(request);
    refusePreconditions(request);
    timeoutOf(request);
  }

  #call(context: CallContext): Promise<void> {
    switch (context.route.kind) {
      case "command":
        return this.#command(context);
      case "query":
        return this.#query(context);
      case "watch":
        return this.#watch(context);
      case "stream":
        return this.#watchMany(context);
      case "batch":
        return this.#batch(context);
      case "session":
        return this.#openSession(context);
    }
  }

  async #command(context: CallContext): Promise<void> {
    const [name, key] = [nameOf(context.route), keyOf(context.request)];
    const caller = await this.#admit(context, "command", name);
    parametersOf(context.route, []);
    if (key !== undefined) this.#expectSessions();
    const input = await context.readInput(this.target.maxInputBytes);
    const encode = (result: unknown) => context.format.encode({ result });
    const options = { caller, encode, key, recipient: context, timeout: context.timeLeft() };
    await context.send(await this.target.command(name, input, options));
  }

  async #query(context: CallContext): Promise<void> {
    const { target } = this;
    const name = nameOf(context.route);
    const caller = await this.#admit(context, "query", name);
    let consistency = consistencyOf(parametersOf(context.route, ["consistency"]));
    const input = await context.readInput(target.maxInputBytes);
    const encode = (result: unknown) => context.format.encode({ result });
    let timeout = context.timeLeft();
    if (context.wantsAcknowledgement && target.confirm !== undefined) {
      // A member that is cut off must not claim to be busy with the query.
      await target.confirm(name, { consistency, timeout });
      context.acknowledge();
      await context.flush();
      [consistency, timeout] = ["local", MAX_REQUEST_MS];
    }
    await context.send(await target.query(name, input, { caller, consistency, encode, recipient: context, timeout }));
  }

  async #watch(context: CallContext): Promise<void> {
    const name = nameOf(context.route);
    const parameters = parametersOf(context.route, ["consistency", "input"]);
    const text = parameters?.get("input") ?? undefined;
    const body = await context.readInput(this.target.maxInputBytes);
    const input = () => (text === undefined ? body : decodeInput(JSON_FORMAT, bytesOf(text)));
    try {
      await this.#live.serveOne(context, this.#subscriber(context, name, input, consistencyOf(parameters)));
    } catch (error) {
      const { headers, method } = context.request;
      const failure = failureOf(error);
      const isEventSource = method === "GET" && headers.accept?.includes(EVENT_STREAM_TYPE) === true;
      if (!isEventSource || !isTransient(failure) || error instanceof StreamLimitError) throw error;
      // An EventSource gives up for good at any status but 200. After a stream that ends, it connects again.
      context.begin(EVENT_STREAM_TYPE);
      context.response.end(`: ${failure.error}\nretry: ${1000 * RETRY_AFTER_SECONDS}\n\n`);
    }
  }

  async #watchMany(context: CallContext): Promise<void> {
    parametersOf(context.route, []);
    const queries = parseStreamQueries(await context.readInput(this.target.maxInputBytes + LIST_BYTES));
    const subscribers = queries.map(([name, input, consistency, digest]) => ({
      name,
      subscribe: this.#subscriber(context, name, () => decodeInput(CBOR_FORMAT, input), consistency),
      digest,
    }));
    await this.#live.serveMany(context, subscribers);
  }

  #subscriber(context: CallContext, name: string, input: () => unknown, consistency: Consistency): Subscribe {
    return async (signal, onSlow) => {
      const caller = await this.#admit(context, "query", name);
      const options = { caller, consistency, onSlow, signal, timeout: context.timeLeft() };
      const results = this.target.watch(name, input(), options);
      return this.options.calls === true ? this.#whileServed(name, results) : results;
    };
  }

  /** Ends a live query that an outbox has taken since it began. */
  async *#whileServed(name: string, results: AsyncIterable<WatchResult>): AsyncGenerator<WatchResult, void> {
    for await (const result of results) {
      this.#expectServed("query", name);
      yield result;
    }
  }

  async #batch(context: CallContext): Promise<void> {
    const [{ format }, { budget }] = [context, this.target];
    this.#expectSessions();
    const batch = parseBatch(await context.readInput(this.target.maxInputBytes + LIST_BYTES));
    const { commands, lowest, session } = batch;
    // The commands keep their order, however long each one's authorization takes.
    const callers = await Promise.allSettled(
      commands.map(([, name]) => this.#admitCommand(context, name, batch.callerId)),
    );
    const identity =
      batch.wantsCallerId &&
      (await this.#identify(context, callers.find((each) => each.status === "fulfilled")?.value));
    const encode = (result: unknown) => format.encode({ result, ...identity });
    const { cancel, signal, timeout } = this.#limitsOfBatch(context);
    const transfers: Transfer[] = [];
    const recipient: Recipient = {
      isGone: context.isGone,
      transfer() {
        const transfer = budget.transfer();
        transfers.push(transfer);
        return transfer;
      },
    };
    const submit = async ([sequence, name, bytes, key]: BatchCommand, at: number): Promise<Body> => {
      try {
        const admitted = callers[at] as PromiseSettledResult<unknown>;
        if (admitted.status === "rejected") throw admitted.reason;
        const ticket = { session, sequence, lowest };
        const options = { caller: admitted.value, encode, key: key ?? undefined, recipient, signal, ticket, timeout };
        return await this.target.command(name, decodeInput(CBOR_FORMAT, bytes), options);
      } catch (error) {
        return format.encode({ ...context.report(error, name), ...identity });
      }
    };
    const replies = await Promise.all(commands.map(submit));
    cancel?.();
    for (const transfer of transfers) transfer.release();
    await context.send(format.join(replies.splice(0)));
  }

  /** Admits a command of a batch. If the client has renewed its login, the caller must have this id. */
  async #admitCommand(context: CallContext, name: string, callerId: string | undefined): Promise<unknown> {
    const caller = await this.#admit(context, "command", name);
    if (callerId === undefined || callerId === (await this.#authorizer?.idOf(context, caller))) return caller;
    throw notLoggedIn(`the login has changed since command "${name}" was called`);
  }

  /** The field of a reply that identifies its caller. */
  async #identify(context: CallContext, caller: unknown): Promise<Pick<Reply, "callerId">> {
    const callerId = await this.#authorizer?.idOf(context, caller);
    return callerId === undefined ? {} : { callerId };
  }

  /**
   * A large batch gets extra time to reach the other members, because a retry would only send it all again. A member
   * that is not ready keeps to the request's time limit, so that its client moves on.
   */
  #limitsOfBatch(context: CallContext): { timeout: number; signal?: AbortSignal; cancel?: () => void } {
    const extra = uploadTimeOf(context.inputBytes);
    if (extra === 0) return { timeout: context.timeLeft() };
    const expired = new AbortController();
    const cancel = repeat(this.target.runtime, BATCH_CHECK_MS, () => {
      if (context.timeLeft() === 0 && (!this.target.isReady || context.isGone())) expired.abort();
    });
    return { timeout: context.timeLeft() + extra, signal: expired.signal, cancel };
  }

  /** Opens a session. Its id is random, so it matches no session of another caller, nor one from before a restore. */
  async #openSession(context: CallContext): Promise<void> {
    const { randomBytes = (length) => crypto.getRandomValues(new Uint8Array(length)) } = this.options;
    this.#expectSessions();
    const caller = await this.#authorizer?.checkSession(context, this.#served("command"));
    const identity = await this.#identify(context, caller);
    const session = 1 + Number(new DataView(new Uint8Array(randomBytes(8)).buffer).getBigUint64(0, true) >> 12n);
    await this.target.openSession?.(session, { timeout: context.timeLeft() });
    await context.send(context.format.encode({ result: session, ...identity }));
  }

  /**
   * Checks that a call is served, and asks `authorize` about it.
   * @returns the caller, if the call has one
   */
  #admit(context: CallContext, kind: RequestedCall["kind"], name: string): Promise<unknown> | undefined {
    this.#expectServed(kind, name);
    return this.#authorizer?.callerOf(context, { kind, name });
  }

  /** @throws {HttpError} that does not tell a name which is not served from one which does not exist */
  #expectServed(kind: RequestedCall["kind"], name: string): void {
    if (this.#namesOf(kind).includes(name) && this.#isListed(kind, name)) return;
    // With `authorize`, the request may be a stranger's.
    const hint = this.#authorizer === undefined ? `: there are ${this.#served(kind).join(", ") || "none"}` : "";
    throw new HttpError(404, "not found", `${kindOf(name)} names no ${kind} that is served here${hint}`, true);
  }

  #served(kind: RequestedCall["kind"]): readonly string[] {
    return this.#namesOf(kind).filter((name) => this.#isListed(kind, name));
  }

  /** An outbox holds the messages of all users, so its calls are served only if the option names them. */
  #isListed(kind: RequestedCall["kind"], name: string): boolean {
    const { calls } = this.options;
    return calls === true ? this.target.belongsToOutbox?.(kind, name) !== true : calls.includes(name);
  }

  #namesOf(kind: RequestedCall["kind"]): readonly string[] {
    return kind === "command" ? this.target.commandNames : this.target.queryNames;
  }

  #expectSessions(): void {
    if (this.target.openSession !== undefined) return;
    const message = "this member has no keys or sessions: send POST /v1/commands/NAME without Idempotency-Key";
    throw new HttpError(501, "not implemented", message, true);
  }
}
