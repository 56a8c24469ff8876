/**
 * Programs that npm does not install: finds out which are missing, and installs them where that is known to work (Debian, as
 * root). `npm test` disables installing. Node built-ins only: runs before any dependency is installed.
 */

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { homedir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { progress, run } from "./process.mjs";

/**
 * @typedef {object} Tool
 * @property {string} name
 * @property {() => Promise<boolean>} isThere
 * @property {readonly string[]} packages Debian's packages that bring it; none when they are too old.
 * @property {string} [otherwise] Command line that installs it where those packages do not.
 * @property {Setting} [setting] Tells those packages how to install themselves.
 *
 * @typedef {object} Setting A file that is there only during the installation.
 * @property {string} file
 * @property {string} text
 */

/** How long apt waits for a lock that another process holds, in seconds. */
const APT_LOCK_WAIT = 300;

/** The PATH with the directory of cargo's own installer, which is often missing from it. */
const SEARCH = `${process.env["PATH"] ?? ""}${delimiter}${join(homedir(), ".cargo", "bin")}`;

/**
 * Runs a program and captures its output.
 * @param {string} program
 * @param {readonly string[]} args
 * @param {Record<string, string>} [env]
 */
export function quietly(program, args, env = {}) {
  return run(program, args, { capture: true, env: { PATH: SEARCH, ...env } });
}

/**
 * Whether a program is there and answers.
 * @param {string} program
 * @param {string} [argument]
 */
export async function responds(program, argument = "--version") {
  try {
    return (await quietly(program, [argument])).status === 0;
  } catch {
    return false;
  }
}

/**
 * The tools that the machine lacks.
 * @param {readonly Tool[]} tools
 * @returns {Promise<readonly Tool[]>}
 */
export async function lackingOf(tools) {
  const there = await Promise.all(tools.map((tool) => tool.isThere()));
  return tools.filter((_, i) => !there[i]);
}

let isInstallingAllowed = true;

/**
 * Sets whether missing programs are installed from now on, or only named.
 * @param {boolean} isAllowed
 */
export function allowInstalling(isAllowed) {
  isInstallingAllowed = isAllowed;
}

export function mayInstall() {
  return isInstallingAllowed;
}

const hasApt = () => process.platform === "linux" && existsSync("/usr/bin/apt-get");

function canUseApt() {
  return process.getuid?.() === 0 && existsSync("/etc/debian_version") && hasApt();
}

/** @param {readonly string[]} packages */
async function install(packages) {
  progress(`installing ${packages.join(", ")} (apt-get)`);
  const lock = ["-o", `DPkg::Lock::Timeout=${APT_LOCK_WAIT}`, "-q"];
  const env = { DEBIAN_FRONTEND: "noninteractive" };
  const names = ["install", "-y", "--no-install-recommends", ...packages];
  const first = await quietly("apt-get", [...lock, ...names], env);
  if (first.status === 0) return;
  await quietly("apt-get", [...lock, "update"], env);
  const { status, output } = await quietly("apt-get", [...lock, ...names], env);
  if (status !== 0) process.stderr.write(output);
}

/**
 * @param {readonly Setting[]} settings
 * @param {() => Promise<void>} action
 */
async function withSettings(settings, action) {
  try {
    for (const { file, text } of settings) {
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text);
    }
    await action();
  } finally {
    for (const { file } of settings) await rm(file, { force: true });
  }
}

/**
 * How to install the tools that the machine lacks, as a command line where there is apt-get; undefined when it lacks
 * none. Installs them first where that is allowed and possible.
 * @param {readonly Tool[]} tools
 * @returns {Promise<string | undefined>}
 */
export async function missingOf(tools) {
  let lacking = await lackingOf(tools);
  const packages = lacking.flatMap((tool) => tool.packages);
  if (packages.length > 0 && mayInstall() && canUseApt()) {
    const settings = lacking.flatMap((tool) => tool.setting ?? []);
    await withSettings(settings, () => install(packages));
    lacking = await lackingOf(tools);
  }
  if (lacking.length === 0) return undefined;
  const left = lacking.flatMap((tool) => tool.packages);
  const lines = lacking.flatMap((tool) => tool.otherwise ?? []);
  if (left.length === 0) return lines.join(" && ");
  if (hasApt()) return [`apt-get install -y ${left.join(" ")}`, ...lines].join(" && ");
  const names = lacking.filter((tool) => tool.packages.length > 0).map(({ name }) => name);
  return [`your package manager (${names.join(", ")})`, ...lines].join(", and ");
}
