/** `metalraft sim --machine`: `simulate` from the command line, on all cores. `--failure` shows a failing run in the explorer. */

import { mkdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import type { Command } from "#included/commander";
import * as v from "#included/valibot";
import { reasonOf } from "../../host/base/fs-errors.js";
import { shellWord } from "../../host/base/text.js";
import { readTextFile } from "../../host/base/text-file.js";
import { machineKindOf } from "../../host/cli/flags/machine-kind.js";
import { say, sayJson, tell, UsageError } from "../../host/cli/process/output.js";
import { runWorkers } from "../campaign/pool.js";
import { mergeCoverage } from "../simulate/checks/coverage.js";
import { warningsOf } from "../simulate/checks/warnings.js";
import { Heartbeat } from "../simulate/environment/heartbeat.js";
import { type Failure, failureOfCoverage, writeFailure } from "../simulate/failure.js";
import { type FailureFile, failureSchema } from "../simulate/failure-file.js";
import { plural } from "../simulate/report.js";
import { addSummary, emptySummary, type SimulationSummary } from "../simulate/summary.js";
import type { WorkerReport, WorkerTask } from "../simulate/worker.js";
import { counterTables } from "./counters.js";
import { expectPage, serveExplorer } from "./explore.js";
import type { HostFlags } from "./host/host.js";
import { Progress } from "./progress.js";

/** The number of runs if neither `--runs` nor `--minutes` is given. */
const DEFAULT_RUNS = 200;
const MINUTE = 60_000;
const COUNT_WIDTH = 12;
const CHECK_MS = 100;
/** The checks without a heartbeat after which a worker loops. They are not timed: a process may be suspended. */
const MAX_CHECKS = 100;
/** The ms that a looping worker gets to end. */
const KILL_MS = 3000;
const LOOP_RULE = "machines respond";
const LOOP_HINT = "If it loops, only Ctrl-C or the limit of --minutes ends it";
const MODULE_HINT = "give a module that exports the machine";

/** The output of `metalraft sim --machine --json`. */
export const machineReportSchema = v.object({
  runs: v.number(),
  commands: v.number(),
  errors: v.number(),
  queries: v.number(),
  virtualSeconds: v.number(),
  counts: v.record(v.string(), v.number()),
  soloRuns: v.optional(v.number(), 0),
  soloCommands: v.optional(v.number(), 0),
  isSoloCutShort: v.optional(v.boolean(), false),
  outcomes: v.optional(
    v.record(
      v.string(),
      v.object({
        succeeded: v.number(),
        refused: v.number(),
        reasons: v.optional(v.record(v.string(), v.number())),
      }),
    ),
    {},
  ),
  warnings: v.optional(v.array(v.string()), []),
  /** The failing runs. `repeat` is the command line that repeats the failure. */
  failures: v.array(v.object({ seed: v.number(), rule: v.string(), explanation: v.string(), repeat: v.string() })),
});
export type MachineReport = v.InferOutput<typeof machineReportSchema>;

export function machineOptions(command: Command): Command {
  return command
    .option(
      "--machine <file>",
      "simulate your own state machine: a module that exports machine, generate and invariants",
    )
    .option("--failure <file>", "open a saved failure of your state machine in the explorer");
}

export async function simulateMachine(
  file: string,
  flags: HostFlags,
  isGiven: (flag: keyof HostFlags) => boolean,
): Promise<void> {
  expectModule(file);
  if (flags.explore) expectPage();
  const overrides = {
    ...(isGiven("nodes") && { members: flags.nodes }),
    ...(isGiven("faults") && { faults: flags.faults }),
  };
  const budget = isGiven("minutes") ? flags.minutes * MINUTE : Number.POSITIVE_INFINITY;
  const runs = isGiven("runs") || isGiven("minutes") ? flags.runs : DEFAULT_RUNS;
  const taken = new BigInt64Array(new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT));
  const givenRuns = isGiven("runs") ? runs : undefined;
  const task = {
    file,
    overrides,
    seed: flags.seed + flags.share,
    runs,
    givenRuns,
    deadline: Date.now() + budget,
    taken,
  };
  const summary = emptySummary();
  const progress = new Progress();
  const failure = await searchInWorkers(
    task,
    Math.min(runs, isGiven("jobs") ? flags.jobs : availableParallelism()),
    summary,
    () => {
      progress.update(
        Math.max(summary.runs / runs, progress.elapsed / budget),
        `${plural(summary.runs, "run")}, ${plural(summary.commands, "command")}`,
      );
    },
  ).finally(() => progress.clear());
  const { digest: _, ...totals } = summary;
  if (failure === undefined) return sayMachineReport({ ...totals, failures: [] }, flags);
  const { explanation, rule, seed } = failure;
  const same = `${isGiven("nodes") ? ` --nodes ${flags.nodes}` : ""}${isGiven("faults") ? ` --faults ${shellWord(flags.faults)}` : ""}`;
  const needed = failure.file === undefined ? summary.runs : 1;
  const extent = rule === LOOP_RULE ? `--runs 1 --minutes ${flags.minutes}` : `--runs ${needed}`;
  const repeat = `metalraft sim --machine ${shellWord(file)} --seed ${seed} ${extent}${same}`;
  const path = saveFailure(failure, flags.out);
  if (path !== undefined && !flags.explore) tell(`to see it in a browser: metalraft sim --failure ${shellWord(path)}`);
  sayMachineReport({ ...totals, failures: [{ seed, rule, explanation, repeat }] }, flags);
  if (flags.explore && failure.file !== undefined) await exploreFailure(failure.file);
}

