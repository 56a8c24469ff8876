/**
 * The mutation run: it builds each mutant, and runs the checks on it until one catches it. A check that fails on
 * the unchanged sources proves nothing, so it ends the run at once.
 */

import { parseArgs } from "node:util";
import { reasonOf } from "../../host/base/fs-errors.js";
import { BaselineError, HostBaseline, requirePass } from "./baseline.js";
import {
  CHECKS,
  type CheckName,
  type CheckRuns,
  CORE_CHECKS,
  checkCore,
  checkHost,
  checksOfHost,
  HOST_CHECKS,
} from "./checks.js";
import { CORE_MUTANTS } from "./core.js";
import type { Finding } from "./finding.js";
import { HOST_MUTANTS } from "./hosts.js";
import { Journal } from "./journal.js";
import type { HostMutant, Mutant } from "./mutant.js";
import { figuresOf, lineOf, type Outcome, outcomeOf, summaryOf, tableOf } from "./report.js";
import { compileQuickly, inWorkshop, prepareHosts, takeOrigin } from "./workshop.js";

/** The default numbers of runs. They find nearly all that more runs would, in well under a minute. */
const USUAL_RUNS: CheckRuns = { seeds: 250, worlds: 120 };

/** A few runs before the contract, unless checks are named. They catch most mutants of the core before it starts. */
const QUICK_RUNS: CheckRuns = { seeds: 25, worlds: 0 };

const USAGE = `usage: npm run mutants -- [options]

  --only TEXT     only mutants whose name has this text in it; may be given several times
  --core, --host  only mutants of the core, or of the hosts
  --checks LIST   ask these alone, with commas between: ${CORE_CHECKS.join(", ")} about cores,
                  ${HOST_CHECKS.join(", ")} about hosts; a mutant that none of them applies to is left out
  --all           ask every check, also after the first catch
  --seeds N       runs of the simulator for a mutant of the core (${USUAL_RUNS.seeds})
  --worlds N      runs of the simulator of hosts for one of a host (${USUAL_RUNS.worlds})
  --jobs N        mutants at the same time (1)
  --resume FILE   note each catch in this file, and skip the mutants that it lists; delete it when the sources change
  --no-baseline   do not ask the checks about the sources as they are
  --json          write one JSON document instead of a table
  --list          list the mutants, with the rule that each removes, and test none

Exit status 0: every mutant was caught. 1: one survived. 2: it could not be found out.
`;

interface Options {
  readonly core: readonly Mutant[];
  readonly hosts: readonly HostMutant[];
  readonly checks: readonly CheckName[];
  readonly all: boolean;
  readonly runs: CheckRuns;
  readonly jobs: number;
  readonly resume: string | undefined;
  readonly baseline: boolean;
  readonly json: boolean;
  readonly list: boolean;
}

/** The command's arguments are invalid. */
class UsageError extends Error {}

function parseOptions(args: readonly string[]): Options {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: "string", multiple: true, default: [""] },
      core: { type: "boolean", default: false },
      host: { type: "boolean", default: false },
      checks: { type: "string", default: CHECKS.join(",") },
      all: { type: "boolean", default: false },
      seeds: { type: "string", default: `${USUAL_RUNS.seeds}` },
      worlds: { type: "string", default: `${USUAL_RUNS.worlds}` },
      jobs: { type: "string", default: "1" },
      resume: { type: "string" },
      "no-baseline": { type: "boolean", default: false },
      json: { type: "boolean", default: false },
      list: { type: "boolean", default: false },
    },
  });
  const checks = checksNamed(values.checks);
  const chosen = ({ name }: Mutant) => values.only.some((text) => name.includes(text));
  const isAsked = (known: readonly CheckName[]) => known.some((check) => checks.includes(check));
  const core = (values.host && !values.core) || !isAsked(CORE_CHECKS) ? [] : CORE_MUTANTS.filter(chosen);
  const hosts = (values.core && !values.host) || !isAsked(HOST_CHECKS) ? [] : HOST_MUTANTS.filter(chosen);
  if (core.length + hosts.length === 0) {
    throw new UsageError(`no mutant that ${checks.join(" or ")} tests has "${values.only.join('" or "')}" in its name`);
  }
  return {
    core,
    hosts,
    checks,
    all: values.all,
    json: values.json,
    list: values.list,
    runs: { seeds: wholeNumber("--seeds", values.seeds), worlds: wholeNumber("--worlds", values.worlds) },
    jobs: wholeNumber("--jobs", values.jobs),
    resume: values.resume,
    baseline: !values["no-baseline"],
  };
}

