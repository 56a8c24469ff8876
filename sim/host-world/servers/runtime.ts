/** The runtime of a simulated server process: its incarnation's clocks and timers, and seeded random bytes. */

import { TimeSlicer } from "../../../host/base/time-slicer.js";
import type { ServerRuntime } from "../../../host/port/runtime.js";
import type { Incarnation } from "../kernel/incarnation.js";
import type { Rng } from "../kernel/rng.js";

export function simulatedRuntime(incarnation: Incarnation, random: Rng): ServerRuntime {
  return {
    now: () => incarnation.now(),
    timeOfDay: () => incarnation.timeOfDay(),
    nextTurn: (task) => incarnation.nextTurn(task),
    after: (ms, task) => incarnation.after(ms, task),
    every: (ms, task) => {
      const tick = () => {
        cancel = incarnation.after(ms, tick);
        task();
      };
      let cancel = incarnation.after(ms, tick);
      return () => cancel();
    },
    random: () => random.next() / 2 ** 32,
    randomBytes: (length) => Uint8Array.from({ length }, () => random.below(256)),
    // Without a clock, each tick does one step of long work: other events come between any two steps.
    turns: new TimeSlicer((task) => incarnation.nextTurn(task)),
  };
}
