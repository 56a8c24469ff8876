/** `machine build` on a file that exists. */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { machineCommand } from "../../../../host/cli/machine/machine.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { COMPILE_TIMEOUT } from "../../wasm-machine/sources.js";

test("a replaced machine is kept, and serves as --previous", { timeout: COMPILE_TIMEOUT }, async () => {
  const directory = temporaryDirectory();
  const [source, output] = [join(directory, "count.ts"), join(directory, "count.wasm")];
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const build = async (step: number, ...flags: string[]) => {
    writeFileSync(source, `let count = 0; export function up(): i32 { return (count += ${step}); }`);
    await machineCommand().parseAsync(["build", source, "-o", output, "--json", ...flags], { from: "user" });
    return JSON.parse(String(write.mock.lastCall?.[0]));
  };

  const { sha256 } = await build(1);
  const running = readFileSync(output);
  expect((await build(1)).warnings).toEqual([]);
  const kept = join(`${output}.earlier`, `${sha256.slice(0, 8)}.wasm`);
  expect((await build(2)).warnings).toEqual([expect.stringContaining(`--previous ${kept}`)]);
  expect(await build(2, "--previous", kept)).toMatchObject({ version: 2, previous: sha256 });
  expect(readFileSync(kept)).toEqual(running);
  expect(readdirSync(`${output}.earlier`)).toHaveLength(2);
});