/** Parses a list of checks with commas between. The order in which they run does not depend on the list. */
function checksNamed(list: string): CheckName[] {
  const names = list.split(",");
  for (const name of names) {
    if (!CHECKS.some((known) => known === name)) {
      throw new UsageError(`"${name}" is not a check: there are ${CHECKS.join(", ")}`);
    }
  }
  return CHECKS.filter((check) => names.includes(check));
}

function wholeNumber(flag: string, text: string): number {
  const number = Number(text);
  if (!Number.isSafeInteger(number) || number < 1) throw new UsageError(`${flag} is ${text}, and must be 1 or more`);
  return number;
}

/** Runs the selected checks until one has caught the mutant, or all of them. */
async function runChecks<C extends CheckName>(
  { all, checks }: Options,
  known: readonly C[],
  question: (check: C) => Promise<Finding>,
): Promise<Map<CheckName, Finding>> {
  const findings = new Map<CheckName, Finding>();
  for (const check of known.filter((name) => checks.includes(name))) {
    const finding = await question(check);
    findings.set(check, finding);
    if (finding.outcome === "caught" && !all) break;
  }
  return findings;
}

/** Compiles the core with a mutant, or unchanged if that is undefined, and runs the checks on it. */
function testCore(mutant: Mutant | undefined, origin: string, options: Options): Promise<Map<CheckName, Finding>> {
  return inWorkshop(async (directory) => {
    const module = await compileQuickly(directory, origin, mutant);
    if (mutant !== undefined && !options.all && options.checks.length === CHECKS.length) {
      const glance = await checkCore("simulator", { directory, module, origin }, QUICK_RUNS);
      if (glance.outcome === "caught") return new Map([["simulator", glance]]);
    }
    return runChecks(options, CORE_CHECKS, (check) => checkCore(check, { directory, module, origin }, options.runs));
  });
}

function testHost(
  mutant: HostMutant,
  origin: string,
  options: Options,
  baseline: HostBaseline,
): Promise<Map<CheckName, Finding>> {
  return inWorkshop(async (directory) => {
    prepareHosts(directory, origin, mutant);
    return runChecks(options, checksOfHost(mutant), async (check) => {
      const finding = await checkHost(check, directory, mutant, options.runs);
      if (options.baseline) await baseline.confirm(mutant, finding);
      return finding;
    });
  });
}

/** Runs tasks, `jobs` of them at a time. The results are in the order of the tasks. */
async function runTasks<T>(tasks: readonly (() => Promise<T>)[], jobs: number): Promise<T[]> {
  const results: T[] = [];
  const waiting = tasks.entries();
  const work = async () => {
    for (const [at, task] of waiting) results[at] = await task();
  };
  await Promise.all(Array.from({ length: jobs }, work));
  return results;
}

/** Awaits a mutant's checks. One that cannot be built counts as a survivor, with the reason, and the run goes on. */
async function outcomeOfRun(
  mutant: Mutant,
  kind: Outcome["kind"],
  pending: Promise<Map<CheckName, Finding>>,
): Promise<Outcome> {
  try {
    return outcomeOf(mutant, kind, await pending);
  } catch (error) {
    if (error instanceof BaselineError) throw error;
    const what = reasonOf(error);
    return { ...outcomeOf(mutant, kind, new Map()), by: `it could not be tested: ${what}` };
  }
}

