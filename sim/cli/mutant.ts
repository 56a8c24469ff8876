/** `metalraft sim --mutant` and `--situation`: they compile the core without one rule, and show a run that then fails. They need a checkout. */

import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { say, tell, UsageError } from "../../host/cli/process/output.js";
import { makeTemporaryDirectory, removeTemporary } from "../../host/cli/process/temporary-directory.js";
import { coreSimulator } from "../campaign/core-simulator.js";
import { V8Core } from "../engines/v8-core.js";
import { moduleOf } from "./core.js";
import { Progress } from "./progress.js";
import { runOnce } from "./run.js";
import type { SimFlags } from "./sim-flags.js";

const MINUTE = 60_000;

export async function showMutant(name: string, flags: SimFlags): Promise<void> {
  const core = await compileMutant(name, flags.out);
  const simulator = coreSimulator(() => new V8Core(moduleOf(core)), []);
  const tally = simulator.emptyTally();
  const progress = new Progress();
  const budget = flags.minutes * MINUTE;
  for (let seed = flags.seed; progress.elapsed < budget; seed++) {
    progress.update(progress.elapsed / budget, `${tally.runs} runs`);
    const broken = await simulator.run(seed, tally);
    if (broken === null) continue;
    progress.clear();
    if (broken.timedSeed === undefined)
      return runOnce({ ...flags, core, seed, swarm: true, shrink: join(flags.out, `${name}.trace`) });
    tell(broken.detail);
    say(`broken: ${broken.rule}`);
    process.exitCode = 1;
    return;
  }
  progress.clear();
  say(
    `no rule is broken in ${tally.runs} runs: give more --minutes, or see which test finds it with npm run mutants -- --only ${name}`,
  );
}

/** Plays a situation of the guide to Raft without its rule, and with it. */
export async function showSituation(name: string): Promise<void> {
  const { situationNamed } = await import("../explorer/situations/situations.js");
  const { drawSituation, playSituation } = await import("../explorer/situations/diagram.js");
  const situation = situationNamed(name);
  const directory = makeTemporaryDirectory("situation");
  try {
    const mutant = new V8Core(moduleOf(await compileMutant(situation.mutant, directory)));
    const [without, withRule] = [playSituation(situation, mutant), playSituation(situation, new V8Core())];
    for (const line of drawSituation(situation, without, withRule)) say(line);
  } finally {
    removeTemporary(directory);
  }
}

/** @returns the file of the core */
async function compileMutant(name: string, directory: string): Promise<string> {
  const { rootOfSources } = await import("../mutants/root.js");
  const root = rootOfSources();
  const { CORE_MUTANTS } = await import("../mutants/core.js");
  const mutant = CORE_MUTANTS.find((each) => each.name === name);
  if (mutant === undefined) {
    throw new UsageError(
      `the core has no mutant "${name}". Choose one of: ${CORE_MUTANTS.map((each) => each.name).join(", ")}`,
    );
  }
  tell(`compiling the core without this rule: ${mutant.rule}`);
  const { compileQuickly, inWorkshop } = await import("../mutants/workshop.js");
  const file = join(directory, `${name}.wasm`);
  mkdirSync(directory, { recursive: true });
  await inWorkshop(async (dir) => copyFileSync(await compileQuickly(dir, root, mutant), file));
  return file;
}
