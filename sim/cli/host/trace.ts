/** `metalraft sim --host --trace` and `--shrink`: replays the faults of a run, draws them, or finds the fewest that
 * break the rule. */

import { shellWord } from "../../../host/base/text.js";
import { say, sayJson, tell, UsageError } from "../../../host/cli/process/output.js";
import type { CoreModule } from "../../../host/core/module.js";
import {
  drawHostTrace,
  type HostTrace,
  readHostTrace,
  replayHostTrace,
  shrinkHostTrace,
  writeHostTrace,
} from "../../host-world/index.js";
import { endsOtherwise, TraceError } from "../../trace/index.js";
import { moduleOf, onCore } from "../core.js";
import { conclude } from "../run.js";
import { tellSound } from "../shrink.js";
import type { SimFlags } from "../sim-flags.js";
import { describeRun, tellBroken } from "./report.js";

/** The time between two lines of progress, in ms. */
const PROGRESS_INTERVAL = 2000;

type TraceFlags = Pick<SimFlags, "core" | "diagram" | "json" | "shrink">;

export async function repeatHostTrace(file: string, flags: TraceFlags): Promise<void> {
  try {
    await replay(readHostTrace(file), flags);
  } catch (error) {
    throw error instanceof TraceError ? new UsageError(error.message) : error;
  }
}

async function replay(trace: HostTrace, { core: name, diagram, json, shrink }: TraceFlags): Promise<void> {
  const core = moduleOf(name);
  const { result, trace: taken } = await replayHostTrace(trace, core);
  const isSame = core.sha256 === trace.core;
  if (isSame && trace.exact && (result.digest !== trace.digest || result.rule !== trace.rule)) {
    throw endsOtherwise(result, trace);
  }
  const passedOver = trace.injections.length - taken.injections.length;
  if (diagram) for (const line of await drawHostTrace(trace, core)) say(line);
  if (json === true) sayJson({ ...result, passedOver });
  else for (const line of describeRun(result, false)) say(line);
  if (passedOver > 0) tell(`${passedOver} of ${trace.injections.length} faults could not happen and were skipped`);
  if (!isSame) tell(`the trace was made with another core: ${trace.core}`);
  if (result.rule === null) {
    if (shrink !== undefined) tellSound(shrink);
    return conclude(null, json);
  }
  tellBroken(result);
  if (shrink !== undefined) await writeShrunkHost(shrink, taken, core, name);
  conclude(result.rule, json);
}

/**
 * Shrinks a trace that breaks a rule, and writes the result.
 * @param name the value of `--core`
 */
export async function writeShrunkHost(file: string, trace: HostTrace, core: CoreModule, name: string): Promise<void> {
  let told = performance.now();
  const onProgress = (faults: number) => {
    if (performance.now() - told < PROGRESS_INTERVAL) return;
    told = performance.now();
    tell(`shrinking: ${faults} faults left`);
  };
  const { isMinimal, replays, trace: shrunk } = await shrinkHostTrace(trace, core, { onProgress });
  writeHostTrace(file, shrunk);
  const much = isMinimal ? "none of them can be removed" : "the search was stopped early";
  const counts = `${trace.injections.length} faults shrunk to ${shrunk.injections.length}`;
  tell(`${counts} in ${replays} replays, ${much}`);
  tell(`to see it: metalraft sim --host --trace ${shellWord(file)} --diagram${onCore(name)}`);
  for (const line of await drawHostTrace(shrunk, core)) tell(line);
}
