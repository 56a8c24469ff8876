/** Checks that a file is a machine: one that has the same outcome on every engine, within the limits of a board. */

import { Section } from "../core/wasm-reader.js";
import {
  bytesOf,
  ExportKind,
  FLOATS,
  type Instruction,
  isFloatAccess,
  Op,
  opensBlock,
  type ParsedModule,
  parseModule,
} from "./binary.js";
import { expectSound as expect, type MachineFile, readMachineFile } from "./file.js";
import { entry, guardOf, meter, nanGuardOf, SCRATCH_TYPES } from "./guards.js";
import { At, MAX_MEMORY_BYTES, MAX_STACK_BYTES, MAX_TOTAL_MEMORY_BYTES, MachineFileError } from "./layout.js";

const SECTIONS = [
  Section.TYPE,
  Section.FUNCTION,
  Section.MEMORY,
  Section.GLOBAL,
  Section.EXPORT,
  Section.CODE,
  Section.DATA,
];
/** The parts of a frame in WAMR's interpreters, in bytes: its head with some operands, a local, and an open block. */
const FRAME = { head: 96, local: 8, block: 20 };

export interface MachineFacts {
  readonly memoryBytes: number;
  readonly stateBytes: number;
  /** An estimate for the deepest chain of calls. */
  readonly stackBytes: number;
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

function frameBytes({ functions, types }: ParsedModule, index: number): number {
  const { code = [], locals = [], type = 0 } = functions[index] ?? {};
  let depth = 0;
  let deepest = 0;
  for (const { op } of code) {
    depth += Number(opensBlock(op)) - Number(op === Op.END);
    deepest = Math.max(deepest, depth);
  }
  return FRAME.head + FRAME.local * (locals.length + (types[type]?.parameters.length ?? 0)) + FRAME.block * deepest;
}

/**
 * Estimates the stack that a function needs with its deepest chain of calls.
 * @param known the functions that were visited; a function's value is undefined while its callees are
 */
function stackBytesOf(module: ParsedModule, index: number, known: Map<number, number | undefined>): number {
  const found = known.get(index);
  if (found !== undefined) return found;
  if (known.has(index))
    throw new MachineFileError("a function calls itself, and engines differ in how deep that may go: use a loop");
  known.set(index, undefined);
  const calls = (module.functions[index]?.code ?? []).filter(({ op }) => op === Op.CALL);
  const bytes =
    frameBytes(module, index) + Math.max(0, ...calls.map(({ operand }) => stackBytesOf(module, operand, known)));
  known.set(index, bytes);
  return bytes;
}

/**
 * Checks that a file is a valid machine, and its previous machine too.
 * @throws {MachineFileError}
 */
export function verifyMachine(bytes: Uint8Array): MachineFacts {
  const file = readMachineFile(bytes);
  if (file.previous !== undefined) verifyModule(file.previous);
  return verifyModule(file);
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
  const known = new Map<number, number | undefined>();
  const stackBytes = Math.max(...entries.map((index) => stackBytesOf(module, index, known)));
  if (stackBytes <= MAX_STACK_BYTES) return { memoryBytes, stateBytes, stackBytes };
  throw new MachineFileError(
    `its deepest chain of calls takes about ${stackBytes} bytes of stack, and a machine at most ${MAX_STACK_BYTES}: nest fewer calls and blocks`,
  );
}
