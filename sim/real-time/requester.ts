/**
 * The sender of a client's requests: the choice of the node, the time limits, the retries, and the outcome if no node
 * has answered.
 */

import type { KvResult } from "../../host/kv/machine.js";
import { NotLeaderError, RaftError } from "../../host/node/errors.js";
import type { NodeId } from "../../host/traits/transport.js";
import type { Random } from "../base/random.js";
import type { Insisted, Outcome, SessionCounts } from "../clients/session-driver.js";
import type { CheckedKvMachine } from "../host-world/kv/checked-kv-machine.js";
import type { NodeIncarnation, RealTimeCluster } from "./cluster.js";
import { pause, within } from "./waiting.js";

export type KvCluster = RealTimeCluster<KvResult, CheckedKvMachine>;
export type KvIncarnation = NodeIncarnation<KvResult, CheckedKvMachine>;

/** How long a client keeps proposing the same command, in ms: through an election or two. */
export const MAX_INSISTENCE = 4000;
/** How long a client waits for each response, in ms: two of the longest election timeouts. */
const TIMEOUT = 250;
/** One attempt in this many is abandoned at once. */
const IMPATIENCE = 5;
/** One time in this many, the client asks any node instead of the leader: at first, and when the command may already
 * have been applied. */
const ELSEWHERE = { first: 4, again: 2 } as const;
/** Longest pause between two attempts, in ms. */
const LONGEST_BACKOFF = 20;

export class Requester {
  readonly #cluster: KvCluster;
  readonly #random: Random;
  readonly #counts: SessionCounts;
  /** The node that was named as the leader. */
  #hint: NodeId = 0;

  constructor(cluster: KvCluster, random: Random, counts: SessionCounts) {
    this.#cluster = cluster;
    this.#random = random;
    this.#counts = counts;
  }

  /** A node to ask; undefined while none is up. */
  target(): KvIncarnation | undefined {
    return this.#cluster.get(this.#whom(ELSEWHERE.first) ?? 0);
  }

  /** Waits for the result of a single request, as long as the node does. */
  async once<T>(work: Promise<T>): Promise<Outcome<T>> {
    const attempt = await within(Number.POSITIVE_INFINITY, work);
    return attempt.kind === "ok" ? attempt : { kind: this.#unanswered(attempt) };
  }

  /** Proposes a command that may be in the log twice, on one node after the other, until it is answered or the time is
   * over. */
  async insist(command: Uint8Array): Promise<Insisted<KvResult>> {
    const end = performance.now() + MAX_INSISTENCE;
    const isPatient = () => performance.now() < end && !this.#cluster.isBroken;
    let isUncertain = false;
    for (let last = 0; isPatient(); await pause(this.#random.below(LONGEST_BACKOFF))) {
      const id = this.#whom(isUncertain ? ELSEWHERE.again : ELSEWHERE.first) ?? 0;
      const node = this.#cluster.get(id)?.node;
      if (node === undefined) continue;
      if (isUncertain) this.#counts.retried++;
      if (isUncertain && id !== last) this.#counts.moved++;
      last = id;
      const attempt = await within(this.#random.oneIn(IMPATIENCE) ? 0 : TIMEOUT, node.propose(command));
      if (attempt.kind === "ok") return { ...attempt, isUncertain };
      if (this.#unanswered(attempt) === "unknown") isUncertain = true;
    }
    return { kind: isUncertain ? "unknown" : "failed", isUncertain };
  }

  /** The outcome of an unanswered attempt, and the leader that was named. */
  #unanswered(attempt: { readonly kind: "late" } | { readonly kind: "error"; readonly error: unknown }) {
    if (attempt.kind === "late") return "unknown";
    const { error } = attempt;
    if (!(error instanceof RaftError)) throw error;
    if (error instanceof NotLeaderError) this.#hint = error.leader;
    return error.definite ? "failed" : "unknown";
  }

  /** Chooses a node: the leader that was just named, or else any leader, or one time in `elsewhere` any node. */
  #whom(elsewhere: number): NodeId | undefined {
    const hint = this.#hint;
    this.#hint = 0;
    if (this.#cluster.get(hint) !== undefined) return hint;
    const up = this.#cluster.up();
    const anybody = up[this.#random.below(up.length)];
    return this.#random.oneIn(elsewhere) ? anybody : (this.#cluster.leader() ?? anybody);
  }
}
