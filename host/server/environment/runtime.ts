/**
 * The clocks, timers and randomness of a server's process. Server code uses these in place of `performance`, `Date`,
 * `setTimeout`, `setImmediate`, `Math.random` and `crypto.randomBytes`, so that the simulator can run it.
 */

import { randomBytes } from "node:crypto";
import { TIME_SLICER, type TimeSlicer } from "../../base/time-slicer.js";
import { EVENT_LOOP, type Runtime } from "../../node/runtime.js";

export interface ServerRuntime extends Runtime {
  /** The monotonic clock, in ms. It starts with the process, so its values mean nothing to another process. */
  now(): number;
  /** The time of day, in ms since 1970. It can jump in both directions: never measure a duration with it. */
  timeOfDay(): number;
  /**
   * Runs a task every `ms` ms, without keeping the process alive.
   * @returns a function that cancels it
   */
  every(ms: number, task: () => void): () => void;
  /** Unpredictable bytes, for identities and secrets. */
  randomBytes(length: number): Uint8Array;
  readonly turns: TimeSlicer;
}

/** The runtime of this process. */
export const SYSTEM_RUNTIME: ServerRuntime = {
  ...EVENT_LOOP,
  now: () => performance.now(),
  timeOfDay: () => Date.now(),
  every: (ms, task) => {
    const timer = setInterval(task, ms).unref();
    return () => clearInterval(timer);
  },
  randomBytes: (length) => randomBytes(length),
  turns: TIME_SLICER,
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