/** Other commands also take a bundle or a .wasm file as `--machine`, but those have no place for invariants. */
function expectModule(file: string): void {
  const kind = machineKindOf(file);
  if (kind === "bundle") throw new UsageError(`${file} is a directory: ${MODULE_HINT}, such as the source of a bundle`);
  if (kind === "module") return;
  throw new UsageError(
    `${file} is a .wasm file: ${MODULE_HINT}. Write these lines into an .mjs file:\n` +
      `  import { loadMachine } from "metalraft/replica";\n` +
      `  export const machine = await loadMachine(${JSON.stringify(file)});`,
  );
}

/** Prints a report with the verdict last, and sets the exit status. */
export function sayMachineReport(report: MachineReport, { json, verbose }: Pick<HostFlags, "json" | "verbose">): void {
  const { commands, counts, errors, failures, queries, runs, soloCommands, soloRuns, virtualSeconds, warnings } =
    report;
  if (failures.length > 0) process.exitCode = 1;
  if (json === true) {
    sayJson({ ...report, passed: failures.length === 0 });
    return;
  }
  const lines = [
    `${plural(soloCommands, "command")} in ${plural(soloRuns, "solo run")}${report.isSoloCutShort ? ", which the time limit has cut short" : ""}`,
    `${plural(commands, "command")} (${errors} threw) and ${plural(queries, "query", "queries")} in ${Math.round(virtualSeconds)} s of virtual time`,
    ...(failures.length === 0 ? outcomeTable(report.outcomes) : []),
    ...counterTables(verbose, { "faults injected, and rare paths reached": counts }),
    ...warnings.map((warning) => `warning: ${warning}`),
    ...failures.flatMap(({ explanation, repeat, rule, seed }) => [
      "",
      explanation,
      "",
      `to repeat it: ${repeat}`,
      `FAILED: seed ${seed} breaks ${rule}`,
    ]),
    ...(failures.length === 0 ? [`no rule is broken in ${plural(runs, "run")}`] : []),
  ];
  for (const line of lines) say(line);
}

function outcomeTable(outcomes: MachineReport["outcomes"]): string[] {
  const rows = Object.entries(outcomes);
  const width = Math.max("command".length, ...rows.map(([name]) => name.length));
  const line = (name: string, ...cells: unknown[]) =>
    `  ${name.padEnd(width)}${cells.map((cell) => `${cell}`.padStart(COUNT_WIDTH)).join("")}`;
  const lines = rows.map(([name, { refused, succeeded }]) => line(name, succeeded, refused));
  return lines.length === 0 ? [] : [line("command", "succeeded", "refused"), ...lines];
}

export async function showFailure(file: string): Promise<void> {
  expectPage();
  const text = readTextFile(file);
  const read = v.safeParse(v.pipe(v.string(), v.parseJson(), failureSchema), text);
  if (!read.success)
    throw new UsageError(`${file} is no failing run of a machine: give the file that the failure's message names`);
  await exploreFailure(read.output);
}

