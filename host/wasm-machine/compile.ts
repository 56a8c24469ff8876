/** From a machine's source to its file. docs/adr/R31-machines-on-boards.md has the reasons. */

import { changedCalls, changedEnums } from "./changes.js";
import { Compiler } from "./compiler/assemblyscript.js";
import { type Exports, readExports, type ValueField } from "./compiler/exports.js";
import { GLOBAL_BYTES, type Layout } from "./compiler/memory.js";
import { isPreviousVariable, mergeCopies, planMigration } from "./compiler/migration.js";
import { type BuiltModule, buildFormat1, buildFormat2 } from "./compiler/module.js";
import { type Copy, DATE_FORMAT, format1, type MachineFile, readMachineFile, writeMachineFile } from "./file.js";
import { At, MachineFileError, WrapperAt } from "./layout.js";
import { WasmProgram } from "./program.js";
import type { Call, Field } from "./schema.js";
import { checkStack, stackRequestOf } from "./stack.js";
import { verifyMachine } from "./verify.js";

export interface BuiltMachine {
  readonly bytes: Uint8Array;
  /** The places where an upgrade loses a value, or does something other than the source suggests; a large stack. */
  readonly warnings: readonly string[];
  /** Whether the upgrade loses values, gives them another meaning, or migrates them a second time. The warnings say which. */
  readonly endangersState?: boolean;
}

function fileOfFormat1({ layout, module }: BuiltModule): MachineFile {
  return { ...readMachineFile(writeMachineFile(format1(module, layout.image.length))), variables: layout.variables };
}

function callsOf({ handlers }: Exports, { enums }: BuiltModule): Call[] {
  const named = ({ enumId = "", name, type }: ValueField): Field => {
    const found = type === "i32" ? enums.get(enumId) : undefined;
    return found ? { name, type, enum: found } : { name, type };
  };
  return handlers.map(({ call, parameters, result }) => ({
    ...call,
    parameters: parameters.flatMap(({ fields }) => fields.map(named)),
    results: result.fields.map(named),
  }));
}

function assemble(
  built: BuiltModule,
  exports: Exports,
  previous?: MachineFile,
  copies: readonly Copy[] = [],
): Uint8Array {
  const { layout, module, texts } = built;
  const content = {
    format: built.readsDate ? DATE_FORMAT : 2,
    module,
    memoryBytes: layout.image.length,
    stateBytes: layout.stateBytes,
    calls: callsOf(exports, built),
    enums: [...built.enums.values()],
    timers: exports.timers.map(({ command }) => command),
    texts,
    variables: layout.variables.filter((variable) => !isPreviousVariable(variable)),
    version: (previous?.version ?? 0) + 1,
    origin: previous?.origin ?? previous?.sha256,
    migration: previous && exports.migration,
    previous,
    copies: mergeCopies(copies),
  };
  // A board also runs the previous machine from this file.
  const bytes = writeMachineFile(content, Math.max(stackRequestOf(content), previous ? stackRequestOf(previous) : 0));
  verifyMachine(bytes);
  return bytes;
}

/**
 * The copies that take a state from format 1 to format 2. Both formats of one source have the same static data, so even
 * unnamed data and addresses carry over.
 */
function copyEverything(old: Layout, next: Layout): Copy[] {
  if (Buffer.compare(old.image.subarray(0, old.dataEnd), next.image.subarray(0, next.dataEnd)) !== 0)
    throw new MachineFileError("its static data differs between the two formats");
  const globals = [...old.addresses].flatMap(([name, from]) => {
    const to = next.addresses.get(name);
    return to === undefined ? [] : [{ from: from - At.STATE, to: to - At.STATE, bytes: GLOBAL_BYTES }];
  });
  return [{ from: 0, to: 0, bytes: old.dataEnd - At.STATE }, ...globals];
}

