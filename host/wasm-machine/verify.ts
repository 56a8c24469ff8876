/** Checks that a file is a machine: one that has the same outcome on every engine, within the limits of a board. */

import { Section } from "../core/wasm-reader.js";
import { bytesOf, ExportKind, type Instruction, Op, opensBlock, type ParsedModule, parseModule } from "./binary.js";
import { entry, guardOf, meter, SCRATCH_TYPES } from "./guards.js";
import {
  At,
  MACHINE_VERSION,
  MAX_FILE_BYTES,
  MAX_MEMORY_BYTES,
  MAX_STACK_BYTES,
  MachineFileError,
  SECTION_NAME,
} from "./layout.js";

const BUILD = "make it with metalraft machine build";
const SECTIONS = [
  Section.TYPE,
  Section.FUNCTION,
  Section.MEMORY,
  Section.GLOBAL,
  Section.EXPORT,
  Section.CODE,
  Section.DATA,
  Section.CUSTOM,
];
/** The parts of a frame in WAMR's interpreters, in bytes: its head with some operands, a local, and an open block. */
const FRAME = { head: 96, local: 8, block: 20 };

export interface MachineFacts {
  /** The size of its memory, of which the state is the part from {@link At.STATE} on. */
  readonly memoryBytes: number;
  /** An estimate for the deepest chain of calls. */
  readonly stackBytes: number;
}

function readTrailer(bytes: Uint8Array): number {
  const name = new TextDecoder().decode(bytes.subarray(-8 - SECTION_NAME.length, -8));
  if (name !== SECTION_NAME) throw new MachineFileError(`it is not a machine: ${BUILD}`);
  const view = new DataView(bytes.buffer, bytes.byteOffset + bytes.length - 8, 8);
  const version = view.getUint32(0, true);
  if (version === MACHINE_VERSION) return view.getUint32(4, true);
  throw new MachineFileError(`it has version ${version} of the interface, and this release runs ${MACHINE_VERSION}`);
}

function expect(holds: boolean, flaw: string): void {
  if (!holds) throw new MachineFileError(`${flaw}: ${BUILD}, and do not change it afterwards`);
}

function hasAt(code: readonly Instruction[], at: number, wanted: readonly Instruction[]): boolean {
  return at >= 0 && bytesOf(code.slice(at, at + wanted.length)).join() === bytesOf(wanted).join();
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

/** @param known the functions that were visited; a function's value is undefined while its callees are */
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

/** @throws {MachineFileError} */
export function verifyMachine(bytes: Uint8Array): MachineFacts {
  if (bytes.length > MAX_FILE_BYTES)
    throw new MachineFileError(`it has ${bytes.length} bytes, and a machine at most ${MAX_FILE_BYTES}`);
  const memoryBytes = readTrailer(bytes);
  const module = parseModule(bytes);
  const exported = (name: string, kind: number) =>
    module.exports.find((found) => found.name === name && found.kind === kind)?.index ?? -1;
  expect(module.sections.map(({ id }) => id).join() === SECTIONS.join(), "it has other sections than a machine");
  const heapBase = module.globals[exported("__heap_base", ExportKind.GLOBAL)]?.value;
  const isSized = memoryBytes > At.STATE && memoryBytes <= MAX_MEMORY_BYTES && heapBase === BigInt(memoryBytes);
  expect(
    isSized && exported("memory", ExportKind.MEMORY) === 0 && exported("steps", ExportKind.GLOBAL) === 0,
    "its memory is not as it states",
  );

  const entries = ["apply", "query"].map((name) => exported(name, ExportKind.FUNCTION));
  expect(!entries.includes(-1), "it lacks apply or query");
  for (const [index, { code, locals, type }] of module.functions.entries()) {
    expect(!code.some(({ op, operand }) => op === Op.CALL && entries.includes(operand)), "it calls its own exports");
    const scratch = (module.types[type]?.parameters.length ?? 0) + locals.length - SCRATCH_TYPES.length;
    if (entries.includes(index))
      expect(hasAt(code, 0, entry(code[2]?.operand ?? 0)), "an export does not limit its steps");
    else checkGuards(code, Math.max(scratch, 0), memoryBytes);
  }
  const known = new Map<number, number | undefined>();
  const stackBytes = Math.max(...entries.map((index) => stackBytesOf(module, index, known)));
  if (stackBytes <= MAX_STACK_BYTES) return { memoryBytes, stackBytes };
  throw new MachineFileError(
    `its deepest chain of calls takes about ${stackBytes} bytes of stack, and a machine at most ${MAX_STACK_BYTES}: nest fewer calls and blocks`,
  );
}
