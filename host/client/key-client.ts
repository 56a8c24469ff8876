/**
 * The HTTP client for a cluster's keys. Any node accepts any request. If one does not answer, or has no leader
 * or no data, the next one is asked, until the time limit. A write that may have taken effect is not sent again, unless
 * repeating it does no harm.
 */

import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import timers from "node:timers/promises";
import * as v from "#included/valibot";
import { UsageError } from "../base/usage-error.js";
import { formatAddress, type SocketAddress } from "../transport/address.js";
import { errorSchema, MEMBERS_PATH, MISDIRECTED, membersSchema } from "./admin-body.js";
import {
  addressesIn,
  identityHeaders,
  MIN_WRITE_MS,
  type NodeAddress,
  parseBody,
  refusedWith,
  requestTo,
  whyUnanswered,
} from "./admin-client.js";
import { TIMEOUT_HEADER } from "./headers.js";
import { uploadTimeOf } from "./uploads.js";

/** Longest silence of a node, in ms: longer than its default limit for a request. */
const RESPONSE_TIMEOUT_MS = 10_000;
/** Longest wait for the list of members, in ms: each node answers from what it has. */
const LIST_TIMEOUT_MS = 1500;
/** A command that holds a lease asks the next node after this part of its time to live, but not before the minimum. */
const FAILOVER_SHARE = 1 / 6;
const MIN_FAILOVER_MS = 500;
/** The time to live that is assumed if there is no lease, or if it is not known yet, in seconds. */
const ASSUMED_TTL_S = 6;
/** The ms after which the node of a quiet stream is probed, and for which it may then be silent on a fast link. */
const PROBE_MS = 3000;
/** The fraction of the time limit within which the node is told to respond. */
const RESPONSE_SHARE = 0.9;
const RESPONSE_MARGIN_MS = 100;
/** The first pause between two rounds over all nodes, in ms. It doubles up to `PAUSE_MAX_MS`. */
const PAUSE_MIN_MS = 20;
const PAUSE_MAX_MS = 500;
/** Longest error that is read, in bytes. */
const MAX_ERROR_BYTES = 1 << 16;

const OK = 200;
const TOO_MANY_REQUESTS = 429;
const NOT_IMPLEMENTED = 501;
const UNAVAILABLE = 503;
const OUTCOME_UNKNOWN = 504;

export interface KeyRequest {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  readonly path: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: Uint8Array | string;
  /** Whether the request may safely be sent again. By default, only a GET may. */
  readonly isRepeatable?: boolean;
}

export interface RetryOptions {
  /** The time limit in ms. The default is the value of `--timeout`. */
  readonly within?: number;
  /** Also tries again if no node listens: the cluster was there before, and may come back. */
  readonly isStubborn?: boolean;
  /** Also tries again after status 429. The default is false until {@link KeyClient.outlastRateLimits} is called. */
  readonly outlastsRateLimits?: boolean;
  /** Asks only the nodes that are already known, and does not report retries. */
  readonly isQuiet?: boolean;
  /** Ends the request when it is aborted. */
  readonly signal?: AbortSignal | undefined;
}

/** The result of a request to one node. */
type Attempt<T> =
  | { readonly kind: "done"; readonly response: T }
  /** The request failed. `next` says which node to try instead: none, another, or any node a little later. */
  | {
      readonly kind: "failed";
      readonly error: UsageError;
      readonly next: "nobody" | "another" | "later";
      /** Whether the node has said nothing for as long as it was allowed to. */
      readonly isSilent?: boolean;
      readonly isRateLimited?: boolean;
    };

/** Reads a response whose head has taken `ms` to arrive. */
type Reader<T> = (response: IncomingMessage, node: NodeAddress, ms: number) => Promise<T>;

export class KeyClient {
  readonly #nodes: NodeAddress[];
  readonly #timeout: number;
  #hasDiscovered = false;
  #outlastsRateLimits = false;
  /** The ms after which a request is also sent to the next node; undefined if only one node is asked at a time. */
  #failoverMs: number | undefined;

