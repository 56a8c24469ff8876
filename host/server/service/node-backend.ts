/**
 * The service's backend in a cluster: this node reads its own state, and the leader, on whichever node, accepts
 * requests.
 */

import { StoreError, type StoreErrorName } from "../../kv/errors.js";
import { guarded, unguarded } from "../../kv/guard.js";
import type { KvMachine, KvResult } from "../../kv/machine.js";
import type { RaftNode } from "../../node/raft-node.js";
import { encodeEnvelope } from "../../session/envelope.js";
import { LogClock } from "../../session/log-clock.js";
import { nodeCaller } from "../auth/tokens.js";
import type { ForwardedRequest } from "../cluster/forwarder.js";
import type { LeaderRouter, Origin, Outcome, Work } from "../cluster/leader-router.js";
import { isLearner, isWitness } from "../cluster/served-node.js";
import type { Caller } from "../net/caller.js";
import { REQUESTS_PATH } from "../net/http/forwarded-paths.js";
import { HttpError, type HttpErrorName, WRITE_HINT } from "../net/http/http-error.js";
import type { BackendProgress, CallLimits, StoreBackend } from "./backend.js";

export type BackendNode = Pick<
  RaftNode<KvResult>,
  "propose" | "read" | "tryRead" | "status" | "term" | "isLeader" | "configuration" | "roles"
>;

export interface NodeBackendOptions {
  readonly node: BackendNode;
  readonly machine: KvMachine;
  readonly gateway: LeaderRouter;
  /** Whether this node was removed from the cluster. */
  readonly isRemoved: () => boolean;
  /** Why requests of a level cannot be carried out; undefined if they can. */
  readonly objection: (level: number) => string | undefined;
  /** Whether they may be in a moment. */
  readonly isOpen: (level: number) => boolean;
}

const NO_BYTES = new Uint8Array(0);

export class NodeBackend implements StoreBackend {
  readonly member: number;
  readonly #options: NodeBackendOptions;
  readonly #clock: LogClock;

  constructor(options: NodeBackendOptions) {
    this.member = options.node.status.id;
    this.#options = options;
    this.#clock = new LogClock(
      () => options.machine.logTime,
      () => performance.now(),
      () => options.node.term,
    );
  }

  get term(): number {
    return this.#options.node.term;
  }

  progress(): BackendProgress {
    const { node } = this.#options;
    const { applied, commit, id, leader } = node.status;
    return { applied, committed: commit, leader, isLearner: isLearner(node, id) };
  }

  absence(needsState: boolean): string | undefined {
    const { isRemoved, node } = this.#options;
    if (isRemoved()) return `node ${this.member} was removed from the cluster: ask another one`;
    if (!needsState || !isWitness(node)) return undefined;
    return `node ${this.member} is a witness, which has no state: ask another one`;
  }

  objection(level: number): string | undefined {
    return this.#options.objection(level);
  }

  isOpen(level: number): boolean {
    return this.#options.isOpen(level);
  }

  async propose(request: Uint8Array, limits: CallLimits): Promise<void> {
    const outcome = await this.#run("again", request, limits, () => this.take(request));
    // The leader has applied it; this node learns of it with the leader's next message.
    if (outcome.kind === "forwarded") await this.read("linearizable", limits).catch(() => undefined);
  }

  /** Puts a request, with its guard if it has one, into the log, on the leader. */
  take(request: Uint8Array): Promise<KvResult> {
    const time = this.#clock.now();
    const { entry: command, revision } = unguarded(request);
    return this.#options.node.propose(guarded(encodeEnvelope({ kind: "plain", time, command }), revision));
  }

  async read(kind: "linearizable" | "lease", limits: CallLimits): Promise<void> {
    const { node } = this.#options;
    const consistency = kind === "lease" ? "lease" : "index";
    if (node.tryRead(consistency)) return;
    await this.#run("none", NO_BYTES, limits, () => node.read(consistency));
  }

  /** @throws {StoreError} also if another node refused it */
  #run(
    effect: OwnWork["effect"],
    body: Uint8Array,
    limits: CallLimits,
    act: OwnWork["act"],
  ): Promise<Outcome<unknown>> {
    const { gateway, machine } = this.#options;
    return gateway.run(new OwnWork(effect, body, limits, act, machine)).then(expectDone, refuse);
  }
}

/** A request of this node itself, which has decided that it may be done. */
class OwnWork implements Work<unknown>, Origin {
  readonly hint = WRITE_HINT;
  readonly forwardedBy = undefined;
  readonly deadline: number;

  constructor(
    readonly effect: "none" | "again",
    private readonly body: Uint8Array,
    private readonly limits: CallLimits,
    readonly act: () => Promise<unknown>,
    private readonly machine: KvMachine,
  ) {
    this.deadline = limits.deadline;
  }

  isDoneHere(): boolean {
    return this.effect === "none";
  }

  get origin(): Origin {
    return this;
  }

  get isGone(): boolean {
    const { givesUp, signal } = this.limits;
    return signal?.aborted === true || givesUp?.() === true;
  }

  /** Only another node asks for a signature, which takes long to make. */
  get caller(): Caller {
    return nodeCaller(this.machine.space.rules);
  }

  get request(): ForwardedRequest {
    return { method: "POST", target: REQUESTS_PATH, body: this.body, idempotencyKey: undefined };
  }
}

function expectDone(outcome: Outcome<unknown>): Outcome<unknown> {
  if (outcome.kind === "forwarded" && outcome.response.status !== 200) throw forwardedError(outcome.response.body);
  return outcome;
}

function refuse(error: unknown): never {
  if (error instanceof HttpError) throw new StoreError(codeOf(error.error), error.message, error.definite);
  throw error;
}

/** The refusal that another node answered with. */
function forwardedError(body: Buffer): StoreError {
  try {
    const { definite, error, message } = JSON.parse(body.toString()) as Record<string, unknown>;
    return new StoreError(codeOf(error as HttpErrorName), String(message), definite === true);
  } catch {
    return new StoreError(
      "ErrInternal",
      "the leader's answer cannot be read: run the same release on all nodes",
      false,
    );
  }
}

function codeOf(name: HttpErrorName): StoreErrorName {
  switch (name) {
    case "no leader":
    case "not leader":
    case "unreachable leader":
      return "ErrNoLeader";
    case "not ready":
    case "transferring":
      return "ErrLeaderChanged";
    case "busy":
      return "ErrTooManyRequests";
    case "too large":
      return "ErrRequestTooLarge";
    case "shutting down":
      return "ErrStopped";
    case "outcome unknown":
      return "ErrTimeout";
    // The leader has rules by now that this node lacks.
    case "not logged in":
    case "no permission":
      return "ErrAuthOldRevision";
    default:
      return "ErrInternal";
  }
}
