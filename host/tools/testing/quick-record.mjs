/** The record of a passed `npm test`, by which `.ci/run` repeats nothing. */

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../process.mjs";

/**
 * @typedef {object} PassedFile
 * @property {readonly string[]} names The tests that passed at their full size, each with its suites.
 * @property {boolean} isWhole These are all of its tests.
 *
 * @typedef {Readonly<Record<string, PassedFile>>} PassedFiles By absolute path.
 *
 * @typedef {object} QuickRecord
 * @property {number} passed The tests of all parts.
 * @property {number} seconds
 * @property {PassedFiles} files
 */

const FILE = join(ROOT, "build/quick-tests.json");
/** Makes vitest run the rest. It is no variable, because a vitest that a test starts must not inherit it. */
export const REST_FLAG = "--mode=rest";
/** A file with this text has further tests in a long run. */
const BY_EXTENT = /\bTAKES_ALL\b/;
/** This directory has a test for each engine that is built. */
const BY_ENGINE = /\/tests\/contract\//;

/** @param {QuickRecord | undefined} record Undefined removes it. */
export function writeQuickRecord(record) {
  if (record === undefined) return rmSync(FILE, { force: true });
  writeFileSync(FILE, JSON.stringify(record));
}

/** @returns {QuickRecord} */
export function readQuickRecord() {
  if (!existsSync(FILE)) throw new Error("--rest needs a passed npm test: run that first");
  return JSON.parse(readFileSync(FILE, "utf8"));
}

/** The files in which the rest would find no further test. */
export function finishedFiles() {
  return Object.entries(readQuickRecord().files).flatMap(([file, { isWhole }]) =>
    isWhole && !BY_ENGINE.test(file) && !BY_EXTENT.test(readFileSync(file, "utf8")) ? [file] : [],
  );
}
