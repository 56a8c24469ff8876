/**
 * Authorization on a node whose auth store may be out of date: a witness, a node that joins, one that has started and
 * not caught up yet, and one that was removed. The members with a current auth store decide for it.
 *
 * If none of them can, a node without a record of users serves its status and local reads (ADR R37). It may have been down while users were
 * turned on, but then its state is one that everybody could read. With `statusWithoutQuorum: false`, it serves only its status, and only once a
 * member with a leader or a majority (users-poll.ts) has said that there are no users.
 */

import { sleep } from "../../base/runtime.js";
import { MemberRole } from "../../core/abi.js";
import type { AuthStore } from "../../kv/auth/auth-store.js";
import type { RequiredPermission } from "../../kv/auth/authorize.js";
import { StoreError } from "../../kv/errors.js";
import type { RaftNode } from "../../node/raft-node.js";
import { decodeError } from "../../port/cluster/error-codec.js";
import { httpAddressOf, isWitness, keepsState } from "../../port/cluster/served-node.js";
import type { Caller } from "../../port/net/caller.js";
import { ACCESS_PATH } from "../../port/net/http/forwarded-paths.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../port/runtime.js";
import type { SocketAddress } from "../../transport/address.js";
import { type Forwarder, question } from "../cluster/forwarder.js";
import type { CallOptions } from "./access-control.js";
import type { AuthActivation, UsersMemory } from "./auth-activation.js";
import type { UsersPoll } from "./users-poll.js";

export interface RemoteAuthorizerOptions {
  readonly node: Pick<RaftNode<unknown>, "configuration" | "health" | "isLeader" | "roles" | "status">;
  readonly forwarder: Pick<Forwarder, "send">;
  readonly memory: Pick<UsersMemory, "hasUsers" | "keep">;
  readonly activation: Pick<AuthActivation, "learnFrom" | "settle">;
  readonly poll: Pick<UsersPoll, "run">;
  /** Whether a node without a record of users serves its status and local reads before it is told that there are none. Default: true. */
  readonly statusWithoutQuorum?: boolean | undefined;
  /** The HTTP addresses to ask while this node has no configuration. */
  readonly join?: readonly SocketAddress[] | undefined;
  /** This node's auth store. */
  readonly authStore: () => AuthStore;
  /** Resolves when this node has applied all that was committed before. */
  readonly refresh: (options: CallOptions) => Promise<unknown>;
  readonly runtime?: ServerRuntime;
}

/** A member's authorization decision; undefined if no member can decide. */
type Decision = "allowed" | StoreError | undefined;

/** The time limit for a member's response, in ms. */
const RESPONSE_MS = 500;
/** The time limit for a member's response if it has to check a password, which is slow on purpose, in ms. */
const PASSWORD_RESPONSE_MS = 2000;
/** The time limit for one attempt to catch up, in ms. */
const CATCH_UP_MS = 30_000;
/** ms between two attempts to learn whether there are users. */
const POLL_MS = 1000;
/** The pause before a request asks again, while it waits for a leader or for this node's start, in ms. */
const RETRY_MS = 100;
/** The status with which a member responds if it cannot decide. */
const UNAVAILABLE = 503;

export class RemoteAuthorizer {
  readonly #runtime: ServerRuntime;
  readonly #stopPolling: () => void;
  /** This node has caught up since it started, and has been a member since. */
  #isCaughtUp = false;
  /** A member or a majority has said since the start that there are no users. */
  #wasToldOpen = false;
  #hasStarted = false;
  #wasRemoved = false;
  /** This node was no voter when it started, and has had no leader since, so it may have missed turning users on. */
  #isUnprepared = false;
  #catchingUp: Promise<void> | undefined;

  constructor(private readonly options: RemoteAuthorizerOptions) {
    this.#runtime = options.runtime ?? SYSTEM_RUNTIME;
    this.#stopPolling = this.#runtime.every(POLL_MS, () => this.#poll());
  }

  /** Whether this node's auth store may be out of date. */
  get isDoubtful(): boolean {
    const { authStore, memory, node } = this.options;
    const mayMissUsers = memory.hasUsers && !authStore().isEnabled && !node.isLeader;
    return mayMissUsers || !this.#isCaughtUp || isWitness(this.options.node);
  }

  /** Call this when the node has read its log. */
  started(): void {
    this.#hasStarted = true;
    this.#isUnprepared = (this.options.node.roles() & MemberRole.VOTER) === 0;
  }

