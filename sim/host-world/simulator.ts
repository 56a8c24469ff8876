/** The simulator of hosts, as campaigns use it. */

import { UsageError } from "../../host/base/usage-error.js";
import type { CoreModule } from "../../host/core/module.js";
import type { Simulator } from "../campaign/simulator.js";
import { drawHostTrace } from "./diagram.js";
import { recordHostRun } from "./replay.js";
import { runHostWorld } from "./run.js";
import type { HostSettings } from "./settings.js";
import { shrinkHostTrace } from "./shrink.js";
import { drawHostSwarm } from "./swarm.js";
import { addHostRun, addHostTally, emptyHostTally, type HostTally } from "./tally.js";
import { formatHostTrace, type HostTrace } from "./trace.js";
import { ENDLESS_TICK, Watchdog } from "./watchdog.js";

/** The events that a campaign spends on shrinking a failure. It can be shrunk further later. */
const SHRINKING = 500_000;

/** The simulator of hosts for a campaign. `settingsOf` returns the settings for a seed. */
export function hostSimulator(
  core: CoreModule,
  settingsOf: (seed: number) => Partial<HostSettings> = drawHostSwarm,
): Simulator<HostTally, HostTrace> {
  const watchdog = new Watchdog(core);
  /** Seeds that would not end if they were run again on this thread. */
  const endless = new Set<number>();
  return {
    emptyTally: emptyHostTally,
    addTally: addHostTally,
    run: async (seed, tally) => {
      const settings = settingsOf(seed);
      const result = await (settings.servers === undefined ? runHostWorld(settings, core) : watchdog.run(settings));
      if (result.rule === ENDLESS_TICK) endless.add(seed);
      addHostRun(tally, result);
      const { detail, events, rule } = result;
      return rule === null ? null : { rule, detail: [detail ?? "", ...events].join("\n  ") };
    },
    record: async (seed) => {
      if (endless.has(seed)) throw new UsageError("a run that does not end has no trace");
      return (await recordHostRun(settingsOf(seed), core)).trace;
    },
    shrink: async (trace) => {
      const { application, sabotage = {} } = settingsOf(trace.settings.seed);
      return (await shrinkHostTrace(trace, core, { application, sabotage, maxEvents: SHRINKING })).trace;
    },
    draw: (trace) => {
      const { application, sabotage = {} } = settingsOf(trace.settings.seed);
      return drawHostTrace(trace, core, { application, sabotage });
    },
    lengthOf: ({ injections }) => injections.length,
    format: formatHostTrace,
  };
}
