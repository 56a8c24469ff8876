/** This replica's terms as the leader, and the work that runs during them. */

import { reasonOf } from "../../base/fs-errors.js";
import { sleep } from "../../base/runtime.js";
import { RaftError } from "../../node/errors.js";
import type { ProgramContext } from "../context.js";

/**
 * The work that `replica.whileLeader` starts each time that its replica becomes the leader.
 * @param signal aborted when this replica learns that it no longer leads, or stops
 * @param token a fencing token: higher for each later leader. A former leader may not know yet that it is one, so a resource outside the cluster
 * must refuse a token below the highest that it has seen
 */
export type LeaderWork = (signal: AbortSignal, token: number) => unknown;

/** The work of every leader, before it counts as ready and afterwards. */
export interface LeaderDuties {
  prepare(signal: AbortSignal): Promise<void>;
  pursue(signal: AbortSignal): Promise<void>;
}

interface LeadershipOptions {
  /** Called when the leader's duties have failed unexpectedly. The leader then tries again. */
  onStuck(message: string): void;
}

/** A term, or the part of it in which this member's standing lets it lead. */
interface LeaderTerm {
  readonly term: number;
  readonly controller: AbortController;
  /** Whether the state has all commands of earlier terms. */
  isReady: boolean;
}

export class Leadership {
  readonly #context: ProgramContext;
  readonly #upgrades: LeaderDuties;
  #leaderTerm: LeaderTerm | undefined;
  /** Called when a term is ready, and when the replica stops. */
  readonly #waiting = new Set<() => void>();

  constructor(
    context: ProgramContext,
    upgrades: LeaderDuties,
    private readonly options: LeadershipOptions,
  ) {
    this.#context = context;
    this.#upgrades = upgrades;
  }

  open(): void {
    this.#context.signal.addEventListener("abort", () => {
      this.changed();
      this.#wake();
    });
  }

  /** Begins or ends a term as the leader. Call this when the leader changes, or this member's standing may have. */
  changed(): void {
    const { node, signal, standing } = this.#context;
    const term = node.isLeader && !signal.aborted && standing().leads ? node.term : undefined;
    const before = this.#leaderTerm;
    if (term === before?.term) return;
    this.#leaderTerm = term === undefined ? undefined : { term, controller: new AbortController(), isReady: false };
    before?.controller.abort();
    if (this.#leaderTerm !== undefined) void this.#lead(this.#leaderTerm);
  }

  /** Runs the work each time that this member begins to lead, never twice at a time, until the replica stops or the signal is aborted. Rejects if the work fails. */
  async whileLeader(work: LeaderWork, signal: AbortSignal | undefined): Promise<void> {
    for (
      let leaderTerm = await this.next(undefined, signal);
      leaderTerm !== undefined;
      leaderTerm = await this.next(leaderTerm, signal)
    ) {
      const sources = signal === undefined ? [leaderTerm.controller.signal] : [leaderTerm.controller.signal, signal];
      if (sources.some(({ aborted }) => aborted)) continue;
      const own = new AbortController();
      const abort = () => {
        for (const source of sources) source.removeEventListener("abort", abort);
        own.abort();
      };
      for (const source of sources) source.addEventListener("abort", abort);
      try {
        await work(own.signal, leaderTerm.term);
      } catch (error) {
        // Work that is aborted usually ends with an error.
        if (own.signal.aborted) continue;
        abort();
        throw error;
      }
    }
  }

  /** The next ready term besides the last one; undefined if the replica stops or the signal is aborted first. */
  async next(last?: LeaderTerm, signal?: AbortSignal): Promise<LeaderTerm | undefined> {
    while (!this.#context.signal.aborted && signal?.aborted !== true) {
      if (this.#leaderTerm?.isReady === true && this.#leaderTerm !== last) return this.#leaderTerm;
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
  async #lead(leaderTerm: LeaderTerm): Promise<void> {
    const { heartbeat, id, node, notices, phases, runtime } = this.#context;
    const { signal } = leaderTerm.controller;
    for (let ms = 1; !signal.aborted; ms = Math.min(2 * ms, 2 * heartbeat)) {
      try {
        await phases.sync();
        await this.#upgrades.prepare(signal);
        leaderTerm.isReady = true;
        this.#wake();
        await this.#upgrades.pursue(signal);
      } catch (error) {
        // The leader is not ready yet, or is no leader any more.
        const isExpected = error instanceof RaftError || signal.aborted || !node.status.running;
        if (!isExpected) {
          const message =
            `member ${id} leads, but cannot create the cluster or activate a version, ` +
            `and tries again: ${reasonOf(error)}`;
          notices.onChange("leader", { kind: "leader-stuck", message });
          this.options.onStuck(message);
        }
      }
      await sleep(runtime, ms, signal);
    }
  }
}