  /**
   * @param nodes HTTP addresses, at least one
   * @param timeout in seconds
   * @param onRetry called once, with the error, when a request first has to be retried
   */
  constructor(
    nodes: readonly SocketAddress[],
    timeout: number,
    private readonly onRetry?: (error: UsageError) => void,
  ) {
    this.#nodes = [...nodes];
    this.#timeout = timeout * 1000;
  }

  /**
   * Sends a request, and resolves with the body of the response.
   * @throws {UsageError} if the request is refused, or nobody answers in time
   */
  bytes(asked: KeyRequest, retry?: RetryOptions): Promise<Buffer> {
    return this.#ask(asked, readAll, retry);
  }

  /** Sends a request, and resolves with the JSON of the response, checked against the schema. */
  async json<Output>(
    schema: v.GenericSchema<unknown, Output>,
    asked: KeyRequest,
    retry?: RetryOptions,
  ): Promise<Output> {
    return parseBody(schema, jsonIn(await this.bytes(asked, retry)));
  }

  /**
   * Sends a request whose response is an endless stream. The connection is closed after `silence` ms without data, or
   * sooner if its node is frozen and there are others.
   */
  stream(asked: KeyRequest, silence: number, retry?: RetryOptions): Promise<IncomingMessage> {
    const begin: Reader<IncomingMessage> = async (response, node, ms) => {
      response.socket.setTimeout(silence);
      if (this.#nodes.length > 1) closeIfFrozen(response, node, PROBE_MS + 2 * ms);
      return response;
    };
    return this.#ask(asked, begin, retry);
  }

  /** Adds the members to the nodes that can be asked, if this user may list them. */
  async learn(retry?: RetryOptions): Promise<void> {
    const path = `${MEMBERS_PATH}?consistency=local`;
    const asked = { method: "GET", path } as const;
    const found = await this.json(membersSchema, asked, { ...retry, within: LIST_TIMEOUT_MS, isQuiet: true }).catch(
      () => undefined,
    );
    for (const node of found === undefined ? [] : addressesIn(found)) {
      const isKnown = this.#nodes.some(({ host, port }) => host === node.host && port === node.port);
      if (!isKnown) this.#nodes.push(node);
    }
  }

  /**
   * From now on, a request that takes long is also sent to the other nodes, soon enough to keep a lease. The first one
   * stays open, because its node may be slow and not frozen. This applies only to requests that may be repeated.
   * @param ttl the lease's time to live, in seconds
   */
  failOverInTime(ttl = ASSUMED_TTL_S): void {
    this.#failoverMs = Math.min(Math.max(MIN_FAILOVER_MS, ttl * 1000 * FAILOVER_SHARE), RESPONSE_TIMEOUT_MS);
  }

  /** From now on, status 429 is a reason to try again. A command that ends at once leaves that to its caller. */
  outlastRateLimits(): void {
    this.#outlastsRateLimits = true;
  }

  /** Moves the node that responded last to the end of the list, so that the others are asked first. */
  skipNode(): void {
    const [first] = this.#nodes.splice(0, 1);
    if (first !== undefined) this.#nodes.push(first);
  }

  /**
   * Asks the nodes in turn, and after `#failoverMs` starts to ask them a second time, beginning one node later.
   * @param skipped the number of nodes to leave out, because other requests may be waiting for them
   */
  async #ask<T>(asked: KeyRequest, read: Reader<T>, retry: RetryOptions = {}, skipped = 0): Promise<T> {
    const failoverMs = this.#failoverMs;
    if (failoverMs === undefined || !isIdempotent(asked) || skipped + 1 >= this.#nodes.length)
      return this.#askInTurn(asked, read, retry, skipped);
    const outer = retry.signal;
    const ended = new AbortController();
    const { signal } = ended;
    const end = () => ended.abort();
    outer?.addEventListener("abort", end);
    if (outer?.aborted === true) end();
    const first = this.#askInTurn(asked, read, { ...retry, signal }, skipped);
    const second = timers
      .setTimeout(failoverMs, undefined, { signal })
      .then(() => this.#ask(asked, read, { ...retry, isQuiet: true, signal }, skipped + 1));
    try {
      return await Promise.race([first, second.catch(() => first)]);
    } finally {
      outer?.removeEventListener("abort", end);
      end();
    }
  }

  async #askInTurn<T>(asked: KeyRequest, read: Reader<T>, retry: RetryOptions, skipped: number): Promise<T> {
    const { isQuiet = false, isStubborn = false, signal, within = this.#timeout } = retry;
    const { outlastsRateLimits = this.#outlastsRateLimits } = retry;
    const deadline = performance.now() + within;
    const enough = isIdempotent(asked) ? 0 : MIN_WRITE_MS;
    let error: UsageError | undefined;
    for (let pause = PAUSE_MIN_MS; ; pause = Math.min(2 * pause, PAUSE_MAX_MS)) {
      const failures: Extract<Attempt<T>, { kind: "failed" }>[] = [];
      for (const node of this.#nodes.slice(skipped)) {
        signal?.throwIfAborted();
        const left = deadline - performance.now();
        if (left <= 0 || (left < enough && (error !== undefined || failures.length > 0))) break;
        // A node that hangs leaves time for another one.
        const timeoutMs = Math.min(RESPONSE_TIMEOUT_MS, Math.max(left / 2, Math.min(left, enough)));
        const tried = await attempt(node, asked, timeoutMs, left, read, signal);
        if (tried.kind === "done") {
          this.#prefer(node);
          return tried.response;
        }
        const next = tried.isRateLimited === true && outlastsRateLimits ? "later" : tried.next;
        if (next === "nobody") throw tried.error;
        failures.push({ ...tried, next });
      }
      const isHopeless = !isStubborn && failures.every(({ next }) => next === "another");
      // There may have been no time for another round.
      if (error === undefined || failures.length > 0) error = errorOf(failures.map((failure) => failure.error));
      if (isHopeless || signal?.aborted === true || performance.now() + pause + enough >= deadline) throw error;
      if (!isQuiet && (await this.#discoverMembers(error))) continue;
      await new Promise((resolve) => setTimeout(resolve, pause));
    }
  }

  /**
   * Adds the other members to the nodes to ask, once: a node that knows no leader may be removed or cut off.
   * @returns whether there are others
   */
  async #discoverMembers(obstacle: UsageError): Promise<boolean> {
    if (this.#hasDiscovered) return false;
    this.#hasDiscovered = true;
    this.onRetry?.(obstacle);
    const known = this.#nodes.length;
    // The waiting request may have less time than a retry of this one would take.
    await this.learn({ outlastsRateLimits: false });
    if (this.#nodes.length === known) return false;
    this.#nodes.push(...this.#nodes.splice(0, known));
    return true;
  }

  #prefer(node: SocketAddress): void {
    this.#nodes.splice(this.#nodes.indexOf(node), 1);
    this.#nodes.unshift(node);
  }
}

/** Closes a quiet stream if its node ignores a probe for `limit` ms. The stream's own heartbeats are too rare. */
function closeIfFrozen(response: IncomingMessage, node: NodeAddress, limit: number): void {
  const { socket } = response;
  const closed = new AbortController();
  let seen = socket.bytesRead;
  const timer = setInterval(async () => {
    const before = seen;
    seen = socket.bytesRead;
    if (seen > before) return;
    const tried = await attempt(node, { method: "GET", path: "/livez" }, limit, limit, readAll, closed.signal);
    if (tried.kind === "failed" && tried.isSilent && socket.bytesRead === before) response.destroy();
  }, PROBE_MS);
  response.once("close", () => {
    clearInterval(timer);
    closed.abort();
  });
}

/** Chooses the error to report after all attempts. One node's error response outranks the silence of others. */
function errorOf(errors: readonly UsageError[]): UsageError {
  const error = errors.find(({ kind }) => kind !== "no answer");
  if (error !== undefined) return error;
  const problems = errors.length === 0 ? "no time was left" : errors.map(({ message }) => message).join("; ");
  return new UsageError(`no node answers (${problems}): name one that runs with --node`, "no answer");
}

/** Whether a request may be sent again although it may have taken effect. */
function isIdempotent({ isRepeatable, method }: KeyRequest): boolean {
  return isRepeatable ?? method === "GET";
}

/** The ms within which the node is told to respond, so that the response arrives before the client gives up. */
function responseTimeout(timeoutMs: number): number {
  return Math.floor(Math.min(timeoutMs * RESPONSE_SHARE, Math.max(timeoutMs / 2, timeoutMs - RESPONSE_MARGIN_MS)));
}

/** Asks one node. `timeoutMs` is how many ms it may be silent. A large upload may take up to `leftMs`. */
async function attempt<T>(
  node: NodeAddress,
  asked: KeyRequest,
  timeoutMs: number,
  leftMs: number,
  read: Reader<T>,
  signal?: AbortSignal,
): Promise<Attempt<T>> {
  const { body = "", headers } = asked;
  const isRepeatable = isIdempotent(asked);
  const name = formatAddress(node.host, node.port);
  const begun = performance.now();
  let isSent = false;
  let isSilent = false;
  let abort: () => void = () => undefined;
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const own = {
        "content-length": Buffer.byteLength(body),
        // The node's response arrives before this side gives up.
        [TIMEOUT_HEADER]: Math.max(1, responseTimeout(timeoutMs)),
      };
      const { asked: request, opened } = requestTo(
        node,
        asked,
        { ...own, ...identityHeaders(node), ...headers },
        resolve,
      );
      let silence = timeoutMs;
      const silent = () => {
        isSilent = true;
        request.destroy(new Error(`it said nothing for ${Math.ceil(silence)} ms`));
      };
      // From now on, also while it connects: the timeout of a request begins later.
      request.once("socket", (socket) => socket.setTimeout(Math.max(1, Math.ceil(timeoutMs)), silent));
      void opened.then(() => {
        isSent = true;
        // A request that can be repeated keeps its time for another node.
        if (isRepeatable) return;
        silence = Math.min(leftMs, timeoutMs + uploadTimeOf(own["content-length"]));
        request.socket?.setTimeout(Math.ceil(silence));
      });
      abort = () => request.destroy(new Error("the response is no longer needed"));
      signal?.addEventListener("abort", abort);
      request.once("error", reject);
      request.end(body);
    });
    if (response.statusCode !== undefined && response.statusCode >= OK && response.statusCode < 300) {
      return { kind: "done", response: await read(response, node, performance.now() - begun) };
    }
    const isRateLimited = response.statusCode === TOO_MANY_REQUESTS;
    return { kind: "failed", isRateLimited, ...(await errorIn(response, name, isRepeatable)) };
  } catch (error) {
    if (error instanceof UsageError) throw error;
    const reason = `${name}: ${whyUnanswered(error)}`;
    const next = isSent ? "later" : "another";
    if (!isSent || isRepeatable) return { kind: "failed", error: new UsageError(reason, "no answer"), next, isSilent };
    const message = `${reason}. It may or may not have taken effect: read the key before trying again`;
    return { kind: "failed", error: new UsageError(message, "outcome unknown"), next: "nobody" };
  } finally {
    // A stream outlives its request's signal.
    signal?.removeEventListener("abort", abort);
  }
}

async function errorIn(response: IncomingMessage, name: string, isRepeatable: boolean) {
  const { statusCode = 0 } = response;
  const rejection = v.safeParse(errorSchema, jsonIn(await wholeBody(response, MAX_ERROR_BYTES)));
  if (!rejection.success) {
    const message = `${name}: HTTP status ${statusCode}, and not from a metalraft node`;
    return { error: new UsageError(message, "no answer"), next: "another" } as const;
  }
  const { definite, error: kind, message } = rejection.output;
  if (statusCode === MISDIRECTED)
    return { error: new UsageError(`${name}: ${message}`, "no answer"), next: "later" } as const;
  const error = refusedWith({ error: kind, message });
  if (statusCode === NOT_IMPLEMENTED) return { error, next: "another" } as const;
  const mayPass = statusCode === UNAVAILABLE || statusCode === OUTCOME_UNKNOWN;
  return { error, next: mayPass && (definite || isRepeatable) ? "later" : "nobody" } as const;
}

const readAll: Reader<Buffer> = (response) => wholeBody(response);

async function wholeBody(response: IncomingMessage, max = Number.POSITIVE_INFINITY): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let length = 0;
  for await (const piece of response as AsyncIterable<Buffer>) {
    length += piece.length;
    if (length > max) break;
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}

/** Parses a body as JSON; undefined if it is malformed. */
function jsonIn(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString());
  } catch {
    return undefined;
  }
}
