/** `metalraft sim --trace`: replays a trace, draws or shrinks it, or compares it with another run. */

import { existsSync } from "node:fs";
import { shellWord } from "../../host/base/text.js";
import { say, sayJson, tell, UsageError } from "../../host/cli/process/output.js";
import type { OpenCore } from "../engines/engines.js";
import {
  describeStep,
  drawTrace,
  endsOtherwise,
  findDivergence,
  readTrace,
  replayTrace,
  type Trace,
  TraceError,
} from "../trace/index.js";
import { isCore, onCore, openAny } from "./core.js";
import { expectPage, explore } from "./explore.js";
import { conclude, tellBroken } from "./run.js";
import { tellSound, writeShrunk } from "./shrink.js";
import type { SimFlags } from "./sim-flags.js";
import { writeSpecTrace } from "./spec.js";

type TraceFlags = Pick<SimFlags, "against" | "core" | "diagram" | "explore" | "json" | "shrink" | "specTrace">;

export async function repeatTrace(file: string, flags: TraceFlags): Promise<void> {
  if (flags.explore) expectPage();
  const shown = take(file, flags);
  if (flags.explore) await explore(shown, flags.core);
}

/** Replays a trace, and reports the result. Returns the trace to be shown: the shrunk one, if that was requested. */
function take(file: string, flags: TraceFlags): Trace {
  try {
    const trace = readTrace(file);
    const core = openAny(flags.core);
    try {
      if (flags.against === undefined) return replay({ file, trace, core }, flags);
      compare(trace, core, flags.against, flags.json === true);
      return trace;
    } finally {
      core.close();
    }
  } catch (error) {
    throw error instanceof TraceError ? new UsageError(error.message) : error;
  }
}

interface Given {
  readonly file: string;
  readonly trace: Trace;
  readonly core: OpenCore;
}

function replay({ core, file, trace }: Given, flags: TraceFlags): Trace {
  const { diagram, explore: isShown, json, shrink, specTrace } = flags;
  const { digest, skipped, steps, verdict } = replayTrace(trace, core);
  const isSame = core.sha256 === trace.core;
  if (isSame && trace.exact && (digest !== trace.digest || verdict.rule !== trace.rule)) {
    throw endsOtherwise({ digest, rule: verdict.rule }, trace);
  }
  if (specTrace !== undefined) writeSpecTrace(specTrace, trace, core);
  if (diagram) for (const line of drawTrace(trace, core)) say(line);
  if (json === true) sayJson({ digest, steps, skipped, ...verdict });
  else say(`${steps} actions, digest ${digest}, ${skipped} steps skipped, core ${core.sha256}`);
  if (!isSame) tell(`the trace was made with another core: ${trace.core}`);
  let shown = trace;
  if (verdict.rule === null) {
    if (shrink !== undefined) tellSound(shrink);
  } else {
    tellBroken(verdict);
    const command = `metalraft sim --trace ${shellWord(file)} --explore${onCore(flags.core)}`;
    if (shrink !== undefined) shown = writeShrunk(shrink, trace, core, flags.core);
    else if (!isShown) tell(`to see it in a browser: ${command}`);
  }
  conclude(verdict.rule, json);
  return shown;
}

/** Compares the run of a trace with that on another core, or with another trace. */
function compare(trace: Trace, core: OpenCore, name: string, asJson: boolean): void {
  // A trace may have any name that no core has.
  const isTrace = /\.(trace|jsonl)$/.test(name) || (!isCore(name) && existsSync(name));
  const other = isTrace ? { trace: readTrace(name), core } : { trace, core: openAny(name) };
  const divergence = findDivergence({ trace, core }, other);
  if (!isTrace) (other.core as OpenCore).close();
  if (asJson) sayJson({ divergence });
  if (divergence === null) {
    if (!asJson) say("they are equal to the end");
    return;
  }
  process.exitCode = 1;
  if (asJson) return;
  const step = trace.steps[divergence.at]?.step;
  const where = step === undefined ? "" : `: ${describeStep(step)} (line ${divergence.at + 2} of the trace)`;
  say(`they differ from step ${divergence.at + 1} on${where}`);
  for (const difference of divergence.differences) say(`  ${difference}`);
}
