/** Records runs of the host world as traces, and replays traces. */

import { type CoreModule, shippedCore } from "../../host/core/module.js";
import { Script } from "./kernel/script.js";
import type { World } from "./kernel/world.js";
import { type HostRunResult, runScript } from "./run.js";
import { type HostCode, type HostSettings, hostSettings } from "./settings.js";
import type { HostTrace } from "./trace.js";

export interface Recorded {
  readonly result: HostRunResult;
  /** The faults that were injected: an exact trace. */
  readonly trace: HostTrace;
}

export interface HostReplayOptions extends HostCode {
  /** Receives the world after each of its events, with the faults so far. */
  readonly onStep?: (world: World, script: Script) => void;
}

/** Runs a seed like `runHostWorld`, and records every fault. */
export async function recordHostRun(given: Partial<HostSettings>, core: CoreModule = shippedCore()): Promise<Recorded> {
  return record(hostSettings(given), core, new Script());
}

/**
 * Replays a trace with exactly its faults and every check. A fault that can no longer happen, because the run is
 * different, is skipped, and missing from the resulting trace.
 */
export async function replayHostTrace(
  trace: HostTrace,
  core: CoreModule = shippedCore(),
  { application, onStep, sabotage = {} }: HostReplayOptions = {},
): Promise<Recorded> {
  return record({ ...trace.settings, application, sabotage }, core, new Script(trace), onStep);
}

async function record(
  settings: HostSettings,
  core: CoreModule,
  script: Script,
  onStep?: (world: World, script: Script) => void,
): Promise<Recorded> {
  const result = await runScript(settings, core, script, onStep && ((world) => onStep(world, script)));
  const { application: _application, sabotage: _sabotage, ...others } = settings;
  const { digest, rule } = result;
  const { end, taken: injections } = script;
  return { result, trace: { settings: others, core: core.sha256, exact: true, digest, rule, end, injections } };
}
