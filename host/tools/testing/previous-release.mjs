/** Builds the previous release from this repository's history, for the tests of rolling upgrades. */

import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { progress, ROOT, run } from "../process.mjs";

/** Release 0.4.0. */
const COMMIT = "771052a5";
/** A built clone of another release, to test in its place. */
const OTHER = process.env["METALRAFT_EARLIER"];

export const PREVIOUS_RELEASE = OTHER ?? join(ROOT, "build/releases", COMMIT);
/** Its firmware as a process, which is built last. */
export const PREVIOUS_BOARD = join(PREVIOUS_RELEASE, "build/firmware/posix-fast/metalraft-node");

/** The command line that fetches the release; undefined if this clone has it. */
export async function missing() {
  const { status } = await run("git", ["cat-file", "-e", `${COMMIT}^{commit}`], { capture: true });
  return status === 0 || OTHER !== undefined ? undefined : "git fetch --unshallow";
}

export async function buildPreviousRelease() {
  if (OTHER !== undefined || existsSync(PREVIOUS_BOARD)) return;
  progress(`building the release of commit ${COMMIT}`);
  const archive = `${PREVIOUS_RELEASE}.tar`;
  mkdirSync(PREVIOUS_RELEASE, { recursive: true });
  await step(ROOT, "git", "archive", "--output", archive, COMMIT, ".", ":!biome.json");
  await step(PREVIOUS_RELEASE, "tar", "-xf", archive);
  rmSync(archive);
  await step(PREVIOUS_RELEASE, process.execPath, "host/tools/run.mjs", "build");
  await step(PREVIOUS_RELEASE, process.execPath, "host/tools/firmware.mjs", "posix-fast");
}

/**
 * @param {string} cwd
 * @param {string} program
 * @param {string[]} args
 */
async function step(cwd, program, ...args) {
  const { status, output } = await run(program, args, { capture: true, cwd });
  if (status !== 0) throw new Error(`${program} ${args.join(" ")} failed in ${cwd}:\n${output}`);
}
