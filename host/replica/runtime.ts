/** The clocks, timers and randomness of a replica. It uses no others, so that a simulator can run it. */

import { EVENT_LOOP, type Runtime } from "../node/runtime.js";

export interface ReplicaRuntime extends Runtime {
  /** The monotonic clock, in ms. */
  now(): number;
  /** The time of day, in ms since 1970. It can jump in both directions. */
  timeOfDay(): number;
}

export const PROCESS_RUNTIME: ReplicaRuntime = {
  ...EVENT_LOOP,
  now: () => performance.now(),
  timeOfDay: () => Date.now(),
};

/** Resolves after `ms` ms, or as soon as the signal is aborted. Never rejects. */
export function pause(runtime: Pick<Runtime, "after">, ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const wake = () => {
      cancel();
      signal.removeEventListener("abort", wake);
      resolve();
    };
    const cancel = runtime.after(ms, wake);
    signal.addEventListener("abort", wake);
  });
}
