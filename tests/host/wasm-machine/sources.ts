/** Machines for tests, from a text or a file. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildMachine } from "../../../host/wasm-machine/compile.js";
import type { MachineFile } from "../../../host/wasm-machine/file.js";
import { type TypedMachine, wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

/** The compiler takes seconds to load. */
export const COMPILE_TIMEOUT = 240_000;

/** firmware/wasm/test/tally-1.ts and tally-2.ts. */
export type Tally = TypedMachine<
  { add: (input: { amount: number }) => number; arm: (input: { delay: number }) => void },
  { total: () => number; rung: () => number; migrated: () => number }
>;

export async function buildTallies(): Promise<[Tally, Tally]> {
  const first = wasmMachine<Tally>((await buildMachine("firmware/wasm/test/tally-1.ts")).bytes);
  return [first, wasmMachine<Tally>((await buildMachine("firmware/wasm/test/tally-2.ts", first.program.file)).bytes)];
}

export function sourceFile(text: string): string {
  const source = join(temporaryDirectory(), "my machine.ts");
  writeFileSync(source, `import { input, NEVER, now, output, previous } from "metalraft/machine";\n${text}`);
  return source;
}

export async function build(text: string, previous?: MachineFile) {
  const { bytes, warnings } = await buildMachine(sourceFile(text), previous);
  const machine = wasmMachine<TypedMachine>(bytes);
  return { machine, warnings, file: machine.program.file };
}

/** A machine with a state of its own. */
export function instanceOf({ commands, program, queries }: TypedMachine, memory = program.initialState()) {
  const call = (name: string, input?: unknown) =>
    name in queries ? queries[name]?.({ memory }, input) : commands[name]?.({ memory }, input, { index: 7, now: 1000 });
  return { memory, call };
}
