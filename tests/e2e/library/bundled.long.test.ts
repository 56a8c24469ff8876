/** A program that uses the library becomes one file, which runs where neither the package nor its native checksum is. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type BuildOptions, build } from "esbuild";
import { expect, it, onTestFinished } from "vitest";
import { IN_MEMORY, ON_DISK, projectWithPrograms, run, threePorts } from "../../runtimes/programs.js";
import { EXAMPLE_TIMEOUT } from "../../support/processes/example.js";

/** Bundles a program into a directory with nothing else, and runs it. */
async function runBundled(contents: string, options: BuildOptions, args: readonly string[] = []): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "bundled-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const outfile = join(directory, options.format === "esm" ? "program.mjs" : "program.cjs");
  const stdin = { contents, resolveDir: projectWithPrograms() };
  const { warnings } = await build({ stdin, outfile, bundle: true, logLevel: "silent", ...options });
  if (!contents.includes("metalraft/server")) expect(warnings).toEqual([]);
  return run(directory, process.execPath, [outfile, ...args]);
}

const SERVER = `import { startServer } from "metalraft/server"; startServer().then((server) => server.stop()).then(() => console.log("ran"));`;

it.each(["cjs", "esm"] as const)(
  "replicas and the server run bundled as %s",
  { timeout: EXAMPLE_TIMEOUT },
  async (format) => {
    expect(await runBundled(`import "./on-disk.mjs";`, { platform: "node", format }, await threePorts())).toBe(ON_DISK);
    expect(await runBundled(SERVER, { platform: "node", format })).toBe("ran");
  },
);

it("a bundle for browsers needs nothing of Node", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const banner = { js: "delete globalThis.setImmediate; delete globalThis.Buffer;" };
  expect(
    await runBundled(`import { inMemory } from "./in-memory.mjs"; inMemory().then(console.log);`, { banner }),
  ).toBe(IN_MEMORY);
});
