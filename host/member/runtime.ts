/** The clocks, timers and randomness of a member. It uses no others, so that a simulator can run it. */

import { checkTimers } from "../base/fake-timers.js";
import { EVENT_LOOP, type Runtime } from "../node/runtime.js";

export interface RuntimePlatform {
  /** Such as "Node 22.9.0". */
  readonly runtime: string;
  /** Such as "arm64". */
  readonly processor: string;
}

export interface MemberRuntime extends Runtime {
  /** Undefined in browsers and simulators. */
  readonly platform?: RuntimePlatform | undefined;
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
  platform: currentPlatform(),
};

/** Bun and Deno also name a release of Node. */
function currentPlatform(): RuntimePlatform | undefined {
  const { arch, versions } = globalThis.process ?? {};
  const name = ["Bun", "Deno", "Node"].find((each) => versions?.[each.toLowerCase()]);
  return name === undefined ? undefined : { runtime: `${name} ${versions[name.toLowerCase()]}`, processor: arch };
}
