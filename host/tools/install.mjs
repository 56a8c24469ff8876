/**
 * Installs the dependencies when what lies in node_modules/ is not what package-lock.json asks for. npm leaves a record
 * of what it installed, so nothing is asked of the network when nothing has changed.
 *
 * npm runs under a process of its own, this file. If the run that needed it is killed, that process goes on to the end and
 * keeps others from installing beside it.
 */

import { existsSync, readFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { withLock } from "./lock.mjs";
import { progress, ROOT, runNode, runNpm } from "./process.mjs";

/**
 * @typedef {object} LockedPackage
 * @property {string} [version]
 * @property {string} [integrity]
 * @property {boolean} [optional]
 * @property {boolean} [dev]
 * @property {boolean} [inBundle] Whether it comes inside of another package.
 * @property {readonly string[]} [os]
 * @property {readonly string[]} [cpu]
 * @property {readonly string[]} [libc]
 */

/** npm's list of the installed packages, which it writes when an installation is complete. */
const RECORD = "node_modules/.package-lock.json";
const SELF = fileURLToPath(import.meta.url);
/** The variable that tells npm's scripts that this file has started npm. */
export const INSTALLING = "METALRAFT_INSTALLING";

/**
 * Reads a lock file of npm.
 * @param {string} file Relative to the root.
 * @returns {Map<string, LockedPackage> | undefined} The packages by directory, or undefined when there is no such file.
 */
function lockedPackages(file) {
  let text;
  try {
    text = readFileSync(join(ROOT, file), "utf8");
  } catch {
    return undefined;
  }
  try {
    const { packages = {} } = JSON.parse(text);
    return new Map(Object.entries(packages).filter(([directory]) => directory !== ""));
  } catch (error) {
    // The record of an install that was interrupted says nothing.
    if (file === RECORD) return undefined;
    throw new Error(`${file} is no JSON (${error}): restore it from the repository`);
  }
}

/**
 * The packages of package-lock.json that node_modules/ lacks, or has in another version. Optional packages are left out
 * that are for other systems.
 * @param {ReadonlyMap<string, LockedPackage>} wanted
 * @param {ReadonlyMap<string, LockedPackage>} found
 * @param {(directory: string) => boolean} isThere
 * @returns {string[]} Their directories.
 */
export function lacking(wanted, found, isThere) {
  const libc = [...found.values()].find((one) => one.libc !== undefined)?.libc;
  /**
   * @param {readonly string[] | undefined} allowed
   * @param {string} own
   */
  const fits = (allowed, own) => allowed === undefined || allowed.includes(own);
  /** @param {LockedPackage} one */
  const isForHere = ({ cpu, libc: own, os }) =>
    fits(os, process.platform) && fits(cpu, process.arch) && (own === undefined || libc?.[0] === own[0]);
  // npm's commands do not agree on whether the lock file lists what another package contains and does not need.
  const excess = [...found]
    .filter(([directory, { inBundle }]) => !wanted.has(directory) && inBundle !== true)
    .map(([directory]) => directory);
  const missing = [...wanted].filter(([directory, asked]) => {
    const there = found.get(directory);
    if (there === undefined) return asked.optional !== true || (asked.os !== undefined && isForHere(asked));
    return there.version !== asked.version || there.integrity !== asked.integrity || !isThere(directory);
  });
  return [...excess, ...missing.map(([directory]) => directory)];
}

/** Whether node_modules/ holds what package-lock.json asks for. */
export function dependenciesAreInstalled() {
  const wanted = lockedPackages("package-lock.json");
  if (wanted === undefined) throw new Error("package-lock.json is missing: restore it from the repository");
  const found = lockedPackages(RECORD);
  if (found === undefined) return false;
  return lacking(wanted, found, (directory) => existsSync(join(ROOT, directory, "package.json"))).length === 0;
}

/** Installs the dependencies unless they are there. Throws an error that says what to do when that fails. */
export async function install() {
  if (dependenciesAreInstalled()) return;
  const { status } = await runNode(SELF, []);
  if (status !== 0) throw new Error("the dependencies could not be installed: the reason is above");
}

async function installLocked() {
  if (dependenciesAreInstalled()) return;
  progress("installing dependencies (npm ci)");
  // An install that is interrupted from here on must not look like a whole one.
  await rm(join(ROOT, RECORD), { force: true });
  const flags = ["--include=dev", "--include=optional", "--no-audit", "--no-fund"];
  const { status, output } = await runNpm(["ci", ...flags], { capture: true, env: { [INSTALLING]: "1" } });
  if (status === 0) return;
  process.stderr.write(output);
  progress(
    "the dependencies could not be installed. npm's reason is above. Without a network: copy node_modules/ of a " +
      "checkout with the same package-lock.json here, or fill npm's cache beforehand, and run this again",
  );
  process.exitCode = 1;
}

if (process.argv[1] === SELF) await withLock(installLocked);
