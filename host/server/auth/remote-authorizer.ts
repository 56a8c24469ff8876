/**
 * Authorization on a node whose auth store may be out of date: a witness, a node that joins, one that has started and
 * not caught up yet, and one that was removed. The members with a current auth store decide for it.
 *
 * If none of them responds, the node refuses. The exception is its status, if it has no record of users (auth-activation.ts): operators
 * need the status of a node without a quorum. A node that was down while users were turned on then shows only what was open before.
 */

import { MemberRole } from "../../core/abi.js";
import type { AuthStore } from "../../kv/auth/auth-store.js";
import type { RequiredPermission } from "../../kv/auth/authorize.js";
import { StoreError } from "../../kv/errors.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { SocketAddress } from "../../transport/address.js";
import { decodeError } from "../cluster/error-codec.js";
import { type Forwarder, question } from "../cluster/forwarder.js";
import { httpAddressOf, isWitness, keepsState } from "../cluster/served-node.js";
import { type ServerRuntime, SYSTEM_RUNTIME, sleep } from "../environment/runtime.js";
import type { Caller } from "../net/caller.js";
import { ACCESS_PATH } from "../net/http/forwarded-paths.js";
import type { CallOptions } from "./access-control.js";
import type { AuthActivation, UsersMemory } from "./auth-activation.js";

export interface RemoteAuthorizerOptions {
  readonly node: Pick<RaftNode<unknown>, "configuration" | "isLeader" | "roles" | "status">;
  readonly forwarder: Pick<Forwarder, "send">;
  readonly memory: Pick<UsersMemory, "hasUsers" | "keep">;
  readonly activation: Pick<AuthActivation, "learnFrom" | "settle">;
  /** The HTTP addresses to ask while this node has no configuration. */
  readonly join?: readonly SocketAddress[] | undefined;
  /** This node's auth store. */
  readonly authStore: () => AuthStore;
  /** Resolves when this node has applied all that was committed before. */
  readonly refresh: (options: CallOptions) => Promise<unknown>;
  readonly runtime?: ServerRuntime;
}

/** A member's decision; undefined if none can tell. */
type Decision = "allowed" | StoreError | undefined;

/** The time limit for a member's response, in ms. */
const RESPONSE_MS = 500;
/** The same if the member has to check a password, which is slow on purpose. */
const PASSWORD_RESPONSE_MS = 2000;
/** The time limit for one attempt to catch up, in ms. */
const CATCH_UP_MS = 30_000;
/** ms between two attempts to learn whether there are users. */
const POLL_MS = 1000;
/** The same for an administrative request that waits for a leader. */
const RETRY_MS = 100;
/** The response of a member that cannot tell. */
const UNAVAILABLE = 503;

export class RemoteAuthorizer {
  readonly #runtime: ServerRuntime;
  readonly #stopPolling: () => void;
  /** This node has caught up since it started, and has been a member since. */
  #isCaughtUp = false;
  /** A member has said since the start that there are no users. */
  #wasToldOpen = false;
  /** This node was no member when it started, so it has never known whether there are users. */
  #isNew = false;
  /** This node was no voter when it started, and has had no leader since. An activation may have missed it. */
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
    const roles = this.options.node.roles();
    this.#isNew = roles === 0;
    this.#isUnprepared = (roles & MemberRole.VOTER) === 0;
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
    for (;;) {
      void this.#catchUp();
      const decision = await this.#ask(permissions, caller);
      if (decision === "allowed" || !this.isDoubtful) return;
      if (decision !== undefined && (isExact || decision.code !== "ErrPermissionDenied")) throw decision;
      const seemsOpen = isExact && this.#assumesNoUsers();
      if (seemsOpen && permissions.every(({ kind }) => kind === "login")) return;
      await this.#catchUpUntil(deadline);
      if (!this.isDoubtful) return;
      if (!seemsOpen) throw this.#notKnown(decision);
      // In a cluster without users, administration waits for an election.
      if (givesUp?.() === true || this.#runtime.now() + RETRY_MS + RESPONSE_MS > deadline)
        throw new StoreError("ErrNoLeader", "no leader is known: is a quorum up?");
      await sleep(this.#runtime, RETRY_MS);
    }
  }

  /** Asks without a caller, too: otherwise a node would not know about the users once the others are down again. */
  #poll(): void {
    const { memory, node } = this.options;
    this.leaderChanged();
    const isAsked = isWitness(node) && node.status.leader !== 0;
    if (this.isDoubtful && !memory.hasUsers && node.roles() !== 0 && !isAsked) void this.#ask([], {});
  }

  #notKnown(decision: Decision): StoreError {
    if (decision !== undefined || !this.options.memory.hasUsers) {
      const reason = "this node has not caught up with a leader, and does not know who may do this: ask another";
      return new StoreError("ErrUnhealthy", reason);
    }
    return new StoreError(
      "ErrNoLeader",
      "this cluster has users, whom this node does not know at the moment, and no member that does answers",
    );
  }

  /** A voter from before this start has a record of the users that it has heard of. A node with an empty log has nothing to show. */
  #assumesNoUsers(): boolean {
    const { memory, node, authStore } = this.options;
    if (memory.hasUsers || authStore().isEnabled) return false;
    const hadState = !this.#isNew && (node.roles() & MemberRole.VOTER) !== 0 && !isWitness(node);
    return this.#wasToldOpen || hadState || node.status.lastIndex === 0;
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

  /** Resolves at once if this node cannot catch up at present. Never rejects. */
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

  /** Rejects if the member cannot tell. */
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
    // The first release has neither this route nor users.
    if (status === 200 || (status === 404 && !memory.hasUsers)) return "allowed";
    if (status === UNAVAILABLE && !memory.hasUsers) await activation.learnFrom(address, RESPONSE_MS);
    // Any user may log in, so 403 to that question is a refusal of the host name.
    if (status !== 401 && (status !== 403 || target === ACCESS_PATH))
      throw new Error(`a member responds with ${status}`);
    const { message } = decodeError(outcome.response);
    return new StoreError(status === 401 ? "ErrInvalidAuthToken" : "ErrPermissionDenied", message);
  }
}
