/** The largest functions that a build accepts run in a chip's stack, which is a quarter of a process's. */

import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { whyNoBoards } from "../../host/cli/boards/emulated-board.js";
import { Compiler } from "../../host/wasm-machine/compiler/assemblyscript.js";
import { readExports } from "../../host/wasm-machine/compiler/exports.js";
import { buildFormat2 } from "../../host/wasm-machine/compiler/module.js";
import { writeMachineFile } from "../../host/wasm-machine/file.js";
import { MAX_STACK_BYTES } from "../../host/wasm-machine/layout.js";
import { wasmMachine } from "../../host/wasm-machine/wasm-machine.js";
import { build, COMPILE_TIMEOUT, sourceFile } from "../host/wasm-machine/sources.js";
import { Board } from "../support/processes/board.js";
import { temporaryDirectory } from "../support/processes/harness.js";
import { freePort } from "../support/processes/ports.js";
import { built, until } from "./consoles.js";
import { boardOf } from "./lone-board.js";

const program = built("posix-fast/metalraft-node-chip-stack");

/** Each line takes eight bytes of the frame. */
const SHAPES = [
  { name: "constants", line: (at: number) => `if (uid == ${5_000_000_000 + 7919 * at}) return 1;` },
  { name: "copies of locals", line: () => "mix = uid - load<u64>(changetype<usize>(table) + (<i32>mix & 8));" },
];

it.skipIf(!existsSync(program)).each(SHAPES)("with $name", { timeout: COMPILE_TIMEOUT }, async ({ line }) => {
  const textOf = (length: number) => `const table = new StaticArray<u64>(8);
      let mix: u64 = 0;
      export function swipe(uid: u64): u64 { ${Array.from({ length }, (_, at) => line(at)).join("\n")} return uid; }`;
  const buildWith = (length: number) => build(textOf(length));
  const needed = Number(/about (\d+) bytes of stack/.exec(`${await buildWith(300).catch(String)}`)?.[1]);
  const most = 300 - Math.ceil((needed - MAX_STACK_BYTES) / 8);
  expect(most).toBeGreaterThan(190);
  await expect(buildWith(most + 1)).rejects.toThrow(/bytes of stack.*StaticArray/);
  const machine = join(temporaryDirectory(), "machine.wasm");
  const { file } = await buildWith(most);
  writeFileSync(machine, file.bytes ?? "");

  // Earlier releases have built larger ones, which still load and can be replaced.
  const compiler = await Compiler.for(sourceFile(textOf(most + 1)));
  const { module } = await buildFormat2(compiler, await readExports(compiler));
  const released = wasmMachine(writeMachineFile({ ...file, module })).program.file;
  expect((await build(textOf(1), released)).file.version).toBe(2);

  const port = await freePort();
  const options = { id: 1, cluster: 1n, port, flash: `${machine}.flash`, members: `1=127.0.0.1:${port}` };
  const engines = (["fast", "classic"] as const).filter((engine) => whyNoBoards(engine) === undefined);
  const chips = await Promise.all(engines.map(async (interpreter) => (await boardOf({ interpreter, machine })).board));
  for (const board of [new Board({ ...options, program, flags: ["--machine", machine] }), ...chips]) {
    await board.start();
    await until(board, "swipe 7", /^ok \d+ 7$/);
  }
});
