/**
 * Runs the parts of the tests to the end, whatever fails, side by side where the machine has the cores. Says how long each
 * took and, in the last line, how many tests passed and failed.
 */

import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { allowInstalling } from "../packages.mjs";
import { progress, ROOT } from "../process.mjs";
import { PARTS, sum } from "./parts.mjs";
import { skippedOn } from "./platforms.mjs";
import { runSideBySide } from "./schedule.mjs";
import { FINISHED_VARIABLE, includes, OWN_SUITES, TIERS } from "./tiers.mjs";
import { finishedFiles, loadQuickResults, saveResults, slowestFiles, timingsFile } from "./timings.mjs";

/** @import { Part, Tally } from "./parts.mjs" */
/** @import { Tier } from "./tiers.mjs" */

/** The part that all others need. */
const BUILD = "build";

/** With this flag, a run leaves out what the latest run of the quick tier has finished, and includes that run in its summary. */
const AFTER_QUICK = "--after-quick";
/** The parts of the quick tier that such a run still needs. */
const GROWING = [BUILD, "vitest"];

const MORE_TESTS = "more tests: npm test -- DIRECTORY, bash .ci/run, npm run test:all";

/**
 * @typedef {object} Result
 * @property {string} name
 * @property {Tally} tally
 * @property {string | undefined} leftOut Command line that installs what was missing.
 * @property {number} seconds How long it took.
 */

/**
 * Installs the programs of the parts one after the other, because package managers hold locks.
 * @param {readonly Part[]} parts
 * @returns {Map<string, Promise<string | undefined>>} By the name of a part, the command line that installs what it still lacks.
 */
function startInstalling(parts) {
  /** @type {Promise<unknown>} */
  let last = Promise.resolve();
  return new Map(
    parts.map((part) => {
      const installation = last.then(() => part.missing?.());
      last = installation.catch(() => undefined);
      return [part.name, installation];
    }),
  );
}

/**
 * @param {Part} part
 * @param {Promise<string | undefined> | undefined} installation
 * @param {Tier} tier
 * @param {readonly string[]} selection
 * @returns {Promise<Result>}
 */
async function runPart(part, installation, tier, selection) {
  const { name } = part;
  const begun = performance.now();
  const ended = (/** @type {Tally} */ tally, /** @type {string | undefined} */ leftOut = undefined) => {
    const seconds = Math.round((performance.now() - begun) / 1000);
    return { name, leftOut, tally, seconds };
  };
  try {
    const leftOut = await installation;
    if (leftOut !== undefined) return ended({ passed: 0, failed: 0 }, leftOut);
    progress(`${name}: ${part.title}`);
    return ended(await part.run(tier, selection));
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    return ended({ passed: 0, failed: 1 });
  }
}

/**
 * Runs the parts. A part takes its cores only once its programs are installed, so other parts run meanwhile.
 * @param {readonly Part[]} parts
 * @param {Tier} tier
 * @param {readonly string[]} selection
 * @returns {Promise<Result[]>}
 */
async function runParts(parts, tier, selection) {
  const installations = startInstalling(parts.filter(({ missing }) => missing !== undefined));
  /** @type {import("./schedule.mjs").Job<Result | undefined>[]} */
  const jobs = parts.flatMap((part) => {
    const { cores, name, usesProgramsOf = [] } = part;
    const awaited = [name, ...usesProgramsOf].map((each) => installations.get(each));
    const waitForPrograms = async () => void (await Promise.allSettled(awaited));
    const after = [`programs of ${name}`, ...(name === BUILD ? [] : [BUILD]), ...(part.after ?? [])];
    return [
      { name: `programs of ${name}`, cores: 0, after: [], run: waitForPrograms },
      { name, cores, after, run: () => runPart(part, installations.get(name), tier, selection) },
    ];
  });
  const results = await runSideBySide(jobs, availableParallelism());
  return results.filter((result) => result !== undefined);
}

/**
 * @param {readonly string[]} names
 * @param {Tier} tier
 * @returns {readonly Part[]}
 */
function chosenParts(names, tier) {
  const known = PARTS.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`no part of the tests is called "${unknown}": there are ${known.join(", ")}`);
  if (names.length > 0) return PARTS.filter(({ name }) => name === BUILD || names.includes(name));
  return PARTS.filter((part) => includes(tier, part.tier));
}

/**
 * @param {Result} result
 * @returns {string}
 */
