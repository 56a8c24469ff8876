/** A `.wasm` file as a machine for `startReplica`, `simulate` and `startBoardMember`. */

import { readFile } from "node:fs/promises";
import { isBytes, kindOf } from "../base/checks.js";
import { reasonOf } from "../base/fs-errors.js";
import type { CommandContext, Commands, Machine, Queries } from "../machine/machine.js";
import { defineMachine } from "../machine/plain.js";
import { CallCodec } from "./call-codec.js";
import { envelop, stamped } from "./envelope.js";
import { readMachineFile } from "./file.js";
import { generatorOf } from "./generators.js";
import { MachineFileError } from "./layout.js";
import { dueOf, WasmProgram } from "./program.js";

/** The input of an untyped machine (interface 1). A string is passed as UTF-8, and its result is a string too. */
export type Data = string | Uint8Array;
export type SameKind<Input extends Data> = Input extends string ? string : Uint8Array;

/** The machine's variables and static data. */
export interface WasmState {
  readonly memory: Uint8Array;
}

/** A `.wasm` machine, typed or untyped. */
export type AnyWasmMachine = Machine<WasmState, unknown, unknown> & { readonly program: WasmProgram };

type Calls = Readonly<Record<string, (input: never) => unknown>>;

/** A typed machine with these commands and queries. `metalraft machine build` declares one for each source. */
export type TypedMachine<
  C extends Calls = Record<string, (input?: unknown) => unknown>,
  Q extends Calls = Record<string, (input?: unknown) => unknown>,
> = Machine<
  WasmState,
  {
    readonly [Name in keyof C]: (
      state: WasmState,
      input: Parameters<C[Name]>[0],
      context: Pick<CommandContext, "index" | "now">,
    ) => ReturnType<C[Name]>;
  },
  { readonly [Name in keyof Q]: (state: WasmState, ...input: Parameters<Q[Name]>) => ReturnType<Q[Name]> }
> & { readonly program: WasmProgram };

/** An untyped `.wasm` machine (interface 1), with one command and one query that take bytes or text. */
export type WasmMachine = Machine<
  WasmState,
  { readonly apply: (state: WasmState, command: Data, context: Pick<CommandContext, "index">) => Data },
  { readonly query: (state: WasmState, query?: Data) => Data }
> & { readonly program: WasmProgram };

export function toBytes(input: Data): Uint8Array {
  if (typeof input === "string") return new TextEncoder().encode(input);
  if (isBytes(input)) return input;
  const error = new TypeError(`the input of a .wasm machine is ${kindOf(input)}: give a text or a Uint8Array`);
  // An enumerable field would change the stored outcome.
  throw Object.defineProperty(error, "expose", { value: true });
}

export function fromBytes<Input extends Data>(input: Input, result: Uint8Array): SameKind<Input> {
  return (typeof input === "string" ? new TextDecoder().decode(result) : result) as SameKind<Input>;
}

function untypedHandlers(program: WasmProgram) {
  return {
    commands: {
      apply: (state: WasmState, command: Data, { index }: Pick<CommandContext, "index">): Data =>
        fromBytes(command, program.apply(state.memory, toBytes(command), index)),
    },
    queries: {
      query: (state: WasmState, query: Data = ""): Data =>
        fromBytes(query, program.query(state.memory, toBytes(query))),
    },
  };
}

/**
 * The handlers with which a replica runs a typed machine. A replica has sessions of its own, so the envelope only
 * carries the time, which is always the date.
 */
function typedHandlers(program: WasmProgram) {
  const codecs = program.file.calls.map((call) => new CallCodec(call));
  const byName = <Value>(kind: string | undefined, make: (codec: CallCodec) => Value) =>
    Object.fromEntries(
      codecs.filter(({ call }) => call.kind === (kind ?? call.kind)).map((codec) => [codec.call.name, make(codec)]),
    );
  return {
    commands: byName<Commands<WasmState>[string]>(
      "command",
      (codec) =>
        (state, input, { index, now }) =>
          codec.decode(
            program.apply(state.memory, stamped(envelop(codec.encode(input)), now, program.readsDate), index),
          ),
    ),
    queries: byName<Queries<WasmState>[string]>(
      "query",
      (codec) => (state, input) => codec.decode(program.query(state.memory, codec.encode(input))),
    ),
    inputs: byName(undefined, (codec) => codec),
    due: Object.fromEntries(
      program.file.timers.map((command, timer) => [command, (state: WasmState) => dueOf(state.memory, timer)]),
    ),
    generate: byName(undefined, ({ call }) => generatorOf(call)),
  };
}

function machineOf(program: WasmProgram): Machine<WasmState> & AnyWasmMachine {
  const { file, previous, sha256 } = program;
  const base = defineMachine({
    name: "wasm",
    version: file.version,
    initial: (): WasmState => ({ memory: program.initialState() }),
    commands: {},
    ...(previous && {
      previous: machineOf(previous),
      migrate: (state: unknown) => ({ memory: program.migrate((state as WasmState).memory) }),
    }),
  });
  const handlers = program.isTyped ? typedHandlers(program) : untypedHandlers(program);
  // The program runs on a copy of the memory, and only a command that succeeds copies it back.
  const unguarded = { isAtomic: false, undoLog: undefined };
  return { ...base, ...handlers, ...unguarded, fingerprint: file.origin ?? sha256, codeDigest: sha256, program };
}

/**
 * Creates a machine from the bytes of a file that `metalraft machine build` wrote. Members refuse each other unless
 * their files are identical, or one is an upgrade of the other.
 * @typeParam M the type that the build has declared for a typed machine
 * @throws {MachineFileError} if the bytes are not a valid machine file
 * @example const thermostat = wasmMachine(readFileSync("thermostat.wasm"));
 */
export function wasmMachine<M extends AnyWasmMachine = WasmMachine>(bytes: Uint8Array): NoInfer<M> {
  if (!isBytes(bytes))
    throw new TypeError(`the argument of wasmMachine is ${kindOf(bytes)}: give the file's bytes, or use loadMachine`);
  const machine: AnyWasmMachine = machineOf(new WasmProgram(readMachineFile(bytes)));
  return machine as M;
}

/**
 * Reads a file from `metalraft machine build`, as {@link wasmMachine} does.
 * @throws {MachineFileError} that names the file
 * @example
 * const replica = await startReplica(await loadMachine<Irrigation>("irrigation.wasm"));
 * await replica.commands.water({ zone: 1, amount: 2.5 });
 */
export async function loadMachine<M extends AnyWasmMachine = WasmMachine>(file: string | URL): Promise<NoInfer<M>> {
  try {
    return wasmMachine<M>(await readFile(file));
  } catch (cause) {
    throw new MachineFileError(`${file}: ${reasonOf(cause)}`, { cause });
  }
}
