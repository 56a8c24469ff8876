/**
 * Keeps the cluster's members in step with the pods of the StatefulSet. Each pod sees to it that its own node is a member,
 * in the place of an earlier one that lost its volume. Pods that are no longer wanted leave before they stop; if one
 * could not, the leader removes it.
 */

import type { Logger } from "#included/pino";
import { reasonOf } from "../../base/fs-errors.js";
import { AdminClient } from "../../client/admin-client.js";
import { SERVER_CAPACITY } from "../../core/plan.js";
import type { MembersBody, NewMember } from "../../server/cluster/admin-body.js";
import type { Server } from "../../server/server.js";
import type { SocketAddress } from "../../transport/address.js";
import { type Goal, pursue, type Step } from "../desired-state/pursue.js";
import { absent, present, replaced } from "../desired-state/goals.js";
import type { Companion } from "../../cli/serve/run-node.js";
import type { StatefulSet } from "./stateful-set.js";

/** ms between two looks. */
const PAUSE_MS = 1000;
const SETTLED_PAUSE_MS = 10_000;
/** Seconds for one change. A new member may have much to receive: what is not done then goes on at the next look. */
const CHANGE_TIMEOUT_S = 60;
/** Seconds in which a pod leaves before it stops: less than Kubernetes gives it. */
const LEAVE_TIMEOUT_S = 30;

export interface PodMembershipOptions {
  readonly id: number;
  readonly set: StatefulSet;
  readonly node: Pick<Server, "isMember" | "status">;
  /** HTTP addresses of the other pods, and of this one: a node that is no member yet knows no leader. */
  readonly pods: readonly SocketAddress[];
  /** How many pods there are to be; undefined while nobody knows. */
  readonly replicas: () => Promise<number | undefined>;
  readonly log: Logger;
  /** The node is a voter: the pod needs nothing of what it was before. */
  readonly onSettled: () => Promise<void>;
}

export class PodMembership implements Companion {
  readonly failed: Promise<void>;
  readonly #options: PodMembershipOptions;
  readonly #end = new AbortController();
  #fail: () => void = () => undefined;
  #isSettled = false;

  constructor(options: PodMembershipOptions) {
    this.#options = options;
    this.failed = new Promise((resolve) => {
      this.#fail = resolve;
    });
  }

  /** Looks again and again, until the node stops. */
  async run(): Promise<void> {
    while (!this.#end.signal.aborted) {
      try {
        await this.#look();
      } catch (error) {
        // No leader at present, or a change that takes longer.
        if (!this.#end.signal.aborted) this.#options.log.info({ reason: reasonOf(error) }, "members: looking again");
      }
      await this.#pause(this.#isSettled ? SETTLED_PAUSE_MS : PAUSE_MS);
    }
  }

  async beforeStop(): Promise<void> {
    this.#end.abort();
    const { id, log, replicas, set } = this.#options;
    const wanted = await replicas();
    if (wanted === undefined || !set.isSurplus(set.ordinal, wanted)) return;
    log.info({ replicas: wanted }, "this pod is no longer wanted: leaving the cluster");
    try {
      await this.#pursue(LEAVE_TIMEOUT_S, absent([id]));
      log.info("left the cluster");
    } catch (error) {
      log.warn({ err: error }, "could not leave the cluster: the leader removes this node later");
    }
  }

  async #look(): Promise<void> {
    const { id, log, node, onSettled, replicas, set } = this.#options;
    const wasMember = node.isMember;
    const { members } = await this.#pursue(
      CHANGE_TIMEOUT_S,
      (found) => {
        if (!wasMember || found.members.some((member) => member.id === id)) return this.#join(found);
        return { kind: "done" };
      },
      this.#end.signal,
    );
    if (!members.members.some((member) => member.id === id)) {
      log.warn("this node was removed from the cluster: the pod has to start again, as a new one");
      this.#end.abort();
      this.#fail();
      return;
    }
    if (!this.#isSettled) await onSettled();
    this.#isSettled = true;
    if (node.status.leader !== id) return;
    const wanted = await replicas();
    const surplus = wanted === undefined ? [] : surplusOf(members, set, wanted);
    if (surplus.length === 0) return;
    log.info({ surplus, replicas: wanted }, "removing the members whose pods are no longer wanted");
    await this.#pursue(CHANGE_TIMEOUT_S, absent(surplus), this.#end.signal);
  }

  #join(found: MembersBody): Step {
    const { id, set } = this.#options;
    const priority = set.priorityOf(set.ordinal);
    return joined({ id, ...set.addressOf(set.ordinal), role: "voter", witness: false, priority })(found);
  }

  #pursue(timeout: number, goal: Goal, signal?: AbortSignal) {
    const { log, pods } = this.#options;
    return pursue(new AdminClient([...pods]), timeout, goal, (what) => log.info({ what }, "members"), signal);
  }

  #pause(ms: number): Promise<void> {
    const { signal } = this.#end;
    return new Promise((resolve) => {
      const done = () => {
        clearTimeout(timer);
        signal.removeEventListener("abort", done);
        resolve();
      };
      const timer = setTimeout(done, ms);
      signal.addEventListener("abort", done);
      if (signal.aborted) done();
    });
  }
}

/** The pod's node is a voter, in the place of what the pod was before. */
export function joined(own: NewMember): Goal {
  return (found) => {
    const before = found.members.find(
      ({ id, raft, role }) => raft === own.raft && id !== own.id && role !== "outgoing",
    );
    if (before === undefined) return present([own])(found);
    // Where there is no room for a further member, the lost one makes it.
    const isFull = found.members.length >= SERVER_CAPACITY.nodes && found.members.every(({ id }) => id !== own.id);
    return isFull ? absent([before.id])(found) : replaced(before.id, own)(found);
  };
}

/** Members whose pods are no longer wanted. */
export function surplusOf({ members }: MembersBody, set: StatefulSet, replicas: number): number[] {
  return members
    .filter(({ raft, role }) => {
      const ordinal = set.ordinalOf(raft);
      return role !== "outgoing" && ordinal !== undefined && set.isSurplus(ordinal, replicas);
    })
    .map(({ id }) => id);
}
