/**
 * Who may do what while this node may not know the cluster's users. A witness never knows them, a learner not until it has caught up,
 * and a node that has just started may have an older state than before. Then the members that know them decide. If none
 * of them answers, it matters whether there were users before.
 */

import type { Rules } from "../../kv/auth/auth-store.js";
import type { Need } from "../../kv/auth/authorize.js";
import { StoreError } from "../../kv/errors.js";
import type { CallOptions } from "../../kv/types.js";
import type { RaftNode } from "../../node/raft-node.js";
import { type Forwarder, question } from "../cluster/forwarder.js";
import { httpAddressOf, isLearner, isWitness } from "../cluster/served-node.js";
import type { Caller } from "../net/caller.js";
import { ACCESS_PATH } from "../net/http/forwarded-paths.js";
import { within } from "../service/within.js";

/** What a node remembers while it does not run. */
export interface UsersMemory {
  /** Whether the cluster had users when this node last knew. */
  readonly hasUsers: boolean;
  keep(hasUsers: boolean): void;
}

export interface UnknownRulesOptions {
  readonly node: Pick<RaftNode<unknown>, "configuration" | "roles" | "status">;
  readonly forwarder: Pick<Forwarder, "send">;
  readonly memory: UsersMemory;
  /** The rules that this node has. */
  readonly rules: () => Rules;
  /** Resolves when they are as new as any that somebody was told of before. */
  readonly refresh: (options: CallOptions) => Promise<unknown>;
}

/** ms that a member may take to answer, and that this node may take to catch up before others are asked. */
const PATIENCE_MS = 500;
/** The same if the member has to check a password, which is slow on purpose. */
const PASSWORD_PATIENCE_MS = 2000;
/** The same for catching up in the background. */
const LONG_PATIENCE_MS = 30_000;

export class UnknownRules {
  /** This node has known all rules since it started, and hears of new ones. */
  #isSure = false;
  #learning: Promise<boolean> | undefined;

  constructor(private readonly options: UnknownRulesOptions) {}

  /** Whether there may be users although this node knows of none. */
  get isDoubtful(): boolean {
    const { memory, node, rules } = this.options;
    if (this.#isSure || rules().isEnabled) return false;
    return memory.hasUsers || isWitness(node) || isLearner(node, node.status.id);
  }

  /** Call this when the node follows another leader, or leads. */
  leaderChanged(): void {
    if (this.options.node.status.leader !== 0) void this.#learn();
  }

  /** Call this when there are other rules. */
  changed(): void {
    const { memory, rules } = this.options;
    // Entries from before a restart are applied again: what they say of that time is no news.
    if (rules().isEnabled || this.#isSure) memory.keep(rules().isEnabled);
  }

  /** Resolves if this node knows the rules by now, or if somebody may do all of this without them.
   * @throws {StoreError} if they may not, or nobody can tell */
  async allow(needs: readonly Need[], { caller = {} }: CallOptions): Promise<void> {
    const { memory, node } = this.options;
    if (!isWitness(node)) {
      const learning = this.#learn();
      // A learner that knows of no users may take long to catch up: others answer sooner.
      if (memory.hasUsers && (await within(learning, PATIENCE_MS))) return;
    }
    const answer = await this.#ask(needs, caller);
    if (answer instanceof StoreError) throw answer;
    if (answer === "allowed" || !memory.hasUsers) return;
    throw new StoreError(
      "ErrNoLeader",
      "this cluster has users, whom this node does not know at the moment, and no member that does answers",
    );
  }

  /** @returns whether this node knows all rules now */
  #learn(): Promise<boolean> {
    this.#learning ??= this.#catchUp().finally(() => {
      this.#learning = undefined;
    });
    return this.#learning;
  }

  async #catchUp(): Promise<boolean> {
    const { memory, node, refresh, rules } = this.options;
    if (this.#isSure) return true;
    if (isWitness(node)) {
      await this.#ask([], {});
      return false;
    }
    try {
      await refresh({ deadline: performance.now() + LONG_PATIENCE_MS });
    } catch {
      // Whatever the reason is: until it succeeds, others decide.
      return false;
    }
    this.#isSure = true;
    memory.keep(rules().isEnabled);
    return true;
  }

  /** What the leader says, or else any other member; undefined if none can tell. */
  async #ask(needs: readonly Need[], caller: Caller): Promise<"allowed" | StoreError | undefined> {
    const { memory, node } = this.options;
    const { id, leader } = node.status;
    const target = needs.every(({ kind }) => kind === "login") ? ACCESS_PATH : `${ACCESS_PATH}?role=root`;
    const others = node.configuration().members.flatMap((member) => (member.id === id ? [] : [member.id]));
    for (const ids of [others.filter((other) => other === leader), others.filter((other) => other !== leader)]) {
      const answers = ids.map((member) => this.#askMember(member, target, caller));
      const answer = await Promise.any(answers).catch(() => undefined);
      if (answer === undefined) continue;
      if (answer instanceof StoreError) memory.keep(true);
      else if (caller.authorization === undefined && caller.certified === undefined) memory.keep(false);
      return answer;
    }
    return undefined;
  }

  /** Rejects if the member cannot tell. */
  async #askMember(id: number, target: string, caller: Caller): Promise<"allowed" | StoreError> {
    const address = httpAddressOf(this.options.node, id);
    if (address === undefined) throw new Error(`the address of node ${id} is not known`);
    const asked = question(target);
    const patience = caller.authorization === undefined ? PATIENCE_MS : PASSWORD_PATIENCE_MS;
    const outcome = await this.options.forwarder.send(address, asked, patience, caller);
    if (outcome.kind !== "answer") throw new Error(outcome.reason);
    const { body, status } = outcome.response;
    if (status === 200) return "allowed";
    if (status !== 401 && status !== 403) throw new Error(`node ${id} answers ${status}`);
    const { message } = JSON.parse(body.toString()) as { readonly message?: unknown };
    return new StoreError(status === 401 ? "ErrInvalidAuthToken" : "ErrPermissionDenied", String(message));
  }
}