/** Tests all mutants, several at a time. Outcomes are in the order of the mutants. */
async function testAll(options: Options, origin: string, tell: (line: string) => void): Promise<Outcome[]> {
  if (options.baseline && options.core.length > 0) {
    tell("the core as it is");
    for (const [check, finding] of await testCore(undefined, origin, { ...options, all: false }))
      requirePass(check, finding);
  }
  const baseline = new HostBaseline((check, selection) =>
    inWorkshop((directory) => {
      prepareHosts(directory, origin, undefined);
      return checkHost(check, directory, selection, options.runs);
    }),
  );
  // A survivor is not recorded, because the interruption itself may have ended its checks.
  const journal = new Journal<Outcome>(options.resume, ({ caughtBy }) => caughtBy !== null);
  const taskOf = (mutant: Mutant, kind: Outcome["kind"], test: () => Promise<Map<CheckName, Finding>>) => () =>
    journal.outcomeOf(mutant.name, () => outcomeOfRun(mutant, kind, test()));
  const tasks = [
    ...options.core.map((mutant) => taskOf(mutant, "core", () => testCore(mutant, origin, options))),
    ...options.hosts.map((mutant) => taskOf(mutant, "host", () => testHost(mutant, origin, options, baseline))),
  ];
  let done = 0;
  const report = (outcome: Outcome) => {
    tell(`${++done} of ${tasks.length} ${lineOf(outcome)}`);
    return outcome;
  };
  return runTasks(
    tasks.map((task) => () => task().then(report)),
    options.jobs,
  );
}

function print(outcomes: readonly Outcome[], { checks, core, hosts, json }: Options): void {
  const figures = figuresOf(outcomes);
  if (json) {
    process.stdout.write(`${JSON.stringify({ ...figures, outcomes }, null, 2)}\n`);
    return;
  }
  const asked = [...(core.length > 0 ? CORE_CHECKS : []), ...(hosts.length > 0 ? HOST_CHECKS : [])];
  const columns = asked.filter((check) => checks.includes(check));
  process.stdout.write(`${tableOf(outcomes, columns)}\n\n${summaryOf(figures)}\n`);
}

/** Writes a line of progress to standard error. */
function tell(line: string): void {
  process.stderr.write(`${line}\n`);
}

async function pending(options: Options, installSqlite?: () => Promise<unknown>): Promise<number> {
  if (options.list) {
    for (const { name, rule } of [...options.core, ...options.hosts]) process.stdout.write(`${name}: ${rule}\n`);
    return 0;
  }
  if (options.hosts.some(({ file }) => file.startsWith("host/machine/sqlite/"))) await installSqlite?.();
  return inWorkshop(async (origin) => {
    takeOrigin(origin);
    const outcomes = await testAll(options, origin, tell);
    print(outcomes, options);
    return outcomes.every(({ caughtBy }) => caughtBy !== null) ? 0 : 1;
  });
}

/** Signals that end the mutation run, and with it the processes and directories that it has made. */
const SIGNALS = { SIGINT: 130, SIGTERM: 143 } as const;

/**
 * Starts the mutation run that the arguments describe.
 * @param installSqlite installs a driver, for a Node that has none
 * @returns the exit status
 */
export async function main(args: readonly string[], installSqlite?: () => Promise<unknown>): Promise<number> {
  for (const [signal, status] of Object.entries(SIGNALS)) process.once(signal, () => process.exit(status));
  try {
    return await pending(parseOptions(args), installSqlite);
  } catch (error) {
    const usage = error instanceof UsageError || (error instanceof TypeError && "code" in error);
    process.stderr.write(`mutants: ${reasonOf(error)}\n${usage ? `\n${USAGE}` : ""}`);
    return 2;
  }
}
