/**
 * Runs worlds on a worker thread, and ends one in which an event does not end. Code that loops for ever can be stopped
 * only from another thread.
 */

import { Worker } from "node:worker_threads";
import type { CoreModule } from "../../host/core/module.js";
import type { EventLabel } from "./kernel/event-queue.js";
import { formatHostFaults } from "./kernel/faults.js";
import { describeEvent } from "./kernel/world.js";
import type { HostRunResult } from "./run.js";
import { type HostCode, type HostSettings, hostSettings } from "./settings.js";

/** The rule that an event breaks if it does not end. */
export const ENDLESS_TICK = "endless tick";
/** The shared words that describe the event in progress. STEP is 0 between two events. */
export const Progress = { STEP: 0, TIME: 1, LABEL: 2, NODE: 3, COUNT: 4 } as const;

const CHECK_MS = 100;
/** The checks in a row after which one event counts as endless. They are not timed: a process may be suspended. */
const MAX_CHECKS = 100;

export interface WatchdogWorkerData {
  readonly core: CoreModule;
  readonly progress: Float64Array;
}

export class Watchdog {
  readonly #progress = new Float64Array(new SharedArrayBuffer(Progress.COUNT * Float64Array.BYTES_PER_ELEMENT));
  #worker: Worker | undefined;

  constructor(private readonly core: CoreModule) {}

  /** Like `runHostWorld`, for one world at a time. */
  async run(given: Partial<Omit<HostSettings, keyof HostCode>>): Promise<HostRunResult> {
    const workerData: WatchdogWorkerData = { core: this.core, progress: this.#progress };
    const worker = this.#worker ?? new Worker(new URL("./watchdog-worker.js", import.meta.url), { workerData });
    this.#worker = undefined;
    this.#progress.fill(0);
    const begun = performance.now();
    worker.ref();
    worker.postMessage(given);
    const result = await this.#resultOf(worker).catch(async (error: unknown) => {
      await worker.terminate();
      throw error;
    });
    if (result === undefined) {
      await worker.terminate();
      return this.#endlessTick(hostSettings(given), performance.now() - begun);
    }
    // An idle worker does not keep the process alive.
    worker.unref();
    this.#worker = worker;
    return result;
  }

  /** Awaits the result of the worker's run; undefined if an event does not end. */
  async #resultOf(worker: Worker): Promise<HostRunResult | undefined> {
    let timer: NodeJS.Timeout | undefined;
    try {
      return await new Promise((resolve, reject) => {
        let last = 0;
        let checks = 0;
        timer = setInterval(() => {
          const step = this.#progress[Progress.STEP] ?? 0;
          checks = step !== 0 && step === last ? checks + 1 : 0;
          last = step;
          if (checks === MAX_CHECKS) resolve(undefined);
        }, CHECK_MS);
        worker.once("message", resolve).once("error", reject);
      });
    } finally {
      clearInterval(timer);
      worker.removeAllListeners("message").removeAllListeners("error");
    }
  }

  #endlessTick({ faults, nodes, seed }: HostSettings, wallMs: number): HostRunResult {
    const [steps = 0, time = 0, label = 0, node = 0] = this.#progress;
    const event = describeEvent({ time, label: label as EventLabel, node });
    return {
      seed,
      nodes,
      steps,
      faultList: formatHostFaults(faults),
      digest: "unknown",
      virtualMs: Math.floor(time / 1000),
      wallMs: Math.round(wallMs),
      faults: {},
      probes: {},
      elections: 0,
      commits: 0,
      operations: 0,
      answered: 0,
      recovery: null,
      rule: ENDLESS_TICK,
      detail: `event ${steps} (${event}) has not ended after ${(MAX_CHECKS * CHECK_MS) / 1000} s of real time`,
      events: [],
      core: this.core.sha256,
    };
  }
}
