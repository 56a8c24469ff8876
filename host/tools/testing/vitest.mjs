/**
 * Runs test files with vitest and counts their tests. Files with real processes wait for real clocks and disks, which a busy
 * machine can hold up for longer than any test waits. So if one of these fails beside others, it runs once more by itself, and
 * what fails again has failed.
 */

import { mkdtempSync, readFileSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, sep } from "node:path";
import { progress, ROOT, runNode } from "../process.mjs";
import { BUILT_VARIABLE } from "./built-modules.mjs";

/** @import { Extent, Tally } from "./parts.mjs" */

/** Where tests and tools read the extent of the run; see tests/support/extent.ts. */
export const EXTENT_VARIABLE = "METALRAFT_TESTS";

/** Directories of files with real processes. */
const REAL_TIME = ["tests/e2e/", "tests/firmware/", "tests/sim/explorer/browser/"];
/** If more files fail than this, the machine is not the reason. */
const MAX_REPEATED = 3;

const SHARED_MEMORY = "/dev/shm";
const MIN_TEMPORARY_BYTES = 2 * 2 ** 30;

/**
 * Reads vitest's JSON report. A file that cannot be loaded fails without a failing test, and so does an error outside
 * of any test: each counts as one failure.
 * @param {string | undefined} report Undefined when vitest wrote none.
 * @param {number} status
 * @returns {Tally}
 */
export function readVitest(report, status) {
  if (report === undefined) return { passed: 0, failed: 1 };
  const { numPassedTests, numFailedTests, numPendingTests, numTodoTests } = JSON.parse(report);
  const unloaded = failedFiles(report).filter(({ tests }) => tests === 0);
  const failed = numFailedTests + unloaded.length;
  const broken = status !== 0 || numPassedTests + failed === 0;
  return {
    passed: numPassedTests,
    failed: broken ? Math.max(failed, 1) : failed,
    skipped: numPendingTests + numTodoTests,
  };
}

/**
 * The files that failed, and how many tests in each; 0 if the file could not be loaded.
 * @param {string} report
 * @returns {{ name: string, tests: number }[]}
 */
function failedFiles(report) {
  /** @type {{ name: string, status: string, assertionResults: { status: string }[] }[]} */
  const files = JSON.parse(report).testResults;
  return files
    .map(({ assertionResults, name, status }) => {
      const tests = assertionResults.filter((test) => test.status === "failed").length;
      return { name, tests, failed: status === "failed" || tests > 0 };
    })
    .filter(({ failed }) => failed);
}

/**
 * The files to run once more: those that failed, if all of them have real processes and there are only a few.
 * @param {string | undefined} report
 * @returns {string[]} Relative to the project, with slashes.
 */
export function filesToRepeat(report) {
  if (report === undefined) return [];
  const failed = failedFiles(report);
  const names = failed.map(({ name }) => relative(ROOT, name).split(sep).join("/"));
  const isRealTime = (/** @type {string} */ name) => REAL_TIME.some((directory) => name.startsWith(directory));
  return failed.every(({ tests }) => tests > 0) && names.length <= MAX_REPEATED && names.every(isRealTime) ? names : [];
}

/**
 * @param {Extent} extent
 * @param {readonly string[]} args
 * @returns {Promise<Tally>}
 */
export async function runVitest(extent, ...args) {
  const { report, status } = await attempt(extent, args);
  const tally = readVitest(report, status);
  const files = filesToRepeat(report);
  if (files.length === 0) return tally;
  progress(`failed beside others, runs again by itself: ${files.join(", ")}`);
  const again = await attempt(extent, [...args, ...files, "--maxWorkers=1"]);
  const { failed } = readVitest(again.report, again.status);
  return { ...tally, passed: tally.passed + tally.failed - failed, failed };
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
 * @param {Extent} extent
 * @param {readonly string[]} args
 * @returns {Promise<{ report: string | undefined, status: number }>}
 */
async function attempt(extent, args) {
  // The suites with a configuration of their own run other programs, which may need much room.
  const root = args.includes("--config") ? tmpdir() : temporaryRoot();
  const directory = mkdtempSync(join(root, "metalraft-test-"));
  const file = join(directory, "vitest.json");
  try {
    const reporters = ["--reporter=default", "--reporter=json", `--outputFile.json=${file}`];
    const env = { [EXTENT_VARIABLE]: extent, [BUILT_VARIABLE]: "yes", TMPDIR: root };
    const { status } = await runNode("node_modules/vitest/vitest.mjs", ["run", ...args, ...reporters], { env });
    const report = readIfThere(file);
    if (report === undefined)
      progress(`vitest ended with status ${status} and no report: a test's process may have crashed`);
    return { report, status };
  } finally {
    rmSync(directory, { recursive: true, force: true });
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
