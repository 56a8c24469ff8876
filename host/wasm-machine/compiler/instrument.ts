/**
 * Turns the compiler's module into a machine's. Its variables move into memory, so that memory is the whole state. The guards
 * are inserted (guards.ts). The module states its size of memory, in the way in which WAMR allocates no more than that.
 */

import { Section } from "../../core/wasm-reader.js";
import {
  bytesOf,
  constant,
  ExportKind,
  encodeBody,
  encodeModule,
  FLOATS,
  type Instruction,
  instruction,
  Op,
  opensBlock,
  type ParsedModule,
  sized,
  unsigned,
  ValueType,
  vector,
} from "../binary.js";
import { entry, guardOf, meter, nanGuardOf, SCRATCH_TYPES, STEPS_GLOBAL, valueLocal } from "../guards.js";
import { At, MachineFileError } from "../layout.js";

const { I32, I64 } = ValueType;
/** A copy or a fill counts a step for so many bytes of the longest one that it could be. */
const BYTES_PER_STEP = 64;

export interface Memory {
  /** The memory's initial content, of the size that the machine may use. */
  readonly image: Uint8Array;
  /** For each global of the module, its address, or the bits of its constant value. */
  readonly globals: readonly ({ readonly address: number } | { readonly value: bigint })[];
}

/** For each export of the machine, the exports of the compiler's module that it calls in turn. */
export type Entries = Readonly<Record<string, readonly string[]>>;

const text = (name: string) => sized(new TextEncoder().encode(name));

/** Moves floats to and from memory and globals as their bits, and takes a sign from bits too. So one guard sees every NaN. */
function withFloatBits(code: readonly Instruction[], module: ParsedModule): Instruction[] {
  return code.flatMap((one) => {
    for (const { bitsOp, op, type } of FLOATS) {
      const [toBits, fromBits] = [instruction(op.toBits), instruction(op.fromBits)];
      const isOfType = module.globals[one.operand]?.type === type;
      if (one.op === op.load) return [instruction(bitsOp.load, one.operand), fromBits];
      if (one.op === op.store) return [toBits, instruction(bitsOp.store, one.operand)];
      if (one.op === op.copysign) return [toBits, fromBits, one];
      if (one.op === Op.GLOBAL_GET && isOfType) return [one, fromBits];
      if (one.op === Op.GLOBAL_SET && isOfType) return [toBits, one];
    }
    return [one];
  });
}

/** Replaces the uses of globals with constants, loads and stores. */
function withoutGlobals(
  code: readonly Instruction[],
  module: ParsedModule,
  memory: Memory,
  scratch: number,
): Instruction[] {
  return code.flatMap((one) => {
    const [global, place] = [module.globals[one.operand], memory.globals[one.operand]];
    if ((one.op !== Op.GLOBAL_GET && one.op !== Op.GLOBAL_SET) || !global || !place) return [one];
    const type = FLOATS.find((float) => float.type === global.type)?.bits ?? global.type;
    if ("value" in place) return [constant(type, place.value)];
    const { address } = place;
    if (one.op === Op.GLOBAL_GET)
      return [constant(I32, address), instruction(type === I32 ? Op.I32_LOAD : Op.I64_LOAD, 0)];
    const value = valueLocal(scratch, type);
    const store = instruction(type === I32 ? Op.I32_STORE : Op.I64_STORE, 0);
    return [instruction(Op.LOCAL_SET, value), constant(I32, address), instruction(Op.LOCAL_GET, value), store];
  });
}

/** The steps of one pass through the function, at -1, and through each loop, at its position. An inner loop counts for itself. */
function stepsOf(code: readonly Instruction[], memoryBytes: number): Map<number, number> {
  const steps = new Map<number, number>();
  const owners = [-1];
  for (const [at, { op }] of code.entries()) {
    const owner = owners.at(-1) ?? -1;
    const isRange = op === Op.MEMORY_COPY || op === Op.MEMORY_FILL;
    steps.set(owner, (steps.get(owner) ?? 0) + (isRange ? Math.ceil(memoryBytes / BYTES_PER_STEP) : 1));
    if (opensBlock(op)) owners.push(op === Op.LOOP ? at : owner);
    else if (op === Op.END) owners.pop();
  }
  return steps;
}

