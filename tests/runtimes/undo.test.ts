/** The differential test of the undo log in each runtime. A cluster may mix them, so their checksums must agree. */

import { join } from "node:path";
import { build } from "esbuild";
import { expect, it } from "vitest";
import { RUNTIMES } from "../../host/tools/testing/runtimes.mjs";
import { checksumsOfExamples } from "../host/machine/undo/examples.js";
import { ROOT } from "../support/processes/example.js";
import { temporaryDirectory } from "../support/processes/harness.js";
import { run } from "./programs.js";

const SEEDS = 300;

it.each([
  ["Node 22", 10_000, []],
  ["Node 24", 20_000, []],
  ["Bun", 30_000, ["--no-install"]],
  ["Deno", 40_000, ["run", "--allow-all", "--no-lock"]],
] as const)("%s: random programs behave as on plain data, from seed %i on", async (name, first, flags) => {
  const directory = temporaryDirectory();
  const contents = `import { compareOnSeed } from "./differential.js";
    import { checksumsOfExamples } from "./examples.js";
    for (let seed = ${first}; seed < ${first + SEEDS}; seed++) await compareOnSeed(seed);
    console.log(JSON.stringify(checksumsOfExamples()));`;
  const stdin = { contents, resolveDir: join(ROOT, "tests/host/machine/undo") };
  await build({ stdin, bundle: true, format: "esm", platform: "node", outfile: join(directory, "main.mjs") });
  expect(JSON.parse(await run(directory, RUNTIMES[name], [...flags, "main.mjs"]))).toEqual(checksumsOfExamples());
});