async function buildUpgrade(compiler: Compiler, exports: Exports, previous: MachineFile): Promise<BuiltMachine> {
  const { variables } = previous;
  const wasTyped = previous.calls.length > 0;
  if (variables === undefined)
    throw new MachineFileError(
      "the previous file has format 1, and does not name its variables: give its source with --previous-source",
    );
  if (wasTyped && exports.handlers.length === 0)
    throw new MachineFileError("the previous machine is typed: export named commands in place of apply and query");
  // A new leader may stamp for the previous machine a command that its successor applies.
  const built = await buildFormat2(compiler, exports, variables, previous.format >= DATE_FORMAT);
  const { copies, losesValues, warnings } = planMigration(
    { variables, state: new WasmProgram(previous).initialState() },
    { variables: built.layout.variables, state: built.layout.image.subarray(At.STATE) },
  );
  const dangers: string[] = [];
  if (exports.migration !== undefined && exports.migration === previous.migration)
    dangers.push("migrate() is that of the previous upgrade, and runs again: remove it, unless that is meant");
  // Without earlier enums, the warning only asks for a check.
  if (wasTyped)
    (previous.enums.length > 0 ? dangers : warnings).push(...changedEnums(previous, [...built.enums.values()]));
  warnings.push(...dangers, ...changedCalls(previous.calls, callsOf(exports, built)));
  // The time and the sessions.
  if (wasTyped) copies.push({ from: 0, to: 0, bytes: WrapperAt.TIMERS });
  return {
    bytes: assemble(built, exports, previous, copies),
    warnings,
    endangersState: losesValues || dangers.length > 0,
  };
}

/**
 * Builds a source in format 2, as the successor of its file in format 1. Format 2 is a little larger, so a
 * source that fits only format 1 keeps that file.
 */
async function buildOverFormat1(compiler: Compiler, exports: Exports, released: BuiltModule): Promise<BuiltMachine> {
  const previous = fileOfFormat1(released);
  try {
    const built = await buildFormat2(compiler, exports);
    const copies = copyEverything(released.layout, built.layout);
    return { bytes: assemble(built, { ...exports, migration: undefined }, previous, copies), warnings: [] };
  } catch (error) {
    if (!(error instanceof MachineFileError)) throw error;
    const bytes = writeMachineFile(previous);
    verifyMachine(bytes);
    const lack = "the file has format 1, without the texts of assertions and without trailing zeros in numbers";
    return { bytes, warnings: [`${lack}. In format 2, ${error.message}`] };
  }
}

/**
 * Compiles a source. Without `previous`, one of interface 1 takes over from its own file in format 1.
 * @param previous the machine from which the new one takes over
 * @throws {MachineFileError} with the compiler's messages, or with what no machine may have
 */
export async function buildMachine(source: string, previous?: MachineFile): Promise<BuiltMachine> {
  const built = await buildWith(await Compiler.for(source), previous);
  return { ...built, warnings: [...built.warnings, ...checkStack(readMachineFile(built.bytes))] };
}

async function buildWith(compiler: Compiler, previous: MachineFile | undefined): Promise<BuiltMachine> {
  const exports = await readExports(compiler);
  // This also refuses what interface 1 does not allow.
  const released = exports.handlers.length === 0 ? await buildFormat1(compiler) : undefined;
  if (previous !== undefined) return buildUpgrade(compiler, exports, previous);
  if (released !== undefined) return buildOverFormat1(compiler, exports, released);
  return { bytes: assemble(await buildFormat2(compiler, exports), exports), warnings: [] };
}

/** Like {@link buildMachine}, but returns only the file's bytes. */
export async function compileMachine(source: string): Promise<Uint8Array> {
  return (await buildMachine(source)).bytes;
}

/**
 * Finds the variables of a file of format 1 in its source.
 * @throws {MachineFileError} if the source gives another file
 */
export async function withVariables(file: MachineFile, source: string): Promise<MachineFile> {
  const rebuilt = fileOfFormat1(await buildFormat1(await Compiler.for(source)));
  if (rebuilt.sha256 === file.sha256) return rebuilt;
  throw new MachineFileError(
    "it does not compile to the previous file: give that file's source, and use the same version of AssemblyScript",
  );
}
