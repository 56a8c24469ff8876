/**
 * The leader router. It carries out a request before a deadline: at the leader, on whichever node that is, or here if any node can do it.
 * It tries again only when it is certain that the request had no effect. Reads can always be repeated, because they
 * have no effect. So can requests that take effect once however often they are sent.
 */

import { isError } from "../../base/realms.js";
import { SilentBoardError } from "../../boards/rpc-outcome.js";
import { DEFINITE_HEADER } from "../../client/headers.js";
import {
  BusyError,
  NotLeaderError,
  NotReadyError,
  OutcomeUnknownError,
  RaftError,
  StoppedError,
  TooLargeError,
  TransferringError,
} from "../../node/errors.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { Caller } from "../net/caller.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../runtime.js";
import { ClusterError, type ClusterErrorCode, commandTooLarge, outcomeUnknown } from "./cluster-error.js";
import { decodeError } from "./error-codec.js";
import type { ForwardedRequest, MemberResponse, RequestForwarder } from "./forwarding.js";
import { httpAddressOf } from "./served-node.js";

/** The parts of a node that tell the leader router where a request must be carried out. */
export type LedNode = Pick<RaftNode<unknown>, "configuration" | "status" | "isLeader">;

/** The minimum and maximum pause before the next attempt, in ms. The pause doubles each time. */
const BACKOFF_MIN_MS = 5;
const BACKOFF_MAX_MS = 100;
/**
 * An attempt needs at least this many ms. One that begins too late ends with an unknown outcome, and it is better to
 * answer that nothing happened.
 */
const MIN_ATTEMPT_MS = 200;
/**
 * How long a former leader has to respond once another node leads, in ms. It usually reports the outcome of its
 * requests at once. But if its link was cut, neither a response nor an error arrives.
 */
const LAST_WORD_MS = 1000;

/** The HTTP status of a request that the cluster's present state does not allow. */
const CONFLICT = 409;
/** The status if the idempotency key belongs to another write. */
const KEY_REUSED = 422;

/** The origin of a request, and its deadline. */
export interface Origin {
  /** The id of the node that forwarded the request; undefined if it came from a client. */
  readonly forwardedBy: string | undefined;
  /** The deadline for the response, by the runtime's clock. */
  readonly deadline: number;
  /** Whether no further attempt is wanted: the client has disconnected, or had better ask another node. */
  readonly isGone: boolean;
  /** The caller, who is authorized by the node that carries out the request. */
  readonly caller?: Caller | undefined;
  /**
   * Checks the caller before each attempt on this node, which may have learned of users since it let the request in.
   * There is no promise if the work needs no such check, because it authorizes the caller itself.
   */
  admit?(): Promise<void> | undefined;
}

export interface Work<Result> {
  /** Carries out the request on this node, within `remaining` ms. Any error but a RaftError is the request's error. */
  act(remaining: number): Promise<Result>;
  /** Has a leader without HTTP carry out the request, within `remaining` ms. Omitted if no such leader can exist. */
  readonly ask?: ((remaining: number) => Promise<Result>) | undefined;
  /**
   * Whether this node can carry out the request without being leader. Checked before each attempt, because a node that
   * joins learns this later.
   */
  isDoneHere(): boolean;
  /** The effect of carrying out the request twice: none at all, that of doing it once, or a second effect. */
  readonly effect: "none" | "once" | "again";
  /** The hint for an unknown outcome. */
  readonly hint: string;
  /** The original request, to be forwarded. */
  readonly request: ForwardedRequest;
  readonly origin: Origin;
}

export type Outcome<Result> =
  | {
      readonly kind: "applied";
      readonly result: Result;
      /** Whether an earlier attempt may still take effect. */
      readonly uncertain: boolean;
    }
  | { readonly kind: "forwarded"; readonly response: MemberResponse };

/** Why an attempt had no known outcome. */
interface Retry {
  readonly kind: "retry";
  readonly error: ClusterErrorCode;
  readonly reason: string;
  /** Whether the attempt may have taken effect, or still may. */
  readonly uncertain: boolean;
}

export interface LeaderRouterOptions {
  readonly node: LedNode;
  /** Omitted if the members have no HTTP addresses, as in a cluster of replicas. */
  readonly forwarder?: RequestForwarder | undefined;
  /** Whether this node was removed from the cluster: then it waits in vain for a leader. */
  readonly isRemoved?: (() => boolean) | undefined;
  readonly runtime?: ServerRuntime;
}

export class LeaderRouter {
  readonly #options: LeaderRouterOptions;
  readonly #runtime: ServerRuntime;
  /** Called at each change of the leader. */
  readonly #listeners = new Set<() => void>();

