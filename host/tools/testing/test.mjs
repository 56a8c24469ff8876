/**
 * Runs the parts of the tests to the end, whatever fails, side by side where the machine has the cores. Says how long each
 * took and, in the last line, how many tests passed and failed.
 */

import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { relative, resolve, sep } from "node:path";
import { allowInstalling } from "../packages.mjs";
import { progress, ROOT } from "../process.mjs";
import { changedFiles, nearestTestsOf, testsOf } from "./changed.mjs";
import { PARTS, sum } from "./parts.mjs";
import { skippedOn } from "./platforms.mjs";
import { runSideBySide } from "./schedule.mjs";
import { CI_LIST, includes, ownPartsOf, TIERS } from "./tiers.mjs";
import { loadQuickResults, saveResults, slowestFiles, timingsFile } from "./timings.mjs";

/** @import { Part, Tally } from "./parts.mjs" */
/** @import { Tier } from "./tiers.mjs" */

/** The part that all others need. */
const BUILD = "build";

const MORE_TESTS = "more tests: npm test -- --changed, npm test -- DIRECTORY, bash .ci/run, npm run test:all";

/**
 * @typedef {Part & { selection: readonly string[] }} Planned A part, with the tier and the files of its run.
 *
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
 * @param {Planned} part
 * @param {Promise<string | undefined> | undefined} installation
 * @returns {Promise<Result>}
 */
async function runPart(part, installation) {
  const { name, selection, tier } = part;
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
 * @param {readonly Planned[]} parts
 * @returns {Promise<Result[]>}
 */
async function runParts(parts) {
  const installations = startInstalling(parts.filter(({ missing }) => missing !== undefined));
  /** @type {import("./schedule.mjs").Job<Result | undefined>[]} */
  const jobs = parts.flatMap((part) => {
    const { cores, name, needs = BUILD, usesProgramsOf = [] } = part;
    const awaited = [name, ...usesProgramsOf].map((each) => installations.get(each));
    const waitForPrograms = async () => void (await Promise.allSettled(awaited));
    const after = [`programs of ${name}`, ...(name === BUILD ? [] : [needs]), ...(part.after ?? [])];
    return [
      { name: `programs of ${name}`, cores: 0, after: [], run: waitForPrograms },
      { name, cores, after, run: () => runPart(part, installations.get(name)) },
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
  if (names.length === 0) return PARTS.filter((part) => includes(tier, part.tier));
  const needed = PARTS.filter(({ name }) => names.includes(name)).map(({ needs }) => needs);
  return PARTS.filter(({ name }) => [BUILD, ...names, ...needed].includes(name));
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
 * Reads the arguments of `npm test`: a tier as a flag, names of parts, paths, and `--shard=1/3` for the main suite.
 * @param {readonly string[]} args
 * @returns {{ tier: Tier, parts: readonly Planned[] }}
 */
export function planRun(args) {
  const paths = args.filter((argument) => /[\\/]/.test(argument));
  const names = args.filter((argument) => !paths.includes(argument) && !TIERS.some((tier) => argument === `--${tier}`));
  const tier = TIERS.findLast((each) => args.includes(`--${each}`)) ?? (paths.length > 0 ? "long" : "quick");
  if (tier === "ci" && args.length > 1)
    throw new Error("--ci takes no other arguments: use --long for a part or a path");
  const parts = chosenParts([...names, ...paths.flatMap(partsOfPath)], tier).map((part) => ({
    ...part,
    tier,
    selection: paths.filter((path) => partsOfPath(path).includes(part.name)),
  }));
  if (tier !== "ci") return { tier, parts };
  // `npm test` has run the quick parts. Only the main suite has more to do, and the list runs it a second time.
  const portable = parts.filter(({ name }) => name !== BUILD && name !== "as-pect");
  const renamed = portable.map((part) => (part.name === "vitest" ? { ...part, name: "portable" } : part));
  return { tier, parts: [...planRun(["--long", ...Object.keys(CI_LIST)]).parts, ...renamed] };
}

/** @param {string} path */
function partsOfPath(path) {
  const whole = resolve(ROOT, path);
  if (!path.startsWith("--") && !existsSync(whole))
    throw new Error(`${path} does not exist: name a directory or a file under tests/`);
  return ownPartsOf(relative(ROOT, whole).replaceAll(sep, "/")) ?? ["vitest"];
}

/**
 * Runs the tests of the changed files, the nearest ones first, or with `--list` only prints them.
 * @param {string} flag `--changed` or `--changed=BASE`
 * @param {readonly string[]} others The other arguments.
 */
async function testChanged(flag, others) {
  const files = changedFiles(flag.split("=")[1]);
  progress(
    files.length === 0 ? "no file has changed: name a base, as in --changed=HEAD~1" : `changed: ${files.join(" ")}`,
  );
  const isListing = others.includes("--list");
  const nearest = await nearestTestsOf(files);
  if (nearest.length > 0) progress(`the nearest tests: ${nearest.join(" ")}`);
  if (nearest.length > 0 && !isListing) {
    // The full run repeats them with their long tests, so it alone decides the exit status.
    const hasPassed = await test(["--portable", ...nearest]);
    progress(`the nearest tests have ${hasPassed ? "passed" : "FAILED"}. All tests of the change follow`);
  }
  const tests = await testsOf(files);
  if (!isListing) return tests.length === 0 || test(["--long", ...tests, ...others]);
  for (const name of tests) process.stdout.write(`${name}\n`);
  return true;
}

/**
 * Runs `npm test` with these arguments.
 * @param {readonly string[]} args
 * @returns {Promise<boolean>} Whether everything passed and, under CI, nothing was left out.
 */
export async function test(args) {
  const changed = args.find((argument) => /^--changed(=|$)/.test(argument));
  if (changed !== undefined)
    return testChanged(
      changed,
      args.filter((argument) => argument !== changed),
    );
  const { parts, tier } = planRun(args);
  const quick = tier === "ci" ? loadQuickResults() : [];
  for (const { files, reason } of skippedOn()) progress(`skipped on this system: ${files.join(", ")}: ${reason}`);
  allowInstalling(false);
  if (includes(tier, "ci")) await announceInstalling(parts);
  const results = [...quick.map((result) => ({ ...result, name: `quick ${result.name}` })), ...(await runParts(parts))];
  saveResults(tier, results);
  if (args.length === 0) progress(MORE_TESTS);
  const slowest = tier === "quick" ? [] : slowestFiles(results);
  if (slowest.length > 0) progress(`the slowest files; ${timingsFile(tier)} has all:\n${slowest.join("\n")}`);
  const { text, ok } = conclude(results, underCi());
  process.stdout.write(text);
  return ok;
}