function summaryLine({ name, tally, leftOut, seconds }) {
  if (leftOut !== undefined) return `left out: ${name}: install with ${leftOut}`;
  const skipped = (tally.skipped ?? 0) > 0 ? `, ${tally.skipped} skipped` : "";
  return `${name.padEnd(13)} ${`${seconds}`.padStart(5)} s  ${tally.passed} passed, ${tally.failed} failed${skipped}`;
}

/** Whether this is a run whose outcome decides something, in which nothing may be left out. */
function underCi() {
  const ci = process.env["CI"] ?? "";
  return ci !== "" && ci !== "0" && ci !== "false";
}

/**
 * The final summary, and whether the run has passed.
 * @param {readonly Result[]} results
 * @param {boolean} ci Whether a part left out is a failure.
 * @returns {{ text: string, ok: boolean }}
 */
export function conclude(results, ci) {
  const { passed, failed } = sum(results.map(({ tally }) => tally));
  const leftOut = results.some((result) => result.leftOut !== undefined);
  // The output of an early part is far above by now.
  const failures = results.flatMap(({ tally }) => tally.failures ?? []).map((line) => `failed: ${line}`);
  const lines = [...failures, ...results.map(summaryLine)];
  const text = `\n${lines.join("\n")}\n\n${passed} passed, ${failed} failed\n`;
  return { text, ok: failed === 0 && !(leftOut && ci) };
}

/**
 * Says which programs the parts lack, before any of them is installed.
 * @param {readonly Part[]} parts
 */
async function announceInstalling(parts) {
  /** @type {Set<string>} */
  const lines = new Set();
  for (const part of parts) {
    const line = await part.missing?.();
    if (line !== undefined) lines.add(line);
  }
  if (lines.size > 0) progress(`this run installs, where it has the rights:\n  ${[...lines].join("\n  ")}`);
  allowInstalling(true);
}

/**
 * Reads the arguments of `npm test`: a tier as a flag, names of parts, and paths or `--shard=1/3` for vitest's main suite.
 * @param {readonly string[]} args
 * @returns {{ tier: Tier, parts: readonly Part[], selection: readonly string[], isAfterQuick: boolean }}
 */
export function planRun(args) {
  const selection = args.filter((argument) => /[\\/]/.test(argument));
  const flags = [AFTER_QUICK, ...TIERS.map((tier) => `--${tier}`)];
  const names = args.filter((argument) => !selection.includes(argument) && !flags.includes(argument));
  const tier = TIERS.findLast((each) => args.includes(`--${each}`)) ?? (selection.length > 0 ? "long" : "quick");
  for (const path of selection.filter((argument) => !argument.startsWith("--"))) checkPath(path);
  const parts = chosenParts(selection.length > 0 ? ["vitest", ...names] : names, tier);
  return { tier, parts, selection, isAfterQuick: args.includes(AFTER_QUICK) };
}

/** @param {string} path */
function checkPath(path) {
  const whole = resolve(ROOT, path);
  if (!existsSync(whole)) throw new Error(`${path} does not exist: name a directory or a file under tests/`);
  for (const [name, directory] of Object.entries(OWN_SUITES)) {
    if (whole.startsWith(join(ROOT, directory)))
      throw new Error(`the tests in ${directory} need further programs: run npm test -- --long ${name}`);
  }
}

/**
 * @param {readonly string[]} args
 * @returns {Promise<boolean>} Whether everything passed and, under CI, nothing was left out.
 */
export async function test(args) {
  const { isAfterQuick, parts, selection, tier } = planRun(args);
  const quick = isAfterQuick ? loadQuickResults() : [];
  process.env[FINISHED_VARIABLE] = JSON.stringify(finishedFiles(quick));
  const remaining = parts.filter(({ name }) => GROWING.includes(name) || !quick.some((done) => done.name === name));
  for (const { files, reason } of skippedOn()) progress(`skipped on this system: ${files.join(", ")}: ${reason}`);
  allowInstalling(false);
  if (includes(tier, "long")) await announceInstalling(remaining);
  const results = [
    ...quick.map((result) => ({ ...result, name: `quick ${result.name}` })),
    ...(await runParts(remaining, tier, selection)),
  ];
  saveResults(tier, results);
  if (args.length === 0) progress(MORE_TESTS);
  const slowest = tier === "quick" ? [] : slowestFiles(results);
  if (slowest.length > 0) progress(`the slowest files; ${timingsFile(tier)} has all:\n${slowest.join("\n")}`);
  const { text, ok } = conclude(results, underCi());
  process.stdout.write(text);
  return ok;
}
