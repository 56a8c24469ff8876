/** The comparison of two builds by the digests of their runs. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { main } from "../../../sim/host-world/compare-builds.js";
import { drawNodeSwarm, runHostWorld } from "../../../sim/host-world/index.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

async function compare(...args: string[]) {
  const lines: string[] = [];
  return { status: await main(args, (line) => lines.push(line)), text: lines.join("\n") };
}

test("equal digests pass, and a seed with another digest is named", async () => {
  const { digest, steps } = await runHostWorld(drawNodeSwarm(1));
  const directory = temporaryDirectory();
  mkdirSync(join(directory, "dist/sim/host-world"), { recursive: true });
  writeFileSync(join(directory, "package.json"), '{ "type": "module" }');
  // This build gives every seed the run of seed 1.
  const result = JSON.stringify({ digest, steps, rule: null });
  const source = `export const drawNodeSwarm = () => ({}); export const runHostWorld = async () => (${result});`;
  writeFileSync(join(directory, "dist/sim/host-world/index.js"), source);
  const { status, text } = await compare(directory, "--world", "nodes", "--runs", "2");
  expect([status, text]).toEqual([1, expect.stringMatching(/^nodes, seed 2: .*\nnodes: 1 of 2 runs have equal/)]);
  expect((await compare(directory, "--world", "nodes", "--runs", "1")).status).toBe(0);
}, 60_000);

test("a directory that is not built is refused", async () => {
  expect(await compare(temporaryDirectory())).toEqual({ status: 2, text: expect.stringContaining("npm run build") });
});