function exploreFailure(failure: FailureFile): Promise<void> {
  return serveExplorer("failure=failure.json", {
    "failure.json": ["application/json", Buffer.from(JSON.stringify(failure))],
  });
}

function saveFailure(failure: Failure, directory: string): string | undefined {
  try {
    mkdirSync(directory, { recursive: true });
  } catch {
    // Writing fails too, and the failure has been printed.
  }
  return writeFailure(failure, directory);
}

function describeBlock({ subject }: Heartbeat): string {
  const place = subject === undefined ? "before its first call" : `in or after ${subject}`;
  return `has been blocked for ${(MAX_CHECKS * CHECK_MS) / 1000} s, ${place}`;
}

/**
 * Waits for the workers, unless one of them loops. Its failure is then the result.
 * @param deadline the end of `--minutes`, by Date.now(), or infinite. Until then, a blocked worker may be merely slow
 */
async function findLoop(
  heartbeats: readonly Heartbeat[],
  workers: Promise<void>,
  deadline: number,
): Promise<Failure | undefined> {
  const watches = heartbeats.map((heartbeat) => ({ heartbeat, beats: 0, checks: 0 }));
  let timer: NodeJS.Timeout | undefined;
  const looping = new Promise<Heartbeat>((resolve) => {
    timer = setInterval(() => {
      for (const watch of watches) {
        const { beats } = watch.heartbeat;
        watch.checks = beats !== 0 && beats === watch.beats ? watch.checks + 1 : 0;
        watch.beats = beats;
        if (watch.checks >= MAX_CHECKS && Date.now() >= deadline) resolve(watch.heartbeat);
        else if (watch.checks === MAX_CHECKS)
          tell(`seed ${watch.heartbeat.seed} ${describeBlock(watch.heartbeat)}. ${LOOP_HINT}`);
      }
    }, CHECK_MS);
  });
  const stuck = await Promise.race([workers, looping]).finally(() => clearInterval(timer));
  if (stuck === undefined) return undefined;
  const explanation =
    `A run ${describeBlock(stuck)}.\n` +
    "  Look for an endless loop. If an input bounds a loop, limit that input in its schema.\n" +
    "  If the code is only slow, give it more time with --minutes.";
  return { seed: stuck.seed, rule: LOOP_RULE, explanation, file: undefined };
}

/** Runs workers until all have ended, or one has a failure. */
async function searchInWorkers(
  task: WorkerTask,
  jobs: number,
  total: SimulationSummary,
  onRun: () => void,
): Promise<Failure | undefined> {
  const found = new AbortController();
  let first: Failure | undefined;
  let all: Pick<WorkerReport, "machine" | "coverage"> | undefined;
  const heartbeats = Array.from({ length: jobs }, () => new Heartbeat());
  const workers = runWorkers<WorkerReport>({
    script: new URL("../simulate/worker.js", import.meta.url),
    jobs,
    signal: found.signal,
    dataOf: (worker) => ({ ...task, heartbeat: heartbeats[worker]?.memory }),
    onReport({ coverage, failure, machine, summary }) {
      all = { machine, coverage: mergeCoverage(all?.coverage ?? coverage, coverage) };
      addSummary(total, summary);
      onRun();
      first ??= failure;
      if (failure !== undefined) found.abort();
    },
    onDeath(_, error) {
      const reason = reasonOf(error);
      throw /Unknown file extension(?!.*tsx)/.test(reason) ? new UsageError(`${reason}: ${MODULE_HINT}`) : error;
    },
  });
  const loop = await findLoop(heartbeats, workers, task.deadline);
  if (loop !== undefined) {
    found.abort();
    // A worker that loops in native code, as in SQL, cannot be ended, and even `process.exit` would wait for it.
    const timer = setTimeout(() => process.kill(process.pid, "SIGKILL"), KILL_MS);
    void workers.finally(() => clearTimeout(timer));
    return first ?? loop;
  }
  if (first !== undefined || all === undefined) return first;
  total.warnings = warningsOf(all.coverage, total).map(({ text }) => text);
  return failureOfCoverage(all.machine, task.seed, all.coverage);
}
