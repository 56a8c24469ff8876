/**
 * The clocks, timers and randomness of a server's process. Server code uses these in place of `performance`, `Date`,
 * `setTimeout`, `setImmediate`, `Math.random` and `crypto.randomBytes`, so that the simulator can run it.
 */

import { randomBytes } from "node:crypto";
import { MAX_MS } from "../base/checks.js";
import { TIME_SLICER, type TimeSlicer } from "../base/time-slicer.js";
import { type MemberRuntime, PROCESS_RUNTIME } from "../member/runtime.js";

export interface ServerRuntime extends MemberRuntime {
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
  ...PROCESS_RUNTIME,
  every: (ms, task) => {
    const timer = setInterval(task, Math.min(ms, MAX_MS)).unref();
    return () => clearInterval(timer);
  },
  randomBytes: (length) => randomBytes(length),
  turns: TIME_SLICER,
};
