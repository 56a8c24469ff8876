/**
 * Makes a WebAssembly module count the instructions that each of its functions executes. The counts depend on the module and
 * its inputs alone, not on the machine.
 *
 * At the start of every stretch of code without a branch, the copy adds the length of that stretch to the function's counter.
 * Structure that costs an engine nothing (block, loop, else, end) is not counted.
 */

import { type InstructionCounts, instruction } from "../../../host/core/wasm-instructions.js";
import { WasmReader } from "../../../host/core/wasm-reader.js";

const PREAMBLE = 8;
const SECTION = { GLOBAL: 6, EXPORT: 7, CODE: 10 } as const;
const OP = { BLOCK: 0x02, LOOP: 0x03, IF: 0x04, ELSE: 0x05, END: 0x0b, BR_IF: 0x0d } as const;

const UNCOUNTED: readonly number[] = [OP.BLOCK, OP.LOOP, OP.ELSE, OP.END];
/** After these another stretch begins. */
const BOUNDARIES: readonly number[] = [OP.LOOP, OP.IF, OP.ELSE, OP.END, OP.BR_IF];

/** The export with the counter of the i-th function that the module defines: a mutable i64 global. */
export function counterName(i: number): string {
  return `executed${i}`;
}

/** The module with counters, and how many functions it defines. */
export function withCounters(wasm: Uint8Array): { readonly wasm: Uint8Array<ArrayBuffer>; readonly functions: number } {
  const sections = sectionsOf(wasm);
  const globals = countOf(sections.get(SECTION.GLOBAL));
  const bodies = bodiesOf(sections.get(SECTION.CODE) ?? new Uint8Array());
  const counters = bodies.map((_, i) => i);
  const changed = new Map<number, readonly number[]>([
    // i64, mutable, 0.
    [
      SECTION.GLOBAL,
      extended(
        sections.get(SECTION.GLOBAL),
        counters.map(() => [0x7e, 1, 0x42, 0, 0x0b]),
      ),
    ],
    [
      SECTION.EXPORT,
      extended(
        sections.get(SECTION.EXPORT),
        counters.map((i) => [...text(counterName(i)), 3, ...unsigned(globals + i)]),
      ),
    ],
    [SECTION.CODE, [...unsigned(bodies.length), ...bodies.flatMap((body, i) => sized(counted(body, globals + i)))]],
  ]);
  const parts = [...sections].flatMap(([id, bytes]) => [id, ...sized(changed.get(id) ?? bytes)]);
  return { wasm: Uint8Array.from([...wasm.subarray(0, PREAMBLE), ...parts]), functions: bodies.length };
}

/** The contents of each section, by id, in their order. Sections with names are left out. */
function sectionsOf(wasm: Uint8Array): Map<number, Uint8Array> {
  const sections = new Map<number, Uint8Array>();
  for (const reader = new WasmReader(wasm, PREAMBLE); !reader.atEnd; ) {
    const id = reader.u8();
    const length = reader.u32();
    if (id !== 0) sections.set(id, wasm.subarray(reader.offset, reader.offset + length));
    reader.skip(length);
  }
  return sections;
}

function countOf(section: Uint8Array | undefined): number {
  return section === undefined ? 0 : new WasmReader(section).u32();
}

function bodiesOf(code: Uint8Array): Uint8Array[] {
  const reader = new WasmReader(code);
  return reader.vector(() => {
    const length = reader.u32();
    const start = reader.offset;
    reader.skip(length);
    return code.subarray(start, start + length);
  });
}

/** The section with more elements at its end. */
function extended(section: Uint8Array | undefined, more: readonly (readonly number[])[]): number[] {
  const reader = new WasmReader(section ?? Uint8Array.of(0));
  const count = reader.u32();
  return [...unsigned(count + more.length), ...(section?.subarray(reader.offset) ?? []), ...more.flat()];
}

/** A function's body that counts what it executes in a global. */
function counted(body: Uint8Array, global: number): number[] {
  const reader = new WasmReader(body);
  reader.vector(() => [reader.u32(), reader.u8()]);
  const result = [...body.subarray(0, reader.offset)];
  const ignored: InstructionCounts = { indirectCalls: 0, memoryGrow: 0, memorySize: 0, floatInstructions: 0 };
  let start = reader.offset;
  let length = 0;
  const finish = () => {
    // global.get, i64.const, i64.add, global.set
    const count = [0x23, ...unsigned(global), 0x42, ...signed(length), 0x7c, 0x24, ...unsigned(global)];
    if (length > 0) result.push(...count);
    result.push(...body.subarray(start, reader.offset));
    start = reader.offset;
    length = 0;
  };
  for (let depth = 1; depth > 0; ) {
    const opcode = body[reader.offset] ?? 0;
    depth += instruction(reader, ignored);
    if (!UNCOUNTED.includes(opcode)) length++;
    if (BOUNDARIES.includes(opcode)) finish();
  }
  return result;
}

function sized(bytes: Iterable<number>): number[] {
  const all = [...bytes];
  return [...unsigned(all.length), ...all];
}

function text(value: string): number[] {
  return sized(new TextEncoder().encode(value));
}

/** LEB128. */
function unsigned(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)];
}

/** LEB128 of a number that is not negative. */
function signed(value: number): number[] {
  return value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...signed(value >>> 7)];
}