function withGuards(code: readonly Instruction[], scratch: number, memoryBytes: number): Instruction[] {
  const steps = stepsOf(code, memoryBytes);
  const meterAt = (at: number) => (steps.has(at) ? meter(steps.get(at) ?? 1) : []);
  return [
    ...meterAt(-1),
    ...code.flatMap((one, at) => [
      ...guardOf(code, at, scratch, memoryBytes),
      one,
      ...nanGuardOf(one.op, scratch),
      ...meterAt(at),
    ]),
  ];
}

function exportedFunction(module: ParsedModule, name: string): { index: number; type: number } {
  const index = module.exports.find((found) => found.name === name && found.kind === ExportKind.FUNCTION)?.index ?? -1;
  const type = module.functions[index]?.type ?? -1;
  const { parameters, results } = module.types[type] ?? {};
  if (parameters?.length === 0 && results?.length === 0) return { index, type };
  throw new MachineFileError(`${name} has to take and return nothing: write export function ${name}(): void`);
}

function dataSection(image: Uint8Array): number[] {
  let end = image.length;
  while (end > At.STATE && image[end - 1] === 0) end--;
  return vector([[0, ...constant(I32, At.STATE).bytes, Op.END, ...sized(image.subarray(At.STATE, end))]]);
}

/**
 * Turns the compiler's module into a machine's: moves its globals into memory, and inserts the guards.
 * @throws {MachineFileError} if an entry takes or returns something
 */
export function instrument(module: ParsedModule, memory: Memory, callees: Entries): Uint8Array {
  const bodies = [...module.functions];
  const entries = Object.entries(callees).map(([name, names]) => {
    const { index, type } = exportedFunction(module, name);
    if (names.length === 1) return { name, index, type };
    const calls = names.map((callee) => instruction(Op.CALL, exportedFunction(module, callee).index));
    return { name, type, index: bodies.push({ type, locals: [], code: [...calls, instruction(Op.END)] }) - 1 };
  });
  const size = memory.image.length;
  const functions = [
    ...bodies.map(({ code, locals, type }) => {
      const scratch = (module.types[type]?.parameters.length ?? 0) + locals.length;
      const guarded = withGuards(withoutGlobals(withFloatBits(code, module), module, memory, scratch), scratch, size);
      return { type, locals: [...locals, ...SCRATCH_TYPES], code: guarded };
    }),
    ...entries.map(({ index, type }) => ({ type, locals: [], code: entry(index) })),
  ];
  const global = (type: number, isMutable: number, value: number) => [
    type,
    isMutable,
    ...bytesOf([constant(type, value), instruction(Op.END)]),
  ];
  const exports = [
    ...entries.map(({ name }, at) => [...text(name), ExportKind.FUNCTION, ...unsigned(bodies.length + at)]),
    [...text("memory"), ExportKind.MEMORY, 0],
    ...["steps", "__data_end", "__heap_base"].map((name, at) => [...text(name), ExportKind.GLOBAL, STEPS_GLOBAL + at]),
  ];
  const onePage = [1, 1, 1];
  return encodeModule([
    [Section.TYPE, [...(module.sections.find(({ id }) => id === Section.TYPE)?.bytes ?? [])]],
    [Section.FUNCTION, vector(functions.map(({ type }) => unsigned(type)))],
    [Section.MEMORY, vector([onePage])],
    [Section.GLOBAL, vector([global(I64, 1, 0), global(I32, 0, size), global(I32, 0, size)])],
    [Section.EXPORT, vector(exports)],
    [Section.CODE, vector(functions.map(encodeBody))],
    [Section.DATA, dataSection(memory.image)],
  ]);
}
