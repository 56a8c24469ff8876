/**
 * The HTTP client of the commands, and of servers that administer their cluster. Any node accepts any request, so a
 * round asks one node after the other. `send` makes one round, and `request` repeats rounds until a time limit.
 * replies.ts decides which failures allow another attempt.
 */

import timers from "node:timers/promises";
import * as v from "#included/valibot";
import { UsageError } from "../base/usage-error.js";
import { formatAddress } from "../transport/address.js";
import { addressesIn, type NodeAddress, nodeAdvice } from "./addresses.js";
import { IDENTITY_HEADER, MEMBERS_PATH, type MembersBody, membersSchema } from "./admin-body.js";
import { BASE_HEADER, TIMEOUT_HEADER } from "./headers.js";
import { type NodeResponse, type NodeTransport, readBody } from "./node-transport.js";
import {
  type Failure,
  failureOf,
  jsonIn,
  judgeError,
  judgeResponse,
  parseBody,
  type Refused,
  type Reply,
  replyAfter,
  type Silent,
} from "./replies.js";
import { uploadTimeOf } from "./uploads.js";

/** The longest error, status or list of members that is read, in bytes. */
export const MAX_RESPONSE_BYTES = 1 << 20;
/** The least ms for another attempt at a write. With less, an error would come too late to rule out an effect. */
export const MIN_WRITE_MS = 250;
/** The longest silence of a node, in ms: longer than its default limit for a request. */
const RESPONSE_TIMEOUT_MS = 10_000;
/** The ms that a node may take to list the members. Without a leader it would wait, and another node may know one. */
const LIST_TIMEOUT_MS = 1500;
/** The ms after which a client that fails over asks for the members again, as long as it lacks them. */
const RELIST_MS = 1000;
/** A command that holds a lease asks the next node after this part of its time to live, but not before the minimum. */
const FAILOVER_SHARE = 1 / 6;
const MIN_FAILOVER_MS = 500;
/** The time to live that is assumed if there is no lease, or if it is not known yet, in seconds. */
const ASSUMED_TTL_S = 6;
/** A node is told to respond within this part of the time limit, and at least this many ms before its end. */
const RESPONSE_SHARE = 0.9;
const RESPONSE_MARGIN_MS = 100;
const PAUSE_MIN_MS = 20;
const PAUSE_MAX_MS = 500;

/** The ms to wait after a number of failed rounds. */
export function pauseAfter(rounds: number): number {
  return Math.min(PAUSE_MIN_MS * 2 ** (rounds - 1), PAUSE_MAX_MS);
}

export interface ClusterRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The body, as a value that is sent as JSON. */
  readonly json?: unknown;
  readonly body?: Uint8Array | string;
  /** The index of the configuration that a membership change is based on. See {@link BASE_HEADER}. */
  readonly base?: number;
  /** Whether the request may safely be sent again. By default, only a GET may. */
  readonly isRepeatable?: boolean;
  /** Whether it is long work of one node, such as a backup. Then each node may be silent for the whole time limit. */
  readonly isLocal?: boolean;
}

export interface ClientOptions {
  /** The time limit of {@link ClusterClient.request}, in ms. */
  readonly timeout?: number;
  /** Leaves the waiting after status 429 to the caller, as commands that end at once do. */
  readonly failsOnRateLimit?: boolean;
  /** Called when a request first has to be retried. If it is given, the client then also looks for other members. */
  readonly onRetry?: ((error: UsageError) => void) | undefined;
}

export interface RetryOptions {
  /** The time limit in ms, in place of the client's. */
  readonly within?: number | undefined;
  /** Whether a failure other than a rate limit is worth another round. By default, it is if it may pass. */
  readonly waitsFor?: (failure: Failure) => boolean;
  readonly onFailure?: (failure: Failure) => void;
  /** Ends the request when it is aborted. */
  readonly signal?: AbortSignal | undefined;
}

/** Also tries again if no node listens: the cluster was there before, and may come back. */
export const STUBBORN: RetryOptions = { waitsFor: () => true };

/** Reads a successful response. A UsageError ends the request, and any other error counts as that node's failure. */
export type Reader<Response, Body> = (response: Response, node: NodeAddress, ms: number) => Promise<Body>;

