/** The worker threads of a campaign. */

import { Worker } from "node:worker_threads";

/** The maximum number of worker threads. */
export const MAX_JOBS = 64;

export interface Pool<Report> {
  /** The script of a worker; it posts reports. */
  readonly script: URL;
  readonly jobs: number;
  /** A worker's workerData. */
  dataOf(worker: number): unknown;
  onReport(report: Report): void;
  /** Stops all workers at once. */
  readonly signal?: AbortSignal;
  /**
   * Called when a worker has ended with an error, or ran out of memory.
   * @returns whether a new one replaces it
   */
  onDeath(worker: number, error: unknown): boolean;
}

/**
 * Runs a script on several threads, and waits for all of them.
 * @throws what `onDeath` throws, after stopping the others
 */
export async function runWorkers<Report>(pool: Pool<Report>): Promise<void> {
  const running = new Set<Worker>();
  let isOver = false;
  const stop = () => {
    isOver = true;
    return Promise.all([...running].map((worker) => worker.terminate()));
  };
  pool.signal?.addEventListener("abort", () => void stop(), { once: true });
  const keepRunning = async (slot: number) => {
    for (;;) {
      const worker = new Worker(pool.script, { workerData: pool.dataOf(slot) });
      running.add(worker);
      const death = await deathOf(worker, pool);
      running.delete(worker);
      if (death === null || isOver || !pool.onDeath(slot, death.error)) return;
    }
  };
  try {
    await Promise.all(Array.from({ length: pool.jobs }, (_, slot) => keepRunning(slot)));
  } finally {
    await stop();
  }
}

/** Why a worker ended unexpectedly, once all its reports have arrived; null if it finished normally. */
function deathOf<Report>(worker: Worker, pool: Pool<Report>): Promise<{ readonly error: unknown } | null> {
  return new Promise((resolve) => {
    let death: { readonly error: unknown } | null = null;
    worker.on("message", (report: Report) => pool.onReport(report));
    worker.once("error", (error: unknown) => {
      death = { error };
    });
    worker.once("exit", (code) => {
      if (death === null && code !== 0) death = { error: new Error(`a worker ended with exit code ${code}`) };
      resolve(death);
    });
  });
}
