/**
 * The service's backend in a cluster: this node reads its own state, and the leader, on whichever node, accepts
 * requests.
 */

import { StoreError, type StoreErrorName } from "../../kv/errors.js";
import { guarded, unguarded } from "../../kv/guard.js";
import type { KvMachine, KvResult } from "../../kv/machine.js";
import { enablesAuth } from "../../kv/request.js";
import type { RaftNode } from "../../node/raft-node.js";
import { ClusterError, type ClusterErrorCode, WRITE_HINT } from "../../port/cluster/cluster-error.js";
import type { ForwardedRequest } from "../../port/cluster/forwarding.js";
import type { LeaderRouter, Origin, Work } from "../../port/cluster/leader-router.js";
import { isLearner, isWitness } from "../../port/cluster/served-node.js";
import type { Caller } from "../../port/net/caller.js";
import { LEASE_PATH, REQUESTS_PATH } from "../../port/net/http/forwarded-paths.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../port/runtime.js";
import { encodeEnvelope } from "../../session/envelope.js";
import { LogClock } from "../../session/log-clock.js";
import type { AuthActivation } from "../auth/auth-activation.js";
import { nodeCaller } from "../auth/tokens.js";
import { question } from "../cluster/forwarder.js";
import type { BackendProgress, CallLimits, StoreBackend } from "./backend.js";

export type BackendNode = Pick<
  RaftNode<KvResult>,
  "propose" | "read" | "tryRead" | "status" | "term" | "isLeader" | "configuration" | "roles" | "health" | "isCorrupt"
>;

export interface NodeBackendOptions {
  readonly node: BackendNode;
  readonly machine: KvMachine;
  readonly router: LeaderRouter;
  readonly runtime?: ServerRuntime | undefined;
  readonly activation?: Pick<AuthActivation, "run"> | undefined;
  /** Whether this node was removed from the cluster. */
  readonly isRemoved: () => boolean;
  /** Why requests of a cluster version cannot be carried out; undefined if they can. */
  readonly checkVersion: (version: number) => string | undefined;
  /** Whether the cluster is likely to reach this cluster version in a moment. */
  readonly isVersionPending: (version: number) => boolean;
}

const NOT_FORWARDED = question("");

export class NodeBackend implements StoreBackend {
  readonly member: number;
  readonly #options: NodeBackendOptions;
  readonly #clock: LogClock;

  constructor(options: NodeBackendOptions) {
    this.member = options.node.status.id;
    this.#options = options;
    this.#clock = new LogClock(
      () => options.machine.logTime,
      () => (options.runtime ?? SYSTEM_RUNTIME).now(),
      () => options.node.term,
    );
  }

  get term(): number {
    return this.#options.node.term;
  }

  get corruption(): StoreBackend["corruption"] {
    return this.#options.node.health.corruption;
  }

  get isCorrupt(): boolean {
    return this.#options.node.isCorrupt;
  }

  progress(): BackendProgress {
    const { node } = this.#options;
    const { applied, commit, diskHangs, id, leader } = node.status;
    return { applied, committed: commit, leader, isLearner: isLearner(node, id), diskHangs };
  }

  checkMember(needsState: boolean): string | undefined {
    const { isRemoved, node } = this.#options;
    if (isRemoved()) return `node ${this.member} was removed from the cluster: ask another one`;
    if (!needsState || !isWitness(node)) return undefined;
    return `node ${this.member} is a witness, which has no state: ask another one`;
  }

  checkVersion(version: number): string | undefined {
    return this.#options.checkVersion(version);
  }

  isVersionPending(version: number): boolean {
    return this.#options.isVersionPending(version);
  }

  async propose(request: Uint8Array, limits: CallLimits): Promise<void> {
    const forwarded = { method: "POST", target: REQUESTS_PATH, body: request, idempotencyKey: undefined };
    const work = new OwnWork<unknown>("write", forwarded, limits, () => this.take(request), this.#caller);
    // The leader has applied it; this node learns of it with the leader's next message.
    const catchUp = () => this.read("linearizable", limits).catch(() => undefined);
    await this.#options.router.call(work, catchUp).catch(refuse);
  }

  stamp(): number {
    return this.#clock.now();
  }

  leaseLeft(id: bigint, own: () => number | undefined, limits: CallLimits): Promise<number | undefined> {
    const work = new OwnWork("question", question(`${LEASE_PATH}?id=${id}`), limits, async () => own(), this.#caller);
    return this.#options.router.call(work, (json) => (json as { left?: number }).left).catch(refuse);
  }

  /** Puts a request, with its guard if it has one, into the log, on the leader. */
  take(request: Uint8Array): Promise<KvResult> {
    const { activation, node } = this.#options;
    const { entry: command, revision } = unguarded(request);
    const propose = () =>
      node.propose(guarded(encodeEnvelope({ kind: "plain", time: this.stamp(), command }), revision));
    return activation !== undefined && enablesAuth(command) ? activation.run(propose) : propose();
  }

  async read(kind: "linearizable" | "lease", limits: CallLimits): Promise<void> {
    const { node, router } = this.#options;
    const consistency = kind === "lease" ? "lease" : "index";
    if (node.tryRead(consistency)) return;
    const work = new OwnWork("read", NOT_FORWARDED, limits, () => node.read(consistency), this.#caller);
    await router.run(work).catch(refuse);
  }

  readonly #caller = (): Caller => {
    const { machine, runtime = SYSTEM_RUNTIME } = this.#options;
    return nodeCaller(machine.space.authStore, Math.floor(runtime.timeOfDay() / 1000));
  };
}

/** The kind of a request. The leader handles a write or a question, and any node does a read itself. */
type WorkKind = "write" | "question" | "read";

/** A request that this node makes itself, and has already authorized. */
class OwnWork<Result> implements Work<Result>, Origin {
  readonly hint = WRITE_HINT;
  readonly forwardedBy = undefined;
  readonly deadline: number;
  readonly effect: "none" | "again";

  constructor(
    private readonly kind: WorkKind,
    readonly request: ForwardedRequest,
    private readonly limits: CallLimits,
    readonly act: () => Promise<Result>,
    private readonly sign: () => Caller,
  ) {
    this.deadline = limits.deadline;
    this.effect = kind === "write" ? "again" : "none";
  }

  isDoneHere(): boolean {
    return this.kind === "read";
  }

  get origin(): Origin {
    return this;
  }

  get isGone(): boolean {
    const { givesUp, signal } = this.limits;
    return signal?.aborted === true || givesUp?.() === true;
  }

  /** This node's credentials. They are signed on demand, because signing is slow and only another node needs them. */
  get caller(): Caller {
    return this.sign();
  }
}

function refuse(error: unknown): never {
  if (error instanceof ClusterError) throw new StoreError(codeOf(error.code), error.message, error.definite);
  throw error;
}

function codeOf(code: ClusterErrorCode): StoreErrorName {
  switch (code) {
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
    // The leader has a newer auth store than this node by now.
    case "not logged in":
    case "no permission":
      return "ErrAuthOldRevision";
    default:
      return "ErrInternal";
  }
}
