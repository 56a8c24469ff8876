/** A `.wasm` file as a machine for `startReplica`, `simulate` and `startBoardMember`. */

import { readFile } from "node:fs/promises";
import { isBytes, kindOf } from "../base/checks.js";
import { reasonOf } from "../base/fs-errors.js";
import type { CommandContext, Machine } from "../machine/machine.js";
import { defineMachine } from "../machine/plain.js";
import { MachineFileError } from "./layout.js";
import { WasmProgram } from "./program.js";

/** The input of a `.wasm` machine. A text is passed as UTF-8, and gets its result as a text. */
export type Data = string | Uint8Array;
export type SameKind<Input extends Data> = Input extends string ? string : Uint8Array;

/** The machine's variables and static data. */
export interface WasmState {
  readonly memory: Uint8Array;
}

export type WasmMachine = Machine<
  WasmState,
  { readonly apply: (state: WasmState, command: Data, context: Pick<CommandContext, "index">) => Data },
  { readonly query: (state: WasmState, query?: Data) => Data }
> & { readonly program: WasmProgram };

export function toBytes(input: Data): Uint8Array {
  if (typeof input === "string") return new TextEncoder().encode(input);
  if (isBytes(input)) return input;
  throw new TypeError(`the input of a .wasm machine is ${kindOf(input)}: give a text or a Uint8Array`);
}

export function fromBytes<Input extends Data>(input: Input, result: Uint8Array): SameKind<Input> {
  return (typeof input === "string" ? new TextDecoder().decode(result) : result) as SameKind<Input>;
}

/**
 * Makes a machine of the bytes of a file from `metalraft machine build`. It has the command `apply` and the query `query`. Members
 * refuse each other unless their files are the same.
 * @throws {MachineFileError} if the bytes are no such file
 * @example const thermostat = wasmMachine(readFileSync("thermostat.wasm"));
 */
export function wasmMachine(bytes: Uint8Array): WasmMachine {
  if (!isBytes(bytes))
    throw new TypeError(`the argument of wasmMachine is ${kindOf(bytes)}: give the file's bytes, or use loadMachine`);
  const program = new WasmProgram(bytes);
  const machine = defineMachine({
    name: "wasm",
    initial: (): WasmState => ({ memory: program.initialState() }),
    commands: {
      apply: (state: WasmState, command: Data, { index }: Pick<CommandContext, "index">): Data =>
        fromBytes(command, program.apply(state.memory, toBytes(command), index)),
    },
    queries: {
      query: (state: WasmState, query: Data = ""): Data =>
        fromBytes(query, program.query(state.memory, toBytes(query))),
    },
  });
  return { ...machine, fingerprint: program.sha256, program };
}

/**
 * Reads a file from `metalraft machine build`, as {@link wasmMachine} does.
 * @throws {MachineFileError} that names the file
 * @example
 * const replica = await startReplica(await loadMachine("thermostat.wasm"));
 * await replica.commands.apply("set 21.5");
 * console.log(await replica.queries.query());
 */
export async function loadMachine(file: string | URL): Promise<WasmMachine> {
  try {
    return wasmMachine(await readFile(file));
  } catch (cause) {
    throw new MachineFileError(`${file}: ${reasonOf(cause)}`, { cause });
  }
}
