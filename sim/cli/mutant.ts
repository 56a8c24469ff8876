/** `metalraft sim --mutant` and `--situation`: they compile the core without one rule, and show a run that then fails. They need a checkout. */

import { copyFileSync, existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { shellWord } from "../../host/base/text.js";
import { readTextFile } from "../../host/base/text-file.js";
import { packageDirectory, say, tell, UsageError } from "../../host/cli/process/output.js";
import { makeTemporaryDirectory, removeTemporary } from "../../host/cli/process/temporary-directory.js";
import { coreSimulator } from "../campaign/core-simulator.js";
import { V8Core } from "../engines/v8-core.js";
import { moduleOf } from "./core.js";
import { Progress } from "./progress.js";
import { runOnce } from "./run.js";
import type { SimFlags } from "./sim-flags.js";

const MINUTE = 60_000;
const LEGEND =
  "in t3* [1 1] 3, the node is in term 3 and leads (*). Its log shows each entry's term, with the committed entries " +
  "in brackets, and ~ for an entry that a snapshot has replaced";

/** Refuses a flag outside a clone: the package lacks the core's sources, and the modules that compile mutants. */
function expectClone(flag: string, name: string): void {
  if (existsSync(join(packageDirectory(), "assembly/index.ts"))) return;
  const command = `npm run sim -- ${flag} ${shellWord(name)}`;
  throw new UsageError(`${flag} compiles the core, so it needs a clone of MetalRaft: run \`${command}\` there`);
}

export async function showMutant(name: string, flags: SimFlags): Promise<void> {
  expectClone("--mutant", name);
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

/** Plays a situation of the guide to Raft without its rule, and with it. If the reader has edited the core, it plays that core. */
export async function showSituation(name: string): Promise<void> {
  expectClone("--situation", name);
  const { situationNamed } = await import("../explorer/situations/situations.js");
  const { drawSituation, playSituation } = await import("../explorer/situations/diagram.js");
  const situation = situationNamed(name);
  const directory = makeTemporaryDirectory("situation");
  try {
    const play = (file: string, which = situation) => playSituation(which, new V8Core(moduleOf(file)));
    const mutant = await compileUnlessEdited(situation.mutant, directory);
    tell(LEGEND);
    if (mutant !== undefined) {
      say(drawSituation(situation, play(mutant), playSituation(situation, new V8Core())).join("\n"));
      return;
    }
    say("You have edited the core, so this run uses your version. To undo your edits: git restore assembly");
    const { rootOfSources } = await import("../mutants/root.js");
    const { compileQuickly } = await import("../mutants/workshop.js");
    const edited = await compileQuickly(directory, rootOfSources(), undefined);
    const played = play(edited);
    // The first run tolerates early warnings, so that the harm can show. Without harm, a warning is the verdict.
    say(drawSituation(situation, played.broken ? played : play(edited, { ...situation, warnings: [] })).join("\n"));
  } finally {
    removeTemporary(directory);
  }
}

/** Compiles a mutant; undefined if the core was edited, so that its build differs or the rule's text is gone. */
async function compileUnlessEdited(name: string, directory: string): Promise<string | undefined> {
  const { rootOfSources } = await import("../mutants/root.js");
  const { PatchError } = await import("../mutants/mutant.js");
  // The index of the evidence always names the project's own core.
  const index = readTextFile(join(rootOfSources(), "docs/evidence/README.md"));
  if (!index.includes(new V8Core().sha256.slice(0, 12))) return undefined;
  try {
    return await compileMutant(name, directory);
  } catch (error) {
    if (error instanceof PatchError) return undefined;
    throw error;
  }
}

/** Compiles the named mutant of the core, and returns the path of its `.wasm` file. */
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
