/**
 * Draws mutants at random from the checked-out commit, and tests them (docs/internals/testing.md):
 * npm run mutants:random -- [--count N] [--jobs N]. The same command continues an interrupted run.
 */

import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { buildOrThrow } from "./build.mjs";
import { install } from "./install.mjs";
import { progress, ROOT, run } from "./process.mjs";
import { HAS_NODE_SQLITE, install as installPackages } from "./testing/runtimes.mjs";

const STRYKER = "@stryker-mutator/instrumenter";
const STRYKER_DIRECTORY = join(ROOT, "build/stryker");

/** @returns {Promise<import("../../sim/mutants/random/draw.js").Stryker>} */
async function loadStryker() {
  if (!(await installPackages("Stryker's instrumenter", STRYKER_DIRECTORY, { [STRYKER]: "10.3.0" })))
    throw new Error(`${STRYKER} could not be installed in build/stryker/`);
  const path = createRequire(join(STRYKER_DIRECTORY, "package.json")).resolve(STRYKER);
  const { Instrumenter } = await import(pathToFileURL(path).href);
  const instrumenter = new Instrumenter({ debug() {}, info() {}, warn: progress, isDebugEnabled: () => false });
  const options = { plugins: null, excludedMutations: [], ignorers: [] };
  return async (name, content) => (await instrumenter.instrument([{ name, content, mutate: true }], options)).mutants;
}

/** @param {string[]} args */
async function git(...args) {
  const { output, status } = await run("git", args, { capture: true });
  if (status !== 0) throw new Error(`git ${args[0]} failed: ${output}`);
  return output.trim();
}

async function main() {
  const { values } = parseArgs({
    options: { count: { type: "string", default: "100" }, jobs: { type: "string", default: "1" } },
  });
  for (const [flag, text] of Object.entries(values)) {
    if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${flag} is ${text}, and must be 1 or more`);
  }
  if (!HAS_NODE_SQLITE) throw new Error("Stryker and the tests of SQLite need a newer Node: use Node 24");
  if ((await git("status", "--porcelain")) !== "") throw new Error("a draw belongs to a commit: commit your changes");
  const commit = await git("rev-parse", "HEAD");
  await install();
  await buildOrThrow();
  const stryker = await loadStryker();
  const state = `build/random-mutants/${commit.slice(0, 8)}-${values.count}`;
  progress(`drawing the mutants, and finding the tests that reach them; the results are kept in ${state}/`);
  const { runRandomMutants } = await import(new URL("../../dist/sim/mutants/random/run.js", import.meta.url).href);
  const [count, jobs] = [Number(values.count), Number(values.jobs)];
  await runRandomMutants({ commit, count, jobs, state: join(ROOT, state), stryker });
}

// Only an orderly exit ends the tests' processes and removes the workshops.
process.once("SIGINT", () => process.exit(130));
process.once("SIGTERM", () => process.exit(143));
try {
  await main();
} catch (error) {
  progress(error instanceof Error ? error.message : String(error));
  process.exit(2);
}