/** The time limits of one attempt, in ms. */
interface Limits {
  /** How long the node may be silent. */
  readonly silence: number;
  /** The time that the whole request has left. A large upload may use all of it. */
  readonly left: number;
}

/** The limits of the next attempt; undefined if there is no time for one. */
type Budget = (isFirst: boolean) => Limits | undefined;
type Outcome<Body, Failed> = { readonly kind: "done"; readonly body: Body } | Failed;

/** Reads a short response as JSON; undefined if it is malformed. */
export const readJson = async (response: NodeResponse) => jsonIn(await readBody(response, MAX_RESPONSE_BYTES));

export class ClusterClient<Response extends NodeResponse = NodeResponse> {
  /** The node that responded last comes first. */
  readonly #nodes: NodeAddress[];
  #hasRetried = false;
  /** The ms after which a request is also sent to the next node; undefined if only one node is asked at a time. */
  #failoverMs: number | undefined;

  /** @param nodes HTTP addresses, at least one */
  constructor(
    nodes: readonly NodeAddress[],
    private readonly transport: NodeTransport<Response>,
    private readonly options: ClientOptions = {},
  ) {
    this.#nodes = [...nodes];
  }

  get nodes(): readonly NodeAddress[] {
    return this.#nodes;
  }

  /** A client for one node, with the same certificate and login. */
  at(node: NodeAddress): ClusterClient<Response> {
    return new ClusterClient([node], this.transport);
  }

  /** Makes one round, in which each node has `timeout` ms, and parses the response as JSON. */
  async send(asked: ClusterRequest, timeout = RESPONSE_TIMEOUT_MS, signal?: AbortSignal): Promise<Reply> {
    const silence = Math.max(1, asked.isLocal ? timeout : Math.min(timeout, RESPONSE_TIMEOUT_MS));
    const outcome = await this.#round(asked, readJson, () => ({ silence, left: silence }), { signal });
    return Array.isArray(outcome) ? this.#replyAfter(outcome) : outcome;
  }

  /** The members as the leader lists them, or as the node that answers has them. */
  async members(timeout: number, consistency: "leader" | "local" = "leader"): Promise<MembersBody | Refused | Silent> {
    const reply = await this.send(membersRequest(consistency), Math.min(timeout, LIST_TIMEOUT_MS));
    return reply.kind === "done" ? parseBody(membersSchema, reply.body) : reply;
  }

  /** Makes rounds until a node responds for good, or the time is over. */
  request<Body>(asked: ClusterRequest, read: Reader<Response, Body>, retry: RetryOptions = {}): Promise<Reply<Body>> {
    return this.#hedge(asked, read, retry, 0);
  }

  /**
   * {@link request}, for the body of the response.
   * @throws {UsageError} if the request is refused, or nobody answers in time
   */
  async bytes(asked: ClusterRequest, retry?: RetryOptions): Promise<Buffer> {
    const reply = await this.request(asked, (response) => readBody(response), retry);
    if (reply.kind === "done") return reply.body;
    if (reply.kind === "refused" || !reply.mayBeDone) throw failureOf(reply);
    const doubt = "It may or may not have taken effect: read the key before trying again";
    throw new UsageError(`${reply.problems.at(-1)}. ${doubt}`, "outcome unknown");
  }

  /** {@link bytes}, parsed as JSON and checked against the schema. */
  async json<Output>(
    schema: v.GenericSchema<unknown, Output>,
    asked: ClusterRequest,
    retry?: RetryOptions,
  ): Promise<Output> {
    return parseBody(schema, jsonIn(await this.bytes(asked, retry)));
  }

  /** Adds addresses to the nodes that may be asked. */
  learn(nodes: readonly NodeAddress[]): void {
    for (const node of nodes) {
      const isKnown = this.#nodes.some(({ host, port }) => host === node.host && port === node.port);
      if (!isKnown) this.#nodes.push(node);
    }
  }