  /** Call this when the node follows another leader, or leads. */
  leaderChanged(): void {
    const { activation, memory, node } = this.options;
    if (node.status.leader === 0) return;
    if (this.#isUnprepared) memory.keep(true);
    this.#isUnprepared = false;
    void activation.settle();
    void this.#catchUp();
    if (isWitness(node) && !memory.hasUsers) void this.#ask([], {});
  }

  /** Call this when the auth store has changed. */
  changed(): void {
    const { activation, authStore, memory } = this.options;
    if (authStore().isEnabled) memory.keep(true);
    else void activation.settle();
  }

  /** Call this when the node was removed from the cluster: it hears of no further changes. */
  removed(): void {
    this.#isCaughtUp = false;
    this.#wasRemoved = true;
  }

  stop(): void {
    this.#stopPolling();
  }

  /**
   * Resolves if the caller may do all of this, or if this node's auth store is current by now.
   * @throws {StoreError} if the caller may not, or nobody can tell
   */
  async allow(permissions: readonly RequiredPermission[], options: CallOptions): Promise<void> {
    const { caller = {}, deadline = this.#runtime.now() + PASSWORD_RESPONSE_MS, givesUp } = options;
    // Members are only asked about a login and the role root. A caller who lacks that role may still have a permission.
    const isExact = permissions.every(({ kind }) => kind === "login" || kind === "root");
    const isStatus = permissions.every(({ kind }) => kind === "login");
    for (;;) {
      void this.#catchUp();
      const polled = isStatus ? this.#askMajority() : undefined;
      const decision = await this.#ask(permissions, caller);
      if (decision === "allowed" || !this.isDoubtful) return;
      if (decision !== undefined && (isExact || decision.code !== "ErrPermissionDenied")) throw decision;
      await polled;
      if (isStatus && this.#showsStatus()) return;
      if (permissions.every(isReadOnly) && this.#servesLocalReads()) return;
      await this.#catchUpUntil(deadline);
      if (!this.isDoubtful) return;
      // The status waits for the end of this node's start, and administration for an election.
      const waits = isExact && !this.#hasRecord() && (!isStatus || this.#isStarting());
      const isLate = givesUp?.() === true || this.#runtime.now() + RETRY_MS + RESPONSE_MS > deadline;
      if (!waits || isLate) throw decision === undefined ? this.#refusal(isExact) : notCaughtUp();
      await sleep(this.#runtime, RETRY_MS);
    }
  }

  /** Finds out in the background whether there are users, so that the node knows it if the others go down again. */
  #poll(): void {
    const { memory, node } = this.options;
    this.leaderChanged();
    if (!this.isDoubtful || memory.hasUsers) return;
    const isAsked = isWitness(node) && node.status.leader !== 0;
    if (node.roles() !== 0 && !isAsked) void this.#ask([], {});
    void this.#askMajority();
  }

  async #askMajority(): Promise<void> {
    if (this.#hasRecord() || this.#showsStatus()) return;
    if (await this.options.poll.run()) this.#wasToldOpen = true;
  }

  #hasRecord(): boolean {
    return this.options.memory.hasUsers || this.options.authStore().isEnabled;
  }

  #isStarting(): boolean {
    return !this.#hasStarted && !this.options.node.health.isDamaged;
  }

  /** Whether the status may be served without a member's decision. A node with an empty log has nothing to show. */
  #showsStatus(): boolean {
    const { node, statusWithoutQuorum = true } = this.options;
    const { lastIndex, running } = node.status;
    return !this.#hasRecord() && (this.#wasToldOpen || statusWithoutQuorum || (running && lastIndex === 0));
  }

  /** Whether local reads may be served without a member's decision. A node with a leader catches up instead. */
  #servesLocalReads(): boolean {
    const { node, statusWithoutQuorum = true } = this.options;
    const isAlone = this.#hasStarted && !this.#wasRemoved && keepsState(node) && node.status.leader === 0;
    return statusWithoutQuorum && isAlone && !this.#hasRecord();
  }