  constructor(options: LeaderRouterOptions) {
    const { runtime = SYSTEM_RUNTIME } = options;
    this.#options = options;
    this.#runtime = runtime;
  }

  /** Call this when the node follows another leader, or leads: requests that wait for one continue. */
  leaderChanged(): void {
    for (const listener of [...this.#listeners]) listener();
  }

  /**
   * Carries out a client's request of `/v1`. The response of another node is for that client, also if it is an error.
   * @throws {ClusterError} if it was not done, or the outcome is unknown
   */
  run<Result>(work: Work<Result>): Promise<Outcome<Result>> {
    return this.#route(work, false);
  }

  /**
   * Carries out a request whose result this node needs.
   * @param fromLeader makes the result from the JSON of another node
   * @throws {ClusterError} if it was not done, here or at the leader, or the outcome is unknown
   */
  async call<Result>(work: Work<Result>, fromLeader: (json: unknown) => Result | Promise<Result>): Promise<Result> {
    const outcome = await this.#route(work, true);
    if (outcome.kind === "applied") return outcome.result;
    if (outcome.response.status !== 200) throw decodeError(outcome.response);
    return fromLeader(JSON.parse(outcome.response.body.toString()));
  }

  async #route<Result>(work: Work<Result>, isCall: boolean): Promise<Outcome<Result>> {
    const { isRemoved } = this.#options;
    const runtime = this.#runtime;
    const { origin } = work;
    let uncertain = false;
    // Every round waits, and the deadline ends the last one.
    for (let backoff = BACKOFF_MIN_MS; ; backoff = Math.min(2 * backoff, BACKOFF_MAX_MS)) {
      const attempt = this.#attempt(work, isCall, origin.deadline - runtime.now());
      const outcome: Outcome<Result> | Retry = await (uncertain ? afterUncertain(work, attempt) : attempt);
      if (outcome.kind === "forwarded") return outcome;
      uncertain ||= outcome.uncertain;
      if (outcome.kind === "applied") return { ...outcome, uncertain };
      const { error } = outcome;
      const reason =
        isRemoved?.() === true
          ? `${outcome.reason} (this node was removed from the cluster: ask another one)`
          : outcome.reason;
      const failure = () => (uncertain ? outcomeUnknown(reason, work.hint) : new ClusterError(error, reason));
      if (uncertain && work.effect === "again") throw failure();
      if (error === "shutting down" || (origin.forwardedBy !== undefined && error !== "busy")) throw failure();
      await this.#waitForLeader(backoff * (0.5 + runtime.random() / 2));
      if (origin.isGone || isRemoved?.() === true || origin.deadline - runtime.now() < MIN_ATTEMPT_MS) throw failure();
    }
  }

  /** Resolves at the next change of the leader, or after `ms` ms. */
  #waitForLeader(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        cancel();
        this.#listeners.delete(wake);
        resolve();
      };
      const cancel = this.#runtime.after(ms, wake);
      this.#listeners.add(wake);
    });
  }

  #attempt<Result>(work: Work<Result>, isCall: boolean, remaining: number): Promise<Outcome<Result> | Retry> {
    const isHere = this.#options.node.isLeader || work.isDoneHere();
    return isHere ? this.#act(work.act, work, remaining) : this.#forward(work, isCall, remaining);
  }

  /** Carries out a request on this node, and waits for it until the deadline. A proposal cannot be withdrawn. */
  #act<Result>(
    act: Work<Result>["act"],
    { effect, origin }: Work<Result>,
    remaining: number,
  ): Promise<Outcome<Result> | Retry> {
    return new Promise((resolve, reject) => {
      const fail = (error: unknown) => {
        const again = retryAfter(error, effect);
        if (again !== undefined) resolve(again);
        else reject(error instanceof TooLargeError ? commandTooLarge("the command", error.limit) : error);
      };
      const outcome = origin.admit?.()?.then(() => act(remaining)) ?? act(remaining);
      const cancel = this.#runtime.after(Math.max(0, Math.ceil(remaining)), () => {
        fail(new OutcomeUnknownError(`no outcome within ${Math.ceil(remaining)} ms`));
      });
      outcome.then(
        (result) => {
          cancel();
          resolve({ kind: "applied", result, uncertain: false });
        },
        (error: unknown) => {
          cancel();
          fail(error);
        },
      );
    });
  }

  async #forward<Result>(work: Work<Result>, isCall: boolean, remaining: number): Promise<Outcome<Result> | Retry> {
    const { forwarder, node } = this.#options;
    const { leader } = node.status;
    const { forwardedBy } = work.origin;
    if (forwardedBy !== undefined) {
      const reason = `node ${forwardedBy} passed this request on to node ${node.status.id}, which is not the leader`;
      return retry("not leader", reason);
    }
    if (leader === 0) return retry("no leader", "no leader is known: is a quorum up?");
    const address = forwarder && httpAddressOf(node, leader);
    if (address === undefined && work.ask !== undefined) return this.#act(work.ask, work, remaining);
    if (forwarder === undefined || address === undefined) {
      const reason = `the HTTP address of node ${leader}, the leader, is not known here: has it one in the configuration?`;
      return retry("unreachable leader", reason);
    }
    const request = { ...work.request, isCall };
    const outcome = await forwarder.send(address, request, remaining, work.origin.caller, (giveUp) =>
      this.#whenSucceeded(leader, () => giveUp(new Error("another node leads now"))),
    );
    if (outcome.kind === "answer") return this.#answered(work, outcome.response);
    const reason = `node ${leader}, the leader, gave no answer: ${outcome.reason}`;
    return retry("unreachable leader", reason, outcome.kind === "unknown" && work.effect !== "none");
  }

  /** Calls back once a successor of `leader` has led for a moment. Returns a function that cancels this. */
  #whenSucceeded(leader: number, callback: () => void): () => void {
    let cancel: (() => void) | undefined;
    const listener = () => {
      cancel?.();
      const { leader: next } = this.#options.node.status;
      if (next !== 0 && next !== leader) cancel = this.#runtime.after(LAST_WORD_MS, callback);
    };
    this.#listeners.add(listener);
    return () => {
      cancel?.();
      this.#listeners.delete(listener);
    };
  }

  #answered<Result>({ effect }: Work<Result>, response: MemberResponse): Outcome<Result> | Retry {
    const { headers, status } = response;
    const definite = headers[DEFINITE_HEADER] === "true";
    const mayRetry = status === 503 ? definite || effect !== "again" : status === 504 && effect === "once";
    if (!mayRetry) return { kind: "forwarded", response };
    return retry("not leader", "the leader has changed or is stopping", !definite && effect !== "none");
  }
}

