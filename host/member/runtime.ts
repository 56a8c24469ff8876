/** The clocks, timers and randomness of a member. It uses no others, so that a simulator can run it. */

import { checkTimers } from "../base/fake-timers.js";
import { EVENT_LOOP, type Runtime } from "../node/runtime.js";

export interface RuntimePlatform {
  /** The JavaScript runtime and its release, such as "Node 22.9.0". */
  readonly runtime: string;
  /** The processor's architecture, such as "arm64". */
  readonly processor: string;
}

export interface MemberRuntime extends Runtime {
  /** The runtime and the processor of this process; undefined in browsers and simulators. */
  readonly platform?: RuntimePlatform | undefined;
  /** The monotonic clock, in ms. It starts with the process, so its values mean nothing to another process. */
  now(): number;
  /** The time of day, in ms since 1970. It can jump in both directions: never measure a duration with it. */
  timeOfDay(): number;
  /** The newest cluster version that a replica offers. Simulators set it, to play an earlier release. */
  readonly maxClusterVersion?: number | undefined;
  /** Detects a test's fake timers that stand still. See base/fake-timers.ts. */
  checkTimers?(): Promise<unknown> | undefined;
}

const pool = new Uint32Array(4096);
let unused = 0;

/** Like `Math.random` with 32 bits, but unpredictable. A cluster's random key and its entries' seeds come from it. */
export function secureRandom(): number {
  if (unused === 0) unused = crypto.getRandomValues(pool).length;
  return (pool[--unused] as number) / 2 ** 32;
}

export const PROCESS_RUNTIME: MemberRuntime = {
  ...EVENT_LOOP,
  now: () => performance.now(),
  timeOfDay: () => Date.now(),
  checkTimers,
  platform: currentPlatform(),
};

/** The runtime and the processor of this process. Bun and Deno come first, as they also name a release of Node. */
function currentPlatform(): RuntimePlatform | undefined {
  const { arch, versions } = globalThis.process ?? {};
  const name = ["Bun", "Deno", "Node"].find((each) => versions?.[each.toLowerCase()]);
  return name === undefined ? undefined : { runtime: `${name} ${versions[name.toLowerCase()]}`, processor: arch };
}
