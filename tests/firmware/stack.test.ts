/** Large functions run with a chip's default stack, which is a quarter of a process's, or request a larger one. */

import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { whyNoBoards } from "../../host/cli/boards/emulated-board.js";
import { identityOf, type MachineFile, writeMachineFile } from "../../host/wasm-machine/file.js";
import { MAX_STACK_BYTES } from "../../host/wasm-machine/layout.js";
import { build, COMPILE_TIMEOUT } from "../host/wasm-machine/sources.js";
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
  const large = await buildWith(300);
  const needed = Number(/about (\d+) bytes of stack.*StaticArray/.exec(large.warnings.join())?.[1]);
  const most = 300 - Math.ceil((needed / 2 - MAX_STACK_BYTES) / 8);
  expect(most).toBeGreaterThan(190);
  const usual = await buildWith(most);
  expect(usual.warnings).toEqual([]);
  await expectToRun(usual.file);

  // The request is no enum, and leaves the identity as earlier releases have built it.
  expect(large.file).toMatchObject({ enums: [], sha256: identityOf(writeMachineFile(large.file)) });
  await expectToRun(large.file);
  const successor = await build(textOf(1), large.file);
  expect(successor.warnings.join()).not.toContain("stack");
  expect(Buffer.from(successor.file.bytes ?? []).includes(`stack ${needed}\0`)).toBe(true);
});

async function expectToRun(file: MachineFile): Promise<void> {
  const machine = join(temporaryDirectory(), "machine.wasm");
  writeFileSync(machine, file.bytes ?? "");
  const port = await freePort();
  const options = { id: 1, cluster: 1n, port, flash: `${machine}.flash`, members: `1=127.0.0.1:${port}` };
  const engines = (["fast", "classic"] as const).filter((engine) => whyNoBoards(engine) === undefined);
  const chips = await Promise.all(engines.map(async (interpreter) => (await boardOf({ interpreter, machine })).board));
  for (const board of [new Board({ ...options, program, flags: ["--machine", machine] }), ...chips]) {
    await board.start();
    await until(board, "swipe 7", /^ok \d+ 7$/);
  }
}
