/** Builds earlier releases from this repository's history, for the tests of rolling upgrades. */

import { existsSync, mkdirSync, unlinkSync } from "node:fs";
import { join } from "node:path";
import { progress, ROOT, run } from "../process.mjs";
import { releasesIn } from "../release/versions.mjs";
import { includes } from "./tiers.mjs";

/** The earlier releases, newest first. Only the last tier tests more than the first of them. */
const RELEASES = releasesIn(ROOT);
/** A built clone of another release, which is tested in place of the listed ones. */
const OTHER = process.env["METALRAFT_EARLIER"];

/** A release's firmware as a process, which is built last. */
export const BOARD = "build/firmware/posix-fast/metalraft-node";

/** The releases from which a run of this tier upgrades. */
export function earlierReleases(/** @type {string} */ tier) {
  if (OTHER !== undefined) return [{ name: OTHER, commit: undefined, directory: OTHER }];
  const releases = includes(tier, "all") ? RELEASES : RELEASES.slice(0, 1);
  return releases.map((release) => ({ ...release, directory: join(ROOT, "build/releases", release.commit) }));
}

/** The command line that fetches the releases; undefined if this clone has them. */
export async function missing() {
  const { status } = await run("git", ["cat-file", "-e", `${RELEASES.at(-1)?.commit}^{commit}`], { capture: true });
  return status === 0 || OTHER !== undefined ? undefined : "git fetch --unshallow";
}

export async function buildEarlierReleases(/** @type {string} */ tier) {
  for (const { commit, directory, name } of earlierReleases(tier)) {
    if (commit === undefined || existsSync(join(directory, BOARD))) continue;
    progress(`building release ${name}`);
    const archive = `${directory}.tar`;
    mkdirSync(directory, { recursive: true });
    // Its tests would take half of the compiler's time.
    await step(ROOT, "git", "archive", "--output", archive, commit, ".", ":!biome.json", ":!tests");
    await step(directory, "tar", "-xf", archive);
    unlinkSync(archive);
    await step(directory, process.execPath, "host/tools/run.mjs", "build");
    await step(directory, process.execPath, "host/tools/firmware.mjs", "posix-fast");
  }
}

/**
 * @param {string} cwd
 * @param {string} program
 * @param {string[]} args
 */
async function step(cwd, program, ...args) {
  // Without the optimizer, the firmware compiles in a third of the time. A release's warnings can no longer be mended.
  const env = { CMAKE_BUILD_TYPE: "None", CFLAGS: "-w" };
  const { status, output } = await run(program, args, { capture: true, cwd, env });
  if (status !== 0) throw new Error(`${program} ${args.join(" ")} failed in ${cwd}:\n${output}`);
}
