/**
 * Turns the compiler's module into a machine's file. Its variables move into memory, so that memory is the whole state. The guards
 * are inserted (guards.ts). The file states its size of memory, in the way in which WAMR allocates no more than that.
 */

import { Section } from "../../core/wasm-reader.js";
import {
  bytesOf,
  constant,
  ExportKind,
  encodeBody,
  encodeModule,
  type Instruction,
  instruction,
  Op,
  opensBlock,
  type ParsedModule,
  parseModule,
  sized,
  unsigned,
  ValueType,
  vector,
} from "../binary.js";
import { entry, guardOf, meter, SCRATCH_TYPES, STEPS_GLOBAL, valueLocal } from "../guards.js";
import { At, MACHINE_VERSION, MAX_MEMORY_BYTES, MachineFileError, SECTION_NAME } from "../layout.js";

const { I32, I64 } = ValueType;
/** Each variable takes a slot of this size after the static data. */
const SLOT_BYTES = 8;
/** WAMR wants the end of memory at a multiple of this. */
const ALIGNMENT = 16;
/** A copy or a fill counts a step for so many bytes of the longest one that it could be. */
const BYTES_PER_STEP = 64;

/** The function of the compiler's module that returns the end of its static data. */
export const DATA_END_EXPORT = "dataEnd";

interface Memory {
  /** The initial content, of the size that the machine may use. */
  readonly image: Uint8Array;
  /** The address of each global; undefined for a constant. */
  readonly addresses: readonly (number | undefined)[];
}

const alignUp = (bytes: number) => Math.ceil(bytes / ALIGNMENT) * ALIGNMENT;
const text = (name: string) => sized(new TextEncoder().encode(name));

function layOut(bytes: Uint8Array, module: ParsedModule): Memory {
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(bytes as Uint8Array<ArrayBuffer>));
  const dataEnd = alignUp((exports[DATA_END_EXPORT] as () => number)());
  let end = dataEnd;
  const addresses = module.globals.map(({ isMutable }) => {
    if (!isMutable) return undefined;
    end += SLOT_BYTES;
    return end - SLOT_BYTES;
  });
  const size = Math.max(alignUp(end), At.STATE + ALIGNMENT);
  if (size > MAX_MEMORY_BYTES) {
    throw new MachineFileError(
      `its state and its texts take ${size - At.STATE} bytes, and a board's snapshot holds ${MAX_MEMORY_BYTES - At.STATE}: make its arrays smaller`,
    );
  }
  const image = new Uint8Array(size);
  image.set(new Uint8Array((exports["memory"] as WebAssembly.Memory).buffer, 0, dataEnd));
  for (const [index, { value }] of module.globals.entries()) {
    const address = addresses[index];
    if (address !== undefined) new DataView(image.buffer).setBigInt64(address, value, true);
  }
  return { image, addresses };
}

/** Replaces the uses of globals with constants, loads and stores. */
function withoutGlobals(
  code: readonly Instruction[],
  module: ParsedModule,
  memory: Memory,
  scratch: number,
): Instruction[] {
  return code.flatMap((one) => {
    const global = module.globals[one.operand];
    if ((one.op !== Op.GLOBAL_GET && one.op !== Op.GLOBAL_SET) || global === undefined) return [one];
    const address = memory.addresses[one.operand];
    if (address === undefined) return [constant(global.type, global.value)];
    if (one.op === Op.GLOBAL_GET)
      return [constant(I32, address), instruction(global.type === I32 ? Op.I32_LOAD : Op.I64_LOAD, 0)];
    const value = valueLocal(scratch, global.type);
    const store = instruction(global.type === I32 ? Op.I32_STORE : Op.I64_STORE, 0);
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
    ...code.flatMap((one, at) => [...guardOf(code, at, scratch, memoryBytes), one, ...meterAt(at)]),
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

/** @throws {MachineFileError} if the module has what no machine may have */
export function instrument(bytes: Uint8Array): Uint8Array {
  const module = parseModule(bytes);
  if (module.sections.some(({ id }) => id === Section.START)) {
    throw new MachineFileError(
      "it runs code at its start: give each top-level variable a constant, and put statements into functions",
    );
  }
  const entries = ["apply", "query"].map((name) => ({ name, ...exportedFunction(module, name) }));
  const memory = layOut(bytes, module);
  const size = memory.image.length;
  const functions = [
    ...module.functions.map(({ code, locals, type }) => {
      const scratch = (module.types[type]?.parameters.length ?? 0) + locals.length;
      const guarded = withGuards(withoutGlobals(code, module, memory, scratch), scratch, size);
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
    ...entries.map(({ name }, at) => [...text(name), ExportKind.FUNCTION, ...unsigned(module.functions.length + at)]),
    [...text("memory"), ExportKind.MEMORY, 0],
    ...["steps", "__data_end", "__heap_base"].map((name, at) => [...text(name), ExportKind.GLOBAL, STEPS_GLOBAL + at]),
  ];
  const trailer = new DataView(new ArrayBuffer(8));
  trailer.setUint32(0, MACHINE_VERSION, true);
  trailer.setUint32(4, size, true);
  const onePage = [1, 1, 1];
  return encodeModule([
    [Section.TYPE, [...(module.sections.find(({ id }) => id === Section.TYPE)?.bytes ?? [])]],
    [Section.FUNCTION, vector(functions.map(({ type }) => unsigned(type)))],
    [Section.MEMORY, vector([onePage])],
    [Section.GLOBAL, vector([global(I64, 1, 0), global(I32, 0, size), global(I32, 0, size)])],
    [Section.EXPORT, vector(exports)],
    [Section.CODE, vector(functions.map(encodeBody))],
    [Section.DATA, dataSection(memory.image)],
    [Section.CUSTOM, [...text(SECTION_NAME), ...new Uint8Array(trailer.buffer)]],
  ]);
}