  /** The error if no member can decide. Unauthenticated callers read it, so it reveals no more than `/readyz`. */
  #refusal(isExact: boolean): StoreError {
    const { memory, node } = this.options;
    const { leader, running } = node.status;
    if (memory.hasUsers) {
      const reason = "whom this node does not know at the moment, and no member that does answers";
      return new StoreError("ErrNoLeader", `this cluster has users, ${reason}`);
    }
    if (isExact && this.#showsStatus()) return new StoreError("ErrNoLeader", "no leader is known: is a quorum up?");
    if (!isExact || leader !== 0 || this.#wasRemoved || this.#isStarting()) return notCaughtUp();
    const state = running ? "has restarted" : "waits for the repair of its disk";
    return new StoreError(
      "ErrNoLeader",
      `this node ${state}, and reaches no majority that can say whether the cluster has users: start the other members. ` +
        "To see its status meanwhile, start it with --status-without-quorum",
    );
  }

  #catchUpUntil(deadline: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#runtime.after(Math.max(0, deadline - this.#runtime.now()), resolve);
      void this.#catchUp().then(() => {
        cancel();
        resolve();
      });
    });
  }

  /** Catches up with the leader, or resolves at once if this node cannot at present. Never rejects. */
  async #catchUp(): Promise<void> {
    const { node, refresh } = this.options;
    if (!this.isDoubtful || node.status.leader === 0 || !keepsState(node)) return;
    this.#catchingUp ??= refresh({ deadline: this.#runtime.now() + CATCH_UP_MS })
      .then(() => {
        this.#isCaughtUp = true;
        this.changed();
      })
      // Until an attempt succeeds, the other members decide.
      .catch(() => undefined)
      .finally(() => {
        this.#catchingUp = undefined;
      });
    await this.#catchingUp;
  }

  /** The decision of the leader, or else of any other member. */
  async #ask(permissions: readonly RequiredPermission[], caller: Caller): Promise<Decision> {
    const { join = [], node } = this.options;
    const { id, leader } = node.status;
    const target = permissions.every(({ kind }) => kind === "login") ? ACCESS_PATH : `${ACCESS_PATH}?role=root`;
    const others = node.configuration().members.flatMap((member) => (member.id === id ? [] : [member.id]));
    const addresses = (ids: readonly number[]) => ids.flatMap((other) => httpAddressOf(node, other) ?? []);
    const rounds = [
      addresses(others.filter((other) => other === leader)),
      [...addresses(others.filter((other) => other !== leader)), ...(node.roles() === 0 ? join : [])],
    ];
    for (const round of rounds) {
      const asked = round.map((to) => this.#askMember(to, target, caller, round === rounds[0]));
      const decision = await Promise.any(asked).catch(() => undefined);
      if (decision === undefined) continue;
      this.#remember(decision, caller);
      return decision;
    }
    return undefined;
  }

  #remember(decision: NonNullable<Decision>, { authorization, certified }: Caller): void {
    const isRefused = decision !== "allowed";
    // A caller with credentials is allowed with and without users.
    if (!this.isDoubtful || (!isRefused && (authorization !== undefined || certified !== undefined))) return;
    this.#wasToldOpen = !isRefused;
    if (isRefused) this.options.memory.keep(true);
  }

  /** Asks one member to authorize the caller. Rejects if that member cannot decide. */
  async #askMember(
    address: SocketAddress,
    target: string,
    caller: Caller,
    isLeader: boolean,
  ): Promise<NonNullable<Decision>> {
    const { activation, forwarder, memory } = this.options;
    const timeout = caller.authorization === undefined ? RESPONSE_MS : PASSWORD_RESPONSE_MS;
    const outcome = await forwarder.send(address, question(target), timeout, caller);
    if (outcome.kind !== "answer") throw new Error(outcome.reason);
    const { body, status } = outcome.response;
    if (status === 200 && memory.hasUsers && !isLeader && JSON.parse(body.toString()).users === false)
      throw new Error("a follower that knows of no users may have missed them");
    if (status === 200) return "allowed";
    if (status === UNAVAILABLE && !memory.hasUsers) await activation.learnFrom(address, RESPONSE_MS);
    // Any user may log in, so 403 to that question is a refusal of the host name.
    if (status !== 401 && (status !== 403 || target === ACCESS_PATH))
      throw new Error(`a member responds with ${status}`);
    const { message } = decodeError(outcome.response);
    return new StoreError(status === 401 ? "ErrInvalidAuthToken" : "ErrPermissionDenied", message);
  }
}

function isReadOnly({ kind }: RequiredPermission): boolean {
  return kind === "read" || kind === "login";
}

function notCaughtUp(): StoreError {
  const reason = "this node has not caught up with a leader, and does not know who may do this: ask another";
  return new StoreError("ErrUnhealthy", reason);
}
