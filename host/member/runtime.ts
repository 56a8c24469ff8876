/** The clocks, timers and randomness of a member. It uses no others, so that a simulator can run it. */

import { checkTimers } from "../base/fake-timers.js";
import { EVENT_LOOP, type Runtime } from "../node/runtime.js";

export interface MemberRuntime extends Runtime {
  /** The monotonic clock, in ms. It starts with the process, so its values mean nothing to another process. */
  now(): number;
  /** The time of day, in ms since 1970. It can jump in both directions: never measure a duration with it. */
  timeOfDay(): number;
  /** See base/fake-timers.ts. */
  checkTimers?(): Promise<unknown> | undefined;
}

export const PROCESS_RUNTIME: MemberRuntime = {
  ...EVENT_LOOP,
  now: () => performance.now(),
  timeOfDay: () => Date.now(),
  checkTimers,
};
