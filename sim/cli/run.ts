/** `metalraft sim` without a mode: one run of a seed. */

import { shellWord } from "../../host/base/text.js";
import { say, sayJson, tell } from "../../host/cli/process/output.js";
import { drawSwarm } from "../campaign/index.js";
import {
  type Fault,
  type FaultMix,
  formatFaultMix,
  INJECTED_FAULTS,
  runSimulation,
  type SettingsOptions,
  type SimulationResult,
  settle,
  weightsOf,
} from "../index.js";
import { recordRun, type Trace, writeTrace } from "../trace/index.js";
import { onCore, openAny } from "./core.js";
import { counterTables } from "./counters.js";
import { expectPage, explore } from "./explore.js";
import { tellSound, writeShrunk } from "./shrink.js";
import type { SimFlags } from "./sim-flags.js";
import { writeSpecTrace } from "./spec.js";

type RunFlags = Pick<
  SimFlags,
  | "core"
  | "explore"
  | "faults"
  | "json"
  | "liveness"
  | "nodes"
  | "record"
  | "seed"
  | "sessions"
  | "shrink"
  | "specTrace"
  | "steps"
  | "swarm"
  | "verbose"
>;

export async function runOnce(flags: RunFlags): Promise<void> {
  if (flags.explore) expectPage();
  const shown = take(flags);
  if (flags.explore && shown !== null) await explore(shown, flags.core);
}

/** Does one run, and reports it. Returns its trace if one is needed: the shrunk one, if that was requested. */
function take(flags: RunFlags): Trace | null {
  const core = openAny(flags.core);
  try {
    const options = flags.swarm ? drawSwarm(flags.seed) : optionsOf(flags);
    const result = runSimulation({ ...options, core });
    if (flags.json === true) sayJson(result);
    else for (const line of describe(result, flags.verbose)) say(line);
    const isAsked = flags.record !== undefined || flags.specTrace !== undefined || flags.explore;
    const isRecorded = isAsked || (flags.shrink !== undefined && result.rule !== null);
    let trace = isRecorded ? recordRun({ ...options, core }).trace : null;
    if (trace !== null && flags.record !== undefined) {
      writeTrace(flags.record, trace);
      tell(
        `${trace.steps.length} steps written: metalraft sim --trace ${shellWord(flags.record)}${onCore(flags.core)}`,
      );
    }
    if (trace !== null && flags.specTrace !== undefined) writeSpecTrace(flags.specTrace, trace, core);
    if (result.rule === null) {
      if (flags.shrink !== undefined) tellSound(flags.shrink);
    } else {
      tellBroken(result);
      tell(`to repeat it: ${repeat(flags)}`);
      if (trace !== null && flags.shrink !== undefined) trace = writeShrunk(flags.shrink, trace, core, flags.core);
      else if (!flags.explore) tell(`to see it in a browser: ${repeat(flags)} --explore`);
    }
    conclude(result.rule, flags.json);
    return trace;
  } finally {
    core.close();
  }
}

function optionsOf({ faults, liveness, nodes, seed, sessions, steps }: RunFlags): SettingsOptions {
  const options = { seed, nodes, steps, faults: [...faults.keys()], liveness, sessions };
  return withFactors(options, faults);
}

/** A run's options, changed so that each fault is as frequent as its factor in the mix says. */
export function withFactors(options: SettingsOptions, mix: FaultMix<Fault>): SettingsOptions {
  const isPlain = [...mix.values()].every((factor) => factor === 1);
  return isPlain ? options : { ...options, weights: weightsOf(mix, settle(options).settings.weights) };
}

function describe(result: SimulationResult, verbose: boolean): string[] {
  const { commits, core, digest, elections, events, linearizable, recovery, seed, steps, violations, wallMs } = result;
  const lines = [
    `seed ${seed}: ${steps} actions in ${wallMs} ms, digest ${digest}`,
    `${events} events, ${elections} elections, ${commits} entries committed`,
    `${violations} violations, linearizable: ${linearizable ? "yes" : "NO"}`,
  ];
  if (recovery !== null) lines.push(`recovered within ${recovery.timeouts} election timeouts after faults stopped`);
  const injected = INJECTED_FAULTS.filter((fault) => result.faults.includes(fault));
  return [
    ...lines,
    ...counterTables(verbose, {
      "faults injected": Object.fromEntries(injected.map((fault) => [fault, result.injected[fault]])),
      reached: result.probes,
    }),
    `core ${core}`,
  ];
}

/** Sets the exit status, and prints the verdict. It comes last, so that no diagram scrolls it away. */
export function conclude(rule: string | null, json: boolean | undefined): void {
  if (rule !== null) process.exitCode = 1;
  if (json !== true) say(rule === null ? "no rule is broken" : `broken: ${rule}`);
}

/** Reports the broken rule. */
export function tellBroken({ explanation, violation }: Pick<SimulationResult, "explanation" | "violation">): void {
  if (violation !== null) tell(violation);
  if (explanation !== null) tell(`the answers that clients got are not linearizable: ${explanation}`);
}

/** The command line that repeats a run with these flags. */
export function repeat(flags: Omit<RunFlags, "explore" | "verbose">): string {
  const { core, faults, liveness, nodes, seed, sessions, steps, swarm } = flags;
  const on = onCore(core);
  if (swarm) return `metalraft sim --swarm --seed ${seed}${on}`;
  const list = formatFaultMix(faults);
  const more = `${liveness ? " --liveness" : ""}${sessions ? " --sessions" : ""}`;
  return `metalraft sim --seed ${seed} --nodes ${nodes} --steps ${steps} --faults ${shellWord(list)}${more}${on}`;
}