/**
 * Interprets the response to an attempt if an earlier one may have taken effect. The earlier one may be the reason for
 * an error now, so the error does not say that nothing happened. A conflict may be temporary, and then shows the outcome
 * of the first attempt.
 */
async function afterUncertain<Result>(
  { request, hint }: Work<Result>,
  attempt: Promise<Outcome<Result> | Retry>,
): Promise<Outcome<Result> | Retry> {
  let refused: { readonly isConflict: boolean; readonly reason: string };
  try {
    const outcome = await attempt;
    if (outcome.kind !== "forwarded" || outcome.response.status < 400) return outcome;
    const { status } = outcome.response;
    // The key belongs to another write, so the first attempt was refused as well.
    if (status === KEY_REUSED && request.idempotencyKey !== undefined) return outcome;
    refused = { isConflict: status === CONFLICT, reason: `the leader answers ${status} to another attempt` };
  } catch (error) {
    // The errors of requests, in each protocol, say whether they are definite. Any other is a bug.
    if (!(isError(error) && "definite" in error)) throw error;
    refused = { isConflict: error instanceof ClusterError && error.isConflict, reason: error.message };
  }
  if (refused.isConflict) return retry("change pending", refused.reason);
  throw outcomeUnknown(`an earlier attempt was not answered, and now ${refused.reason}`, hint);
}

function retry(error: ClusterErrorCode, reason: string, uncertain = false): Retry {
  return { kind: "retry", error, reason, uncertain };
}

/** The retry decision for an error of the node; undefined if it is the request's error. */
function retryAfter(error: unknown, effect: Work<unknown>["effect"]): Retry | undefined {
  if (!(error instanceof RaftError) || error instanceof TooLargeError) return undefined;
  if (error instanceof StoppedError) {
    return retry("shutting down", "this node is not running: ask another", !error.definite && effect !== "none");
  }
  if (error.definite) return retry(errorName(error), error.message);
  if (effect === "none")
    return retry("no leader", "the leader could not reach a quorum in time, or is still applying its log");
  return retry("no leader", error.message, true);
}

function errorName(error: RaftError): ClusterErrorCode {
  if (error instanceof BusyError) return "busy";
  if (error instanceof SilentBoardError) return "unreachable leader";
  if (error instanceof NotReadyError) return "not ready";
  if (error instanceof TransferringError) return "transferring";
  return error instanceof NotLeaderError ? "not leader" : "no leader";
}