  /** Adds the members to the nodes that may be asked, if one round lists them. No command waits longer for that. */
  async discover(within = LIST_TIMEOUT_MS, signal?: AbortSignal): Promise<void> {
    const asked = membersRequest("local");
    const outcome = await this.#round(asked, readJson, budgetOf(asked, Math.min(within, LIST_TIMEOUT_MS)), { signal });
    if (!Array.isArray(outcome)) {
      const found = v.safeParse(membersSchema, outcome.body);
      if (found.success) this.learn(addressesIn(found.output));
    } else if (this.#failoverMs !== undefined && outcome.some(({ isRateLimited }) => isRateLimited)) {
      setTimeout(() => void this.discover(), RELIST_MS).unref();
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

  /** Moves the node that responded last to the end of the list, so that the others are asked first. */
  skipNode(): void {
    this.#nodes.push(...this.#nodes.splice(0, 1));
  }

  /**
   * Makes rounds, and after `#failoverMs` starts a second series of them, beginning one node later.
   * @param skipped the number of nodes to leave out, because other requests may be waiting for them
   */
  async #hedge<Body>(
    asked: ClusterRequest,
    read: Reader<Response, Body>,
    retry: RetryOptions,
    skipped: number,
  ): Promise<Reply<Body>> {
    const failoverMs = this.#failoverMs;
    if (failoverMs === undefined || !isRepeatable(asked) || skipped + 1 >= this.#nodes.length)
      return this.#repeat(asked, read, retry, skipped);
    const [ended, unlink] = controllerBelow(retry.signal);
    const { signal } = ended;
    const first = this.#repeat(asked, read, { ...retry, signal }, skipped);
    const second = timers
      .setTimeout(failoverMs, undefined, { signal })
      .then(() => this.#hedge(asked, read, { ...retry, signal }, skipped + 1));
    try {
      return await Promise.race([
        first,
        second.then(
          (reply) => (reply.kind === "done" ? reply : first),
          () => first,
        ),
      ]);
    } finally {
      unlink();
      ended.abort();
    }
  }

  async #repeat<Body>(
    asked: ClusterRequest,
    read: Reader<Response, Body>,
    retry: RetryOptions,
    skipped: number,
  ): Promise<Reply<Body>> {
    const { failsOnRateLimit = false, timeout = RESPONSE_TIMEOUT_MS } = this.options;
    const { signal, waitsFor = ({ next }) => next === "later", within = timeout } = retry;
    const deadline = performance.now() + within;
    const budget = budgetOf(asked, within);
    let failures: Failure[] = [];
    for (let rounds = 1; ; rounds++) {
      const outcome = await this.#round(asked, read, (isFirst) => budget(isFirst && rounds === 1), retry, skipped);
      if (!Array.isArray(outcome)) return outcome;
      // There may have been no time for another attempt.
      if (outcome.length > 0) failures = outcome;
      const reply = this.#replyAfter(failures);
      const mayPass =
        outcome.every(({ next }) => next !== "nobody") &&
        outcome.some((failure) => (failure.isRateLimited ? !failsOnRateLimit : waitsFor(failure)));
      const left = deadline - performance.now();
      if (!mayPass || signal?.aborted === true || left <= pauseAfter(rounds) + minTimeOf(asked)) return reply;
      if (skipped === 0 && (await this.#onRetry(reply, left, signal))) continue;
      // The global timer, which follows a virtual clock.
      await new Promise((resolve) => setTimeout(resolve, pauseAfter(rounds)));
    }
  }

  /**
   * Reports the first retry, and looks for other members: a node that knows no leader may be removed or cut off.
   * @returns whether there are new nodes to ask
   */
  async #onRetry(obstacle: Refused | Silent, left: number, signal: AbortSignal | undefined): Promise<boolean> {
    const { onRetry } = this.options;
    if (this.#hasRetried || onRetry === undefined) return false;
    this.#hasRetried = true;
    onRetry(failureOf(obstacle));
    const known = this.#nodes.length;
    await this.discover(left, signal);
    this.#nodes.push(...this.#nodes.splice(0, known));
    return this.#nodes.length > known;
  }

  /** Asks one node after the other, until one responds for good. */
  async #round<Body>(
    asked: ClusterRequest,
    read: Reader<Response, Body>,
    budget: Budget,
    { onFailure, signal }: RetryOptions,
    skipped = 0,
  ): Promise<Outcome<Body, Failure[]>> {
    const failures: Failure[] = [];
    for (const node of this.#nodes.slice(skipped)) {
      signal?.throwIfAborted();
      const limits = budget(failures.length === 0);
      if (limits === undefined) break;
      const outcome = await this.#attempt(node, asked, read, limits, signal);
      const isDone = "kind" in outcome;
      if (isDone || (outcome.next === "nobody" && outcome.refused !== undefined))
        this.#nodes.unshift(...this.#nodes.splice(this.#nodes.indexOf(node), 1));
      if (isDone) return outcome;
      failures.push(outcome);
      onFailure?.(outcome);
      if (outcome.next === "nobody") break;
    }
    return failures;
  }

  async #attempt<Body>(
    node: NodeAddress,
    asked: ClusterRequest,
    read: Reader<Response, Body>,
    { left, silence }: Limits,
    signal: AbortSignal | undefined,
  ): Promise<Outcome<Body, Failure>> {
    const { base, json, method, path } = asked;
    const traits = { isRepeatable: isRepeatable(asked), isLocal: asked.isLocal === true };
    const body = json === undefined ? (asked.body ?? "") : JSON.stringify(json);
    const headers = {
      [TIMEOUT_HEADER]: responseTimeout(Math.min(silence, left)),
      // A node of another cluster refuses the request.
      ...(node.identity !== undefined && { [IDENTITY_HEADER]: node.identity }),
      ...(base !== undefined && { [BASE_HEADER]: base }),
      ...(json !== undefined && { "content-type": "application/json" }),
      ...asked.headers,
    };
    // A request that can be repeated keeps its time for another node.
    const upload = traits.isRepeatable ? 0 : Math.min(uploadTimeOf(Buffer.byteLength(body)), left - silence);
    const times = { timeout: silence, timeoutOnceOpen: silence + upload };
    const name = formatAddress(node.host, node.port);
    const begun = performance.now();
    const [ended, unlink] = controllerBelow(signal);
    try {
      const response = await this.transport(node, { method, path, headers, body, ...times, signal: ended.signal });
      const { statusCode = 0 } = response;
      if (statusCode < 200 || statusCode >= 300)
        return judgeResponse(name, statusCode, await readJson(response), traits);
      return { kind: "done", body: await read(response, node, performance.now() - begun) };
    } catch (error) {
      ended.abort();
      if (error instanceof UsageError) throw error;
      return judgeError(name, error, traits);
    } finally {
      // A stream outlives its request's signal.
      unlink();
    }
  }

  #replyAfter(failures: readonly Failure[]): Refused | Silent {
    return replyAfter(failures, nodeAdvice(this.#nodes));
  }
}

function membersRequest(consistency: "leader" | "local"): ClusterRequest {
  return { method: "GET", path: consistency === "leader" ? MEMBERS_PATH : `${MEMBERS_PATH}?consistency=local` };
}

function isRepeatable(asked: ClusterRequest): boolean {
  return asked.isRepeatable ?? asked.method === "GET";
}

/** The least ms that are worth another attempt. */
function minTimeOf(asked: ClusterRequest): number {
  return isRepeatable(asked) ? 0 : MIN_WRITE_MS;
}

/** Divides the next `within` ms among attempts. */
function budgetOf(asked: ClusterRequest, within: number): Budget {
  const deadline = performance.now() + within;
  const min = minTimeOf(asked);
  return (isFirst) => {
    const left = deadline - performance.now();
    if (asked.isLocal) return { silence: within, left: left > 0 ? left : within };
    if (left <= 0 || (left < min && !isFirst)) return undefined;
    // A node that hangs leaves time for another one.
    return { silence: Math.min(RESPONSE_TIMEOUT_MS, Math.max(left / 2, Math.min(left, min))), left };
  };
}

/** The ms within which the node is told to respond, so that the response arrives before the client gives up. */
function responseTimeout(ms: number): number {
  return Math.max(1, Math.floor(Math.min(ms * RESPONSE_SHARE, Math.max(ms / 2, ms - RESPONSE_MARGIN_MS))));
}

/** A controller that is aborted with a signal, and a function that ends this link. */
function controllerBelow(signal: AbortSignal | undefined): readonly [AbortController, () => void] {
  const controller = new AbortController();
  const abort = () => controller.abort();
  signal?.addEventListener("abort", abort);
  if (signal?.aborted === true) abort();
  return [controller, () => signal?.removeEventListener("abort", abort)];
}
