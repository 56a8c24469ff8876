/** Checks that a file is a machine: one that has the same outcome on every engine, within the limits of a board. */

import { Section } from "../core/wasm-reader.js";
import { bytesOf, ExportKind, FLOATS, type Instruction, isFloatAccess, Op, parseModule } from "./binary.js";
import { expectSound as expect, type MachineFile, readMachineFile } from "./file.js";
import { entry, guardOf, meter, nanGuardOf, SCRATCH_TYPES } from "./guards.js";
import { At, MAX_MEMORY_BYTES, MAX_STACK_BYTES, MAX_TOTAL_MEMORY_BYTES, MachineFileError } from "./layout.js";
import { nestingBytesOf, stackBytesOf } from "./stack.js";

const SECTIONS = [
  Section.TYPE,
  Section.FUNCTION,
  Section.MEMORY,
  Section.GLOBAL,
  Section.EXPORT,
  Section.CODE,
  Section.DATA,
];

export interface MachineFacts {
  readonly memoryBytes: number;
  readonly stateBytes: number;
}

function hasAt(code: readonly Instruction[], at: number, wanted: readonly Instruction[]): boolean {
  return at >= 0 && bytesOf(code.slice(at, at + wanted.length)).join() === bytesOf(wanted).join();
}

function hidesNans(code: readonly Instruction[], at: number, scratch: number): boolean {
  const op = code[at]?.op ?? Op.END;
  const takesRawSign = FLOATS.some((float) => op === float.op.copysign && code[at - 1]?.op !== float.op.fromBits);
  return !isFloatAccess(op) && !takesRawSign && hasAt(code, at + 1, nanGuardOf(op, scratch));
}

function checkGuards(code: readonly Instruction[], scratch: number, memoryBytes: number): void {
  for (let at = 0; at < code.length; at++) {
    if (at === 0 || code[at - 1]?.op === Op.LOOP) {
      const steps = code[at + 1]?.operand ?? 0;
      expect(steps >= 1 && hasAt(code, at, meter(steps)), "a function or a loop does not count its steps");
      at += meter(steps).length;
    }
    const guard = guardOf(code, at, scratch, memoryBytes);
    expect(hasAt(code, at - guard.length, guard), "an access to memory is not checked");
    expect(code[at]?.op !== Op.GLOBAL_SET && code[at]?.op !== Op.GLOBAL_GET, "it keeps state outside of its memory");
    expect(hidesNans(code, at, scratch), "the bits of a NaN can reach its state");
  }
}

/**
 * Checks that a file is a valid machine, and its previous machine too.
 * @returns its sizes, with an estimate of the stack for its deepest chain of calls
 * @throws {MachineFileError}
 */
export function verifyMachine(bytes: Uint8Array): MachineFacts & { readonly stackBytes: number } {
  const file = readMachineFile(bytes);
  if (file.previous !== undefined) verifyModule(file.previous);
  return { ...verifyModule(file), stackBytes: stackBytesOf(parseModule(file.module)) };
}

/**
 * Checks a file's own module, and not that of its previous machine.
 * @throws {MachineFileError}
 */
export function verifyModule(file: MachineFile): MachineFacts {
  const { memoryBytes, stateBytes } = file;
  const module = parseModule(file.module);
  const exported = (name: string, kind: number) =>
    module.exports.find((found) => found.name === name && found.kind === kind)?.index ?? -1;
  expect(module.sections.map(({ id }) => id).join() === SECTIONS.join(), "it has other sections than a machine");
  const heapBase = module.globals[exported("__heap_base", ExportKind.GLOBAL)]?.value;
  const hasState = stateBytes > 0 && At.STATE + stateBytes <= Math.min(memoryBytes, MAX_MEMORY_BYTES);
  const isSized = hasState && memoryBytes <= MAX_TOTAL_MEMORY_BYTES && heapBase === BigInt(memoryBytes);
  expect(
    isSized && exported("memory", ExportKind.MEMORY) === 0 && exported("steps", ExportKind.GLOBAL) === 0,
    "its memory is not as it states",
  );

  for (const name of ["apply", "query", ...(file.calls.length > 0 ? ["refuse"] : [])])
    expect(exported(name, ExportKind.FUNCTION) >= 0, `it lacks ${name}`);
  const entries = module.exports.filter(({ kind }) => kind === ExportKind.FUNCTION).map(({ index }) => index);
  for (const [index, { code, locals, type }] of module.functions.entries()) {
    expect(!code.some(({ op, operand }) => op === Op.CALL && entries.includes(operand)), "it calls its own exports");
    const scratch = (module.types[type]?.parameters.length ?? 0) + locals.length - SCRATCH_TYPES.length;
    if (entries.includes(index))
      expect(hasAt(code, 0, entry(code[2]?.operand ?? 0)), "an export does not limit its steps");
    else checkGuards(code, Math.max(scratch, 0), memoryBytes);
  }
  const stackBytes = nestingBytesOf(module);
  if (stackBytes <= MAX_STACK_BYTES) return { memoryBytes, stateBytes };
  throw new MachineFileError(
    `its deepest chain of calls takes about ${stackBytes} bytes of stack, and a machine at most ${MAX_STACK_BYTES}: nest fewer calls and blocks`,
  );
}
