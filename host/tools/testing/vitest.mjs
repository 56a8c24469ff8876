/** Runs test files with vitest, once, and counts their tests. */

import { mkdtempSync, readFileSync, statfsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { ROOT, runNode } from "../process.mjs";
import { BUILT_VARIABLE } from "./built-modules.mjs";
import { TIER_VARIABLE } from "./tiers.mjs";
import { TIMINGS_VARIABLE } from "./timing-reporter.mjs";
import { UNHANDLED_VARIABLE } from "./unhandled-reporter.mjs";

/** @import { Tally } from "./parts.mjs" */
/** @import { Tier } from "./tiers.mjs" */

/**
 * @typedef {{ status: string }} Outcome
 * @typedef {Outcome & { fullName: string, failureMessages: string[] }} TestOutcome
 */

const REPORTERS = [
  "json",
  ...["progress", "unhandled", "timing"].map((name) => join(ROOT, `host/tools/testing/${name}-reporter.mjs`)),
];
const MAX_REASON_LENGTH = 200;
const SHARED_MEMORY = "/dev/shm";
const MIN_TEMPORARY_BYTES = 2 * 2 ** 30;

/**
 * Reads vitest's JSON report. A file that cannot be loaded fails without a failing test, and so does an error outside
 * of any test: each counts as one failure.
 * @param {string | undefined} report Undefined when vitest wrote none.
 * @param {number} status
 * @param {readonly string[]} [unhandled] The errors outside of any test.
 * @returns {Tally}
 */
export function readVitest(report, status, unhandled = []) {
  if (report === undefined)
    return {
      passed: 0,
      failed: 1,
      failures: [`vitest ended with status ${status} and no report: a test's process may have crashed`],
    };
  const { numPassedTests, numPendingTests, numTodoTests, testResults } = JSON.parse(report);
  /** @type {(Outcome & { name: string, message: string, assertionResults: TestOutcome[] })[]} */
  const files = testResults;
  const hasFailed = (/** @type {Outcome} */ result) => result.status === "failed";
  const unloaded = files.filter((file) => hasFailed(file) && !file.assertionResults.some(hasFailed));
  const failures = [
    ...unloaded.map(({ message, name }) => failureLine(basename(name), message)),
    ...files.flatMap(({ assertionResults, name }) =>
      assertionResults
        .filter(hasFailed)
        .map(({ failureMessages, fullName }) => failureLine(`${basename(name)} > ${fullName}`, failureMessages[0])),
    ),
    ...unhandled,
  ];
  if (failures.length === 0 && (status !== 0 || numPassedTests === 0))
    failures.push(`vitest ended with status ${status} after ${numPassedTests} passed tests`);
  return {
    passed: numPassedTests,
    failed: failures.length,
    skipped: numPendingTests + numTodoTests,
    failures,
  };
}

/** @param {string} name */
function failureLine(name, message = "") {
  const [reason = ""] = stripVTControlCharacters(message).split("\n");
  return `${name}: ${reason.slice(0, MAX_REASON_LENGTH)}`;
}

/**
 * The parent of the tests' temporary files: Linux's file system in memory, if it has room and may hold programs. One sync
 * of a busy disk can outlast the tests' election timeouts.
 */
function temporaryRoot() {
  const mount = readIfThere("/proc/mounts")
    ?.split("\n")
    .findLast((line) => line.includes(` ${SHARED_MEMORY} tmpfs rw`));
  if (mount === undefined || mount.includes("noexec") || process.env["TMPDIR"] !== undefined) return tmpdir();
  const { bavail, bsize } = statfsSync(SHARED_MEMORY);
  return bavail * bsize >= MIN_TEMPORARY_BYTES ? SHARED_MEMORY : tmpdir();
}

/**
 * Runs vitest on one tier of the tests, and counts those that have passed, failed or were skipped.
 * @param {Tier} tier
 * @param {readonly string[]} args
 * @returns {Promise<Tally>}
 */
export async function runVitest(tier, ...args) {
  // The suites with a configuration of their own run other programs, which may need much room.
  const root = args.includes("--config") ? tmpdir() : temporaryRoot();
  const directory = mkdtempSync(join(root, "metalraft-test-"));
  const file = join(directory, "vitest.json");
  const unhandledFile = join(directory, "unhandled.json");
  const timingsFile = join(directory, "timings.json");
  try {
    const reporters = [...REPORTERS.map((name) => `--reporter=${name}`), `--outputFile.json=${file}`];
    const env = {
      [TIER_VARIABLE]: tier,
      [BUILT_VARIABLE]: "yes",
      [UNHANDLED_VARIABLE]: unhandledFile,
      [TIMINGS_VARIABLE]: timingsFile,
      TMPDIR: root,
    };
    // All tests of a group may belong to a later tier. A run without any test still fails, in readVitest.
    const flags = ["--passWithNoTests", ...reporters];
    const { status } = await runNode("node_modules/vitest/vitest.mjs", ["run", ...args, ...flags], { env });
    const report = readIfThere(file);
    const unhandled = JSON.parse(readIfThere(unhandledFile) ?? "[]");
    return { ...readVitest(report, status, unhandled), files: JSON.parse(readIfThere(timingsFile) ?? "[]") };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** @param {string} file */
function readIfThere(file) {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return undefined;
  }
}
