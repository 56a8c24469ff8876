/** The context of a request in flight: its target, deadline, caller and body. */

import type { MemoryBudget } from "../../../base/memory-budget.js";
import { TIMEOUT_HEADER } from "../../../client/headers.js";
import type { HttpRequest, HttpResponse } from "../../../http/message.js";
import { type BodyLimits, RequestBody } from "../../../http/request-body.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../runtime.js";
import { type Caller, callerOf, FORWARDED_HEADER } from "../caller.js";
import { splitTarget, type Target } from "./request-target.js";

export interface RequestContextOptions {
  readonly budget: MemoryBudget;
  /** The monotonic clock and the timers; by default the process's. */
  readonly runtime?: Pick<ServerRuntime, "after" | "now"> | undefined;
  /** The time limit, in ms. */
  readonly timeout: number;
  /** Rejects if the caller may not use the resource; returns no promise if the resource needs no check. */
  readonly admit?: () => Promise<void> | undefined;
}

export class RequestContext {
  readonly started: number;
  /** The request's method, but GET for HEAD, which gets the same response without the body. */
  readonly method: string;
  /** Path and query as received. */
  readonly url: string;
  readonly target: Target;
  /** The id of the node that forwarded the request; undefined if it came from a client. */
  readonly forwardedBy: string | undefined;
  /** The credentials that the client presents. */
  readonly caller: Caller;
  readonly #body: RequestBody;
  readonly #admit: RequestContextOptions["admit"];
  readonly #runtime: Pick<ServerRuntime, "now">;
  /** When the node that forwarded the request gives up. */
  readonly #statedDeadline: number;
  #ownDeadline: number;
  #gone: AbortController | undefined;

  constructor(
    readonly request: HttpRequest,
    /** The response, which closes when the client disconnects. */
    readonly response: HttpResponse,
    { admit, budget, runtime = SYSTEM_RUNTIME, timeout }: RequestContextOptions,
  ) {
    const { method, url } = request;
    this.started = runtime.now();
    this.method = method === "HEAD" ? "GET" : method;
    this.url = url;
    this.target = splitTarget(url);
    this.forwardedBy = this.header(FORWARDED_HEADER);
    this.#runtime = runtime;
    this.#statedDeadline = this.started + statedTimeout(this.header(TIMEOUT_HEADER));
    this.#ownDeadline = this.started + timeout;
    this.caller = callerOf(request.socket, request.headers, request.address);
    this.#body = new RequestBody(request, { budget, runtime }, (room) => this.waitForRoom(room));
    this.#admit = admit;
  }

  /**
   * Checks the caller's access to the resource. The check is repeated after a wait for the cluster, because the node
   * may have learned of users meanwhile.
   * @throws {HttpError} if the caller may not use the resource
   */
  admit(): Promise<void> | undefined {
    return this.#admit?.();
  }

  /** The deadline for the response, by the runtime's `now()`. It moves when the request waits for room. */
  get deadline(): number {
    return Math.min(this.#ownDeadline, this.#statedDeadline);
  }

  /** Waits for room in the clients' budget. That time does not count against the request's time limit. */
  async waitForRoom<Result>(room: Promise<Result>): Promise<Result> {
    const begun = this.#runtime.now();
    const result = await room;
    this.#ownDeadline += this.#runtime.now() - begun;
    return result;
  }

  /**
   * Begins a response whose length is not known.
   * @returns whether its body may follow: HEAD wants none
   */
  begin(headers: Readonly<Record<string, string>>): boolean {
    const { response } = this;
    response.writeHead(200, headers);
    if (this.isHead) response.end();
    return !this.isHead;
  }

  /** Whether there is a body that has not been read, or not to its end. */
  get hasUnreadBody(): boolean {
    return this.#body.isUnread;
  }

  get isHead(): boolean {
    return this.request.method === "HEAD";
  }

  /** Whether the client has disconnected, so that the response is no longer needed. */
  get isGone(): boolean {
    return this.response.closed;
  }

  /** Aborted when the client disconnects. Costs more than {@link isGone}. */
  get signal(): AbortSignal {
    if (this.#gone === undefined) {
      const gone = new AbortController();
      if (this.isGone) gone.abort();
      else this.response.once("close", () => gone.abort());
      this.#gone = gone;
    }
    return this.#gone.signal;
  }

  header(name: string): string | undefined {
    const value = this.request.headers[name];
    return typeof value === "string" ? value : undefined;
  }

  /**
   * Reads the whole body. Its memory is accounted for until the request is answered.
   * @throws {HttpError} if it is longer than allowed, cut short, or there is no room for it now
   */
  async readBody(limits: BodyLimits): Promise<Buffer> {
    return Buffer.concat((await this.#body.read(limits)).splice(0));
  }

  /** Returns the body's memory to the budget. Call it before the response waits for room, which bodies may take. */
  end(): void {
    this.#body.release();
  }
}

/** Parses the timeout that a forwarding node states, in ms; infinite if there is none. */
function statedTimeout(stated: string | undefined): number {
  return stated !== undefined && /^\d{1,9}$/.test(stated) ? Number(stated) : Number.POSITIVE_INFINITY;
}
