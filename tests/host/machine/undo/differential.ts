/**
 * Runs the same random programs on three states, and compares all that they observe and leave behind:
 *
 *   plain      no undo log. A copy from before the program stands for the undoing
 *   live       through the undo log, with the guards of all earlier programs
 *   reloaded   through the undo log, and now and then saved as a snapshot and loaded again
 *
 * It needs no test runner, so it runs in every runtime.
 */

import { ByteReader, streamOf } from "../../../../host/machine/byte-stream.js";
import { checkState, decodeState, encodeState } from "../../../../host/machine/state-codec.js";
import { undoLog } from "../../../../host/machine/undo/undo-log.js";
import { Random } from "../../../../sim/base/random.js";
import { copyGraph, describeGraph, describeTree } from "./graphs.js";
import { initialState, Program, type State } from "./programs.js";

export const PROGRAMS_PER_SEED = 25;
const ENDINGS = ["returns", "returns", "throws", "has a refused result", "is a query"] as const;

type Ending = (typeof ENDINGS)[number];

interface Observed {
  readonly lines: readonly string[];
  readonly checksum?: number | boolean;
}

/** Throws at the first difference, with the seed and the line at which the logs part. */
export async function compareOnSeed(seed: number): Promise<void> {
  const random = new Random(seed);
  const start = () => initialState(seed % 8 === 0);
  const live = start();
  let plain = start();
  let reloaded = start();
  for (let number = 0; number < PROGRAMS_PER_SEED; number++) {
    const ending = ENDINGS[random.below(ENDINGS.length)] as Ending;
    const programSeed = random.below(2 ** 31);
    const run = (state: unknown) => new Program(programSeed, state as State).run();
    const before = copyGraph(plain);
    const lines = linesOf(run(plain));
    plain = ending === "returns" ? copyGraph(plain) : before;
    if (random.below(3) === 0) reloaded = await reload(reloaded);
    const observed = [live, reloaded].map((state) => observe(state, run, ending));
    const where = `seed ${seed}, program ${number}, which ${ending}`;
    const expected = [...lines, describeGraph(plain)];
    expectLines(`${where}, on the live state`, [...(observed[0]?.lines ?? []), describeGraph(live)], expected);
    expectLines(`${where}, on the reloaded state`, [...(observed[1]?.lines ?? []), describeGraph(reloaded)], expected);
    if (observed[0]?.checksum !== observed[1]?.checksum) throw new Error(`${where}: the checksums differ`);
  }
}

function linesOf({ log, objects }: ReturnType<Program["run"]>): string[] {
  return [...log, describeTree(objects)];
}

function observe(state: State, run: (state: unknown) => ReturnType<Program["run"]>, ending: Ending): Observed {
  if (ending === "is a query") return { lines: linesOf(undoLog.read(state, run)) };
  const command = (view: unknown) => {
    if (ending === "throws") throw Object.assign(new Error("refused"), run(view));
    return run(view);
  };
  const change = undoLog.change(state, command, (result) => {
    const lines = linesOf(result as ReturnType<typeof run>);
    if (ending === "has a refused result") throw { lines };
    return lines;
  });
  if ("value" in change) return { lines: change.value, checksum: change.checksum };
  const error = change.error as Observed & ReturnType<typeof run>;
  if (error.lines === undefined && error.log === undefined) throw error;
  return { lines: error.lines ?? linesOf(error), checksum: change.isUndone };
}

/** Saves a state as a snapshot, and loads it again. */
export async function reload<Root>(state: Root): Promise<Root> {
  const check = checkState(state, "the state");
  let step = check.next();
  while (step.done !== true) step = check.next();
  const frames = [...encodeState(state, step.value)];
  return (await decodeState(new ByteReader(streamOf(frames)), () => undefined)) as Root;
}

function expectLines(where: string, lines: readonly string[], expected: readonly string[]): void {
  const at = expected.findIndex((line, each) => line !== lines[each]);
  if (at < 0) return;
  const [got, wanted] = [lines[at] ?? "", expected[at] ?? ""];
  const from = Math.max([...wanted].findIndex((character, each) => character !== got[each]) - 60, 0);
  const show = (line: string) => `${line.slice(0, 12)} … ${line.slice(from, from + 200)}`;
  throw new Error(`${where}: line ${at} of ${expected.length} is\n  ${show(got)}\nand not\n  ${show(wanted)}`);
}
