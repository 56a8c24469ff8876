/** The clocks, timers and randomness of a member. It uses no others, so that a simulator can run it. */

import { EVENT_LOOP, type Runtime } from "../node/runtime.js";

export interface MemberRuntime extends Runtime {
  /** The monotonic clock, in ms. It starts with the process, so its values mean nothing to another process. */
  now(): number;
  /** The time of day, in ms since 1970. It can jump in both directions: never measure a duration with it. */
  timeOfDay(): number;
}

export const PROCESS_RUNTIME: MemberRuntime = {
  ...EVENT_LOOP,
  now: () => performance.now(),
  timeOfDay: () => Date.now(),
};

/** Resolves after `ms` ms, or as soon as the signal is aborted. Never rejects. */
export function sleep(runtime: Pick<Runtime, "after">, ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const wake = () => {
      cancel();
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const cancel = runtime.after(ms, wake);
    signal?.addEventListener("abort", wake);
  });
}

/**
 * Runs a task every `ms` ms.
 * @returns a function that cancels it
 */
export function repeat(runtime: Pick<Runtime, "after">, ms: number, task: () => void): () => void {
  const run = () => {
    cancel = runtime.after(ms, run);
    task();
  };
  let cancel = runtime.after(ms, run);
  return () => cancel();
}
