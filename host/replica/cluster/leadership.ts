/** This replica's terms as the leader, and the work that runs during them. */

import { encodeData } from "../../machine/codec.js";
import type { ClusterContext } from "../../member/context.js";
import type { Roster } from "../../member/roster.js";
import { sleep } from "../../member/runtime.js";
import type { Forwarding } from "../calls/forwarding.js";
import { NEWEST_CLUSTER_VERSION } from "../state/cluster-version.js";
import { EntryKind, encodeEntry } from "../state/entry.js";
import type { QueuedMachine } from "../state/queued-machine.js";
import { type Release, supports, type Versions } from "../state/versions.js";

/**
 * @param signal aborted when this replica learns that it no longer leads, or stops
 * @param token a fencing token: higher for each later leader. A former leader may not know yet that it is one, so a resource outside the cluster
 * must refuse a token below the highest that it has seen
 */
export type LeaderWork = (signal: AbortSignal, token: number) => unknown;

export interface LeadershipOptions {
  readonly queue: QueuedMachine;
  readonly forwarding: Forwarding;
  readonly roster: Roster<Release>;
  readonly versions: Versions;
  /** The release of this program. */
  readonly release: Release;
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

  /** Catches up, and then activates this program's release as soon as all members have it. */
  async #lead(tenure: Tenure): Promise<void> {
    const { heartbeat, node, runtime } = this.#context;
    const { queue, release, roster, versions } = this.#options;
    const { signal } = tenure.controller;
    for (let ms = 1; !signal.aborted; ms = Math.min(2 * ms, 2 * heartbeat)) {
      try {
        await node.read("index");
        await queue.drained();
        if (roster.peers().length === 0) await this.#raiseClusterVersion();
        // The founding needs only a majority, and a member that is alone has nobody to wait for.
        if (versions.version === 0 || roster.peers().length === 0) await this.#activate(signal);
        tenure.isReady = true;
        this.#wake();
        if (supports(versions.active, release) && versions.clusterVersion === NEWEST_CLUSTER_VERSION) return;
        const peers = roster.peers();
        const releases = await Promise.all(peers.map((peer) => roster.releaseOf(peer)));
        const hasAll = roster.peers().every((peer) => peers.includes(peer));
        if (hasAll && releases.every((other) => other?.clusterVersion !== undefined)) await this.#raiseClusterVersion();
        if (hasAll && releases.every((other) => other !== undefined && supports(other, release)))
          await this.#activate(signal);
      } catch {
        // The leader is not ready yet, or is no leader any more.
      }
      await sleep(runtime, ms, signal);
    }
  }

  async #raiseClusterVersion(): Promise<void> {
    const { forwarding, queue, versions } = this.#options;
    if (versions.clusterVersion === NEWEST_CLUSTER_VERSION) return;
    await forwarding.propose(encodeEntry(EntryKind.CLUSTER_VERSION, encodeData(NEWEST_CLUSTER_VERSION)));
    await queue.drained();
  }

  async #activate(signal: AbortSignal): Promise<void> {
    const { forwarding, queue, release, versions } = this.#options;
    if (signal.aborted || supports(versions.active, release)) return;
    await forwarding.propose(encodeEntry(EntryKind.ACTIVATE, encodeData(versions.activationOf(release))));
    await queue.drained();
  }
}
