/** The run of random mutants. It keeps each finished step in a directory, so an interrupted run continues. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { reasonOf } from "../../../host/base/fs-errors.js";
import { escaped } from "../baseline.js";
import { Journal } from "../journal.js";
import { runTests } from "../tests.js";
import { inWorkshop, prepareHosts, replaceSource, takeOrigin } from "../workshop.js";
import { addCampaign, readCoverage, recordCoverage, TEST_ENVIRONMENT } from "./coverage.js";
import { type Draw, draw, type Stryker } from "./draw.js";
import { mutate, type Site } from "./sites.js";
import { type Runner, trial, type Verdict } from "./trial.js";

export interface RandomRun {
  readonly commit: string;
  readonly count: number;
  readonly jobs: number;
  /** The directory for the draw, the coverage and the journal. */
  readonly state: string;
  readonly stryker: Stryker;
}

/** Returns the content of a file, which `make` produces if the file is missing. */
async function kept(file: string, make: () => Promise<string>): Promise<string> {
  if (!existsSync(file)) writeFileSync(file, await make());
  return readFileSync(file, "utf8");
}

/** A workshop serves many mutants, so that vitest transforms each test file once. It is unchanged between the runs. */
function runnerIn(root: string, site: Site): Runner {
  const source = readFileSync(join(root, site.file), "utf8");
  return (tests, isMutated, limit) =>
    inWorkshop(async (directory) => {
      const files = [...new Set(tests.map(({ file }) => file))];
      const title = `^(${tests.map((test) => escaped(test.title)).join("|")})$`;
      const env = { ...TEST_ENVIRONMENT, NODE_COMPILE_CACHE: join(root, "build/compile-cache") };
      if (isMutated) replaceSource(root, site.file, mutate(source, site));
      try {
        return await runTests({ root, directory, files, title, env, together: false, limit });
      } catch (error) {
        return { ms: 0, outcome: "undecided", by: reasonOf(error) };
      } finally {
        if (isMutated) replaceSource(root, site.file, source);
      }
    });
}

function summaryOf({ pool, rejected, sites }: Draw, verdicts: readonly Verdict[]): string {
  const count = (outcome: Verdict["outcome"]) => verdicts.filter((verdict) => verdict.outcome === outcome).length;
  return (
    `${sites.length} mutants of ${pool} possible ones, after leaving out ${rejected} that do not compile: ` +
    `${count("caught")} caught, ${count("hangs")} hang, ${count("survived")} survived, ${count("unreached")} unreached`
  );
}

/** Draws and tests the mutants, and prints a line for each and a summary. */
export function runRandomMutants({ commit, count, jobs, state, stryker }: RandomRun): Promise<void> {
  return inWorkshop(async (origin) => {
    takeOrigin(origin);
    addCampaign(origin);
    mkdirSync(state, { recursive: true });
    const inCheckout = <T>(work: (directory: string) => Promise<T>) =>
      inWorkshop((directory) => {
        prepareHosts(directory, origin, undefined);
        return work(directory);
      });
    const drawAnew = async () => JSON.stringify(await draw(origin, commit, count, stryker));
    const drawn = JSON.parse(await kept(join(state, "draw.json"), drawAnew)) as Draw;
    const log = join(state, "coverage.jsonl");
    await kept(join(state, "coverage.txt"), () => inCheckout((root) => recordCoverage(root, drawn.sites, log, jobs)));
    const reaching = readCoverage(log);
    const journal = new Journal<Verdict>(join(state, "journal.jsonl"), () => true);
    const verdicts: Verdict[] = [];
    const waiting = drawn.sites.entries();
    const work = async (root: string) => {
      for (const [at, site] of waiting) {
        const verdict = await journal.outcomeOf(site.name, () => trial(site, reaching(at), runnerIn(root, site)));
        verdicts.push(verdict);
        process.stdout.write(`${at + 1} ${verdict.outcome}: ${verdict.name}; ${verdict.by}\n`);
      }
    };
    await Promise.all(Array.from({ length: jobs }, () => inCheckout(work)));
    process.stdout.write(`${summaryOf(drawn, verdicts)}\n`);
  });
}
