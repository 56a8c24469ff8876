/** This replica's terms as the leader, and the work that runs during them. */

import type { ClusterContext } from "../../member/context.js";
import { sleep } from "../../member/runtime.js";
import type { Upgrades } from "../program/upgrades.js";
import type { QueuedMachine } from "../state/queued-machine.js";

/**
 * @param signal aborted when this replica learns that it no longer leads, or stops
 * @param token a fencing token: higher for each later leader. A former leader may not know yet that it is one, so a resource outside the cluster
 * must refuse a token below the highest that it has seen
 */
export type LeaderWork = (signal: AbortSignal, token: number) => unknown;

export interface LeadershipOptions {
  readonly queue: QueuedMachine;
  readonly upgrades: Upgrades;
}

interface Tenure {
  readonly term: number;
  readonly controller: AbortController;
  /** The state has all commands of earlier terms. */
  isReady: boolean;
}

export class Leadership {
  readonly #context: ClusterContext;
  readonly #options: LeadershipOptions;
  #tenure: Tenure | undefined;
  /** Called when a tenure is ready, and when the replica stops. */
  readonly #waiting = new Set<() => void>();

  constructor(context: ClusterContext, options: LeadershipOptions) {
    this.#context = context;
    this.#options = options;
    context.signal.addEventListener("abort", () => {
      this.changed();
      this.#wake();
    });
  }

  /** Call this when the leader changes. */
  changed(): void {
    const { node, signal } = this.#context;
    const term = node.isLeader && !signal.aborted ? node.term : undefined;
    const before = this.#tenure;
    if (term === before?.term) return;
    this.#tenure = term === undefined ? undefined : { term, controller: new AbortController(), isReady: false };
    before?.controller.abort();
    if (this.#tenure !== undefined) void this.#lead(this.#tenure);
  }

  /** Runs the work once in each tenure, never twice at a time, until the replica stops or the signal is aborted. Rejects if the work fails. */
  async whileLeader(work: LeaderWork, signal: AbortSignal | undefined): Promise<void> {
    for (let tenure = await this.next(0, signal); tenure !== undefined; tenure = await this.next(tenure.term, signal)) {
      const sources = signal === undefined ? [tenure.controller.signal] : [tenure.controller.signal, signal];
      if (sources.some(({ aborted }) => aborted)) continue;
      const own = new AbortController();
      const abort = () => {
        for (const source of sources) source.removeEventListener("abort", abort);
        own.abort();
      };
      for (const source of sources) source.addEventListener("abort", abort);
      try {
        await work(own.signal, tenure.term);
      } catch (error) {
        // Work that is aborted usually ends with an error.
        if (own.signal.aborted) continue;
        abort();
        throw error;
      }
    }
  }

  /** The next ready tenure after a term; undefined if the replica stops or the signal is aborted first. */
  async next(after: number, signal?: AbortSignal): Promise<Tenure | undefined> {
    while (!this.#context.signal.aborted && signal?.aborted !== true) {
      if (this.#tenure?.isReady === true && this.#tenure.term > after) return this.#tenure;
      await new Promise<void>((resolve) => {
        const wake = () => {
          this.#waiting.delete(wake);
          signal?.removeEventListener("abort", wake);
          resolve();
        };
        this.#waiting.add(wake);
        signal?.addEventListener("abort", wake);
      });
    }
    return undefined;
  }

  #wake(): void {
    for (const wake of [...this.#waiting]) wake();
  }

  /** Catches up, and then keeps the log in step with the members' programs. */
  async #lead(tenure: Tenure): Promise<void> {
    const { heartbeat, node, runtime } = this.#context;
    const { queue, upgrades } = this.#options;
    const { signal } = tenure.controller;
    for (let ms = 1; !signal.aborted; ms = Math.min(2 * ms, 2 * heartbeat)) {
      try {
        await node.read("index");
        await queue.drained();
        await upgrades.prepare(signal);
        tenure.isReady = true;
        this.#wake();
        await upgrades.pursue(signal);
      } catch {
        // The leader is not ready yet, or is no leader any more.
      }
      await sleep(runtime, ms, signal);
    }
  }
}
