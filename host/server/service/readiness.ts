/**
 * The readiness of this node for its clients: it keeps the state, has caught up, is not stuck on an entry, and the cluster has the version
 * that a request needs. Where that is likely to come true in a moment, the request waits for it.
 */

import { sleep } from "../../base/runtime.js";
import { StoreError } from "../../kv/errors.js";
import { CorruptError } from "../../node/errors.js";
import type { ServerRuntime } from "../../port/runtime.js";
import type { BackendProgress, StoreBackend } from "./backend.js";
import { ReadinessBarrier } from "./readiness-barrier.js";

/** How long a request waits for this node to catch up, or for a new cluster to agree on its version, in ms. */
const AGREEMENT_MS = 3000;
/** The interval between checks of the cluster version, in ms. */
const AGREEMENT_LOOK_MS = 10;
/** ms without a leader after which this node is probably cut off from the others: an election is over sooner. */
const CUT_OFF_MS = 3000;
/** The apply loop is stalled when committed entries wait, and none is completed for so many checks. */
const STALL_CHECKS = 5;
const STALL_CHECK_MS = 1000;

/**
 * Whether new changes reach a node's state. A follower whose disk hangs still hears its leader, but applies nothing.
 */
export function hearsOfChanges({ diskHangs, leader }: Pick<BackendProgress, "diskHangs" | "leader">): boolean {
  return leader !== 0 && diskHangs !== true;
}

export class Readiness {
  readonly #backend: StoreBackend;
  readonly #barrier: ReadinessBarrier;
  readonly #runtime: ServerRuntime;
  readonly #stopChecks: () => void;
  /** The applied index at the last check, if committed entries were waiting then; and at how many checks in a row. */
  #waitingAfter: number | undefined;
  #stalledChecks = 0;
  /** Since when there has been no leader, by the runtime's clock. */
  #leaderlessSince = Number.POSITIVE_INFINITY;

  constructor(backend: StoreBackend, runtime: ServerRuntime) {
    this.#backend = backend;
    this.#runtime = runtime;
    this.#barrier = new ReadinessBarrier(backend, runtime);
    this.#stopChecks = runtime.every(STALL_CHECK_MS, () => this.#checkStalled());
  }

  get isReady(): boolean {
    return this.#barrier.isOpen && this.#backend.isCorrupt !== true;
  }

  /** Whether a client that has just connected is let in: see {@link ReadinessBarrier.admits}. */
  admits(): true | Promise<boolean> {
    return this.#barrier.admits();
  }

  /** Whether this node has been without a leader for so long that it is probably cut off. */
  get isCutOff(): boolean {
    return this.isReady && this.#runtime.now() - this.#leaderlessSince >= CUT_OFF_MS;
  }

  /** Call this when the node follows another leader, or leads, or knows of none any more. */
  leaderChanged(): void {
    const isLed = this.#backend.progress().leader !== 0;
    this.#leaderlessSince = isLed ? Number.POSITIVE_INFINITY : Math.min(this.#leaderlessSince, this.#runtime.now());
    this.#barrier.leaderChanged();
  }

  /** Call this when the node was removed from the cluster. */
  removed(): void {
    this.#barrier.shut();
  }

  /** Call this when the node has dropped its state for a snapshot. It has to catch up again, as after its start. */
  lostState(): void {
    this.#barrier.shut();
    this.#barrier.leaderChanged();
  }

  /** Ends the checks and all waits, because the node stops. */
  stop(): void {
    this.#stopChecks();
    this.#barrier.stop();
  }

  /**
   * Resolves when this node can serve clients.
   * @throws {StoreError} if only another node can, or if that is not so by the deadline
   */
  async ready(needsState: boolean, deadline: number): Promise<void> {
    this.#expectHere(needsState);
    if (this.#backend.isCorrupt === true) {
      if (needsState) throw new StoreError("ErrUnhealthy", new CorruptError().message);
      return;
    }
    // A witness has nothing to catch up with.
    const isWitness = this.#backend.checkMember(true) !== undefined;
    if (isWitness || this.isReady || (await this.#barrier.opens(this.#timeoutMs(deadline)))) return;
    throw new StoreError("ErrUnhealthy", `node ${this.#backend.member} has not caught up with a leader: ask another`);
  }

  /** Checks that requests of a cluster version can be carried out. If they may be in a moment, the promise waits for that. */
  checkVersion(version: number, deadline: number): Promise<void> | undefined {
    const reason = this.#backend.checkVersion(version);
    if (reason === undefined) return undefined;
    this.#expectHere(true);
    // Before this node has caught up, it does not know what the members have agreed.
    if (!this.isReady || this.#backend.isVersionPending(version))
      return this.#agreement(version, this.#timeoutMs(deadline));
    throw new StoreError("ErrNotCapable", reason);
  }

  async #agreement(version: number, until: number): Promise<void> {
    await this.#barrier.opens(until);
    while (this.#backend.isVersionPending(version) && this.#runtime.now() < until)
      await sleep(this.#runtime, AGREEMENT_LOOK_MS);
    const reason = this.#backend.checkVersion(version);
    if (reason === undefined) return;
    // Without a leader nobody could ask the members. Clients try that again.
    const isLed = this.#backend.progress().leader !== 0 || !this.#backend.isVersionPending(version);
    throw isLed ? new StoreError("ErrNotCapable", reason) : new StoreError("ErrNoLeader", "there is no leader yet");
  }

  /** Until when a request waits. */
  #timeoutMs(deadline: number): number {
    return Math.min(deadline, this.#runtime.now() + AGREEMENT_MS);
  }

  /** Checks whether applying is stuck on one entry. If so, the node is not ready until it has caught up again. */
  #checkStalled(): void {
    const { applied, committed } = this.#backend.progress();
    this.#stalledChecks = applied === this.#waitingAfter ? this.#stalledChecks + 1 : 0;
    this.#waitingAfter = applied < committed ? applied : undefined;
    if (this.#stalledChecks >= STALL_CHECKS) this.lostState();
  }

  /** @throws {StoreError} if only another node can serve the request */
  #expectHere(needsState: boolean): void {
    const reason = this.#backend.checkMember(needsState);
    if (reason !== undefined) throw new StoreError("ErrNotSupportedForLearner", reason);
  }
}
