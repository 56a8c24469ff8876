/** Compiles a source to one instrumented module, in either format. */

import type { Program } from "assemblyscript";
import { Section } from "../../core/wasm-reader.js";
import { CALLS_A_VALUE, isFloatOp, Op, type ParsedModule, parseModule } from "../binary.js";
import { At, MachineFileError, TIMER_BYTES, WrapperAt } from "../layout.js";
import { type Enum, encodedBytes, keyOf, type Variable } from "../schema.js";
import { type Compiled, type Compiler, LIBRARY_PATH, type Pass } from "./assemblyscript.js";
import { findCallbacks } from "./callbacks.js";
import { DATA_END_EXPORT, format1Entry, typedEntry, untypedEntry } from "./entry.js";
import { readEnums } from "./enums.js";
import type { Exports } from "./exports.js";
import { instrument } from "./instrument.js";
import { type Layout, layOut } from "./memory.js";
import { declarePrevious } from "./migration.js";
import { explainAssertions } from "./syntax.js";
import { runTopLevel, START_EXPORT, type TopLevel } from "./top-level.js";
import { InitialState } from "./variables.js";

/** The compiler's options for a typed machine. Interpreters keep its code in RAM, so it is optimized for size. */
const TYPED_OPTIONS = ["--shrinkLevel", "2", "--use", "METALRAFT_TYPED=1"];
const DATE_OPTIONS = ["--use", "METALRAFT_DATE=1"];

export interface BuiltModule {
  readonly module: Uint8Array;
  readonly layout: Layout;
  /** The texts of the assertions that are left in the code. */
  readonly texts: readonly string[];
  /** The source's enums, by the compiler's names. Only a typed machine has them. */
  readonly enums: ReadonlyMap<string, Enum>;
  /** Whether the wrapper reads from each stamp whether it is the date. */
  readonly readsDate?: boolean;
}

/** Parses the output of a pass. If that calls through a value, it repeats the pass to find out where. */
async function parseOutput(compiler: Compiler, pass: Pass, bytes: Uint8Array): Promise<ParsedModule> {
  try {
    return parseModule(bytes);
  } catch (error) {
    if (!(error instanceof MachineFileError) || error.message !== CALLS_A_VALUE) throw error;
    const { found } = await compiler.compile(pass, (compiled) => findCallbacks(compiler, compiled));
    throw found.length === 0
      ? error
      : new MachineFileError(`${CALLS_A_VALUE}, or write a loop. See ${found.join(", ")}`);
  }
}

/** Builds a source of interface 1 in format 1. The bytes must never change: they are the identity of stored machines. */
export async function buildFormat1(compiler: Compiler): Promise<BuiltModule> {
  const pass = { entry: format1Entry(compiler.mainImport), options: ["--use", "METALRAFT_FORMAT_1=1"] };
  const { bytes, found, globalNames } = await compiler.compile(pass, (compiled): [Program, TopLevel] => [
    compiled.program,
    runTopLevel(compiled, new Set()),
  ]);
  const module = await parseOutput(compiler, pass, bytes);
  if (module.functions.some(({ code }) => code.some(({ op }) => isFloatOp(op))))
    throw new MachineFileError(
      "it uses floating point, which only typed machines have: export named commands, or use integers",
    );
  if (module.sections.some(({ id }) => id === Section.START)) {
    throw new MachineFileError(
      "it runs code at its start: give each top-level variable a constant, and put statements into functions",
    );
  }
  const state = new InitialState(compiler, ...found, false);
  // The optimized module alone decides on this format's globals.
  state.globals.clear();
  state.constants.clear();
  const layout = layOut(module, globalNames, state, { arguments: 0, array: 0 });
  return {
    module: instrument(module, layout, { apply: ["apply"], query: ["query"] }),
    layout,
    texts: [],
    enums: new Map(),
  };
}

/** Removes the code that has run at build time, and keeps the optimizer from assuming the values of globals. */
function freeze({ globals, module }: Compiled, unused: readonly string[]): void {
  for (const name of [START_EXPORT, DATA_END_EXPORT, ...unused]) module.removeExport(name);
  for (const { mutable, name } of globals()) if (mutable && name !== "~started") module.addGlobalExport(name, name);
}

/**
 * Builds a source to a module of format 2, or of format 3 if it uses `hasDate()`.
 * @param previous the variables of the machine from which this one takes over, with the source's `migrate`
 * @param readsDate whether to build format 3 in any case
 */
export async function buildFormat2(
  compiler: Compiler,
  exports: Exports,
  previous?: readonly Variable[],
  readsDate = false,
): Promise<BuiltModule> {
  const { handlers, migration, previousNames, timers } = exports;
  const isTyped = handlers.length > 0;
  const callsMigrate = migration !== undefined && previous !== undefined;
  let texts = new Set<string>();
  const pass: Pass = {
    ...(isTyped
      ? typedEntry(compiler.mainImport, exports, callsMigrate)
      : { entry: untypedEntry(compiler.mainImport, callsMigrate) }),
    options: ["--exportStart", START_EXPORT, ...(isTyped ? TYPED_OPTIONS : []), ...(readsDate ? DATE_OPTIONS : [])],
    memoryBase: At.STATE + (isTyped ? WrapperAt.TIMERS + timers.length * TIMER_BYTES : 0),
    previous: declarePrevious((previous ?? []).filter(({ name }) => previousNames.has(name))),
    afterParse: (parser) => {
      // runtime.ts takes its place.
      for (const source of parser.sources) if (source.internalPath === "~lib/rt/stub") source.statements = [];
      texts = explainAssertions(compiler, parser);
    },
  };
  const {
    bytes,
    found: { enums, state, usesDate },
    globalNames,
  } = await compiler.compile(pass, (compiled) => {
    const topLevel = runTopLevel(compiled, texts);
    const initial = new InitialState(compiler, compiled.program, topLevel, isTyped);
    freeze(compiled, [...(initial.slots.length > 0 ? [] : ["settle"]), ...(isTyped && !previous ? ["migrate"] : [])]);
    return {
      state: initial,
      enums: isTyped ? readEnums(compiler, compiled.program, topLevel.globals) : new Map(),
      usesDate: compiled.program.instancesByName.has(`${LIBRARY_PATH}machine/hasDate`),
    };
  });
  if (usesDate && !readsDate) return buildFormat2(compiler, exports, previous, true);
  const module = await parseOutput(compiler, pass, bytes);
  const layout = layOut(module, globalNames, state, {
    arguments: Math.max(0, ...handlers.map(({ call }) => encodedBytes(call.parameters))),
    array: Math.max(0, ...handlers.map(({ array }) => array?.maxBytes ?? 0)),
  });
  const exported = (...names: string[]) => names.filter((name) => module.exports.some((each) => each.name === name));
  const entries = Object.fromEntries([
    ...exported("apply", "migrate").map((name) => [name, exported(name, "settle")]),
    ...exported("query", "refuse").map((name) => [name, [name]]),
  ]);
  const constants = new Set(
    module.functions.flatMap(({ code }) => code.filter(({ op }) => op === Op.I32_CONST).map(({ operand }) => operand)),
  );
  return {
    module: instrument(module, layout, entries),
    layout,
    enums,
    readsDate,
    texts: [...texts].filter((text) => constants.has(keyOf(text))).sort(),
  };
}
