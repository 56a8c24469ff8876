/**
 * The readiness barrier delays clients after a start, until this node knows a leader, has applied the entries committed by then, and
 * knows the cluster version. Clients would take an earlier error as final, and lose their watches.
 */

import { sleep } from "../../base/runtime.js";
import type { ServerRuntime } from "../../port/runtime.js";
import type { StoreBackend } from "./backend.js";

/** The time limit for one attempt to catch up, in ms. */
const LONG_TIMEOUT_MS = 30_000;
/** ms between two attempts. */
const LOOK_MS = 10;
/** How long a new connection waits for this node to catch up before it may be turned away, in ms. */
const DECISION_MS = 1000;

export class ReadinessBarrier {
  readonly #backend: StoreBackend;
  readonly #runtime: ServerRuntime;
  #isOpen = false;
  #isStopped = false;
  #isOpening = false;
  /** The callbacks that wake those who wait for the barrier to open. */
  readonly #waiters = new Set<() => void>();

  constructor(backend: StoreBackend, runtime: ServerRuntime) {
    this.#backend = backend;
    this.#runtime = runtime;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Call this when the node follows another leader, or leads. */
  leaderChanged(): void {
    if (this.#isOpen || this.#isOpening) return;
    this.#isOpening = true;
    void this.#catchUp().finally(() => {
      this.#isOpening = false;
    });
  }

  /** Waits for the barrier to open, and returns whether it did by the time `until` of the runtime's clock. */
  async opens(until: number): Promise<boolean> {
    this.leaderChanged();
    if (this.#isOpen || this.#isStopped) return this.#isOpen;
    return new Promise((resolve) => {
      const wake = () => {
        cancel();
        this.#waiters.delete(wake);
        resolve(this.#isOpen);
      };
      const cancel = this.#runtime.after(Math.max(0, until - this.#runtime.now()), wake);
      this.#waiters.add(wake);
    });
  }

  /**
   * Whether to let in a client that has just connected. While this node applies a long log and another one leads, clients lose less time if
   * they do not get through: they then use other nodes. Once they are in, they send calls here, and wait.
   */
  admits(): true | Promise<boolean> {
    const isWithoutState = this.#backend.checkMember(true) !== undefined;
    return this.#isOpen || isWithoutState || this.#decision();
  }

  async #decision(): Promise<boolean> {
    if (await this.opens(this.#runtime.now() + DECISION_MS)) return true;
    const { applied, committed, leader } = this.#backend.progress();
    return leader === 0 || leader === this.#backend.member || applied >= committed;
  }

  /** Closes the barrier until the node has caught up again: it was removed, lost its state, or is stalled. */
  shut(): void {
    this.#isOpen = false;
  }

  /** Ends all waits, because the node stops. */
  stop(): void {
    this.#isStopped = true;
    this.#wakeAll();
  }

  #wakeAll(): void {
    for (const wake of this.#waiters) wake();
  }

  async #catchUp(): Promise<void> {
    let hasCaughtUp = false;
    while (!this.#isStopped && this.#backend.progress().leader !== 0 && this.#backend.checkMember(true) === undefined) {
      // Each read is a round of heartbeats, so it is not repeated while the members agree on a version.
      hasCaughtUp ||= await this.#hasCaughtUp();
      if (hasCaughtUp && !this.#backend.isVersionPending(1)) {
        this.#isOpen = true;
        this.#wakeAll();
        return;
      }
      await sleep(this.#runtime, LOOK_MS);
    }
  }

  async #hasCaughtUp(): Promise<boolean> {
    try {
      await this.#backend.read("linearizable", { deadline: this.#runtime.now() + LONG_TIMEOUT_MS, signal: undefined });
      return true;
    } catch {
      // Whatever the reason is, it is tried again while there is a leader.
      return false;
    }
  }
}
