/**
 * Gives a node the identity of its cluster (transport/cluster-identity.ts).
 *
 * The log lets leaders agree: a leader without an identity takes the logged one, or draws and proposes one. Every other node asks its
 * leader over Raft's connection. So a witness learns it without any state, and a node that replays an old log does not take the
 * identity that the cluster had before a recovery. Each node keeps the identity on its disk, and never changes it.
 *
 * A restored or recovered node starts with a new identity on its disk. As leader, it replaces the logged one. A provisional identity
 * counts as none, except that the drawn one must match it.
 */

import {
  decodeIdentity,
  drawIdentity,
  encodeIdentity,
  identitiesMatch,
  isFinal,
} from "../../transport/cluster-identity.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";
import type { RaftNode } from "../raft-node.js";
import type { Runtime } from "../runtime.js";

/** The minimum and maximum pause between two attempts, in ms. The pause doubles each time. */
const MIN_BACKOFF_MS = 5;
const MAX_BACKOFF_MS = 1000;
/** The time limit for the leader's response, in ms. */
const RESPONSE_MS = 1000;
const NO_BYTES = new Uint8Array(0);

/** The identity on a node's disk. */
export interface IdentityStore {
  /** The cluster's identity; 0n until one is durable. */
  readonly identity: bigint;
  keepIdentity(identity: bigint): Promise<void>;
}

/** The identity in the state machine. */
export interface IdentityLog {
  /** Whether all members can apply {@link propose}. */
  isSupported(): boolean;
  /** The identity that this node has applied, or 0n. */
  applied(): bigint;
  /** Proposes to set the identity if it is still `replaces`. Resolves when this node has applied the entry. */
  propose(identity: bigint, replaces: bigint): Promise<unknown>;
}

export interface IdentityMonitorOptions {
  readonly node: Pick<RaftNode<unknown>, "isLeader" | "read" | "requests" | "status">;
  readonly store: IdentityStore;
  readonly log: IdentityLog;
  readonly runtime: Pick<Runtime, "after"> & { randomBytes(length: number): Uint8Array };
}

export class IdentityMonitor {
  readonly #options: IdentityMonitorOptions;
  #backoff = MIN_BACKOFF_MS;
  #cancel: () => void = () => undefined;
  #isRunning = false;
  #isStopped = false;

  constructor(options: IdentityMonitorOptions) {
    this.#options = options;
    options.node.requests.handle(RequestKind.IDENTITY, () => encodeIdentity(options.store.identity));
  }

  /** Call this when the leader changes, and on any other sign that there is an identity to learn. */
  check(): void {
    this.#backoff = MIN_BACKOFF_MS;
    void this.#run();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  async #run(): Promise<void> {
    if (this.#isRunning || this.#isStopped) return;
    this.#cancel();
    this.#isRunning = true;
    const { node, runtime } = this.#options;
    // A lost leadership, a silent leader and a full disk all have the same remedy: another attempt.
    await (node.isLeader ? this.#lead() : this.#follow()).catch(() => undefined);
    this.#isRunning = false;
    if (this.#isStopped || this.#isSettled()) return;
    this.#cancel = runtime.after(this.#backoff, () => void this.#run());
    this.#backoff = Math.min(2 * this.#backoff, MAX_BACKOFF_MS);
  }

  /** Whether nothing is left to do until the leader changes. */
  #isSettled(): boolean {
    const { log, node, store } = this.#options;
    if (node.status.leader === 0) return true;
    return isFinal(store.identity) && (!node.isLeader || log.applied() === store.identity);
  }

  async #lead(): Promise<void> {
    const { log, node, runtime, store } = this.#options;
    if (this.#isSettled() || !log.isSupported()) return;
    // The entry of an earlier leader may be committed and not applied yet.
    await node.read("index");
    const logged = log.applied();
    if (isFinal(store.identity)) {
      if (logged !== store.identity) await log.propose(store.identity, logged);
      return;
    }
    if (!isFinal(logged)) await log.propose(drawIdentity(runtime.randomBytes, logged), logged);
    await this.#keep(log.applied());
  }

  async #follow(): Promise<void> {
    if (this.#isSettled()) return;
    const { requests, status } = this.#options.node;
    const response = await requests.request(status.leader, RequestKind.IDENTITY, NO_BYTES, { timeout: RESPONSE_MS });
    await this.#keep(decodeIdentity(response));
  }

  async #keep(identity: bigint): Promise<void> {
    const { store } = this.#options;
    if (isFinal(identity) && identitiesMatch(store.identity, identity) && !this.#isStopped)
      await store.keepIdentity(identity);
  }
}
