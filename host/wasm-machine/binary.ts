/**
 * The binary format of WebAssembly, as far as machines may use it: numbers, one memory, direct calls. Anything else is refused with
 * its cause in the source. The input has been validated by the engine.
 */

import { Section } from "../core/wasm-reader.js";
import { MachineFileError } from "./layout.js";

export const ValueType = { I32: 0x7f, I64: 0x7e, F32: 0x7d, F64: 0x7c, NONE: 0x40, FUNCTION: 0x60 } as const;
export const ExportKind = { FUNCTION: 0, MEMORY: 2, GLOBAL: 3 } as const;

export const Op = {
  UNREACHABLE: 0x00,
  BLOCK: 0x02,
  LOOP: 0x03,
  IF: 0x04,
  ELSE: 0x05,
  END: 0x0b,
  BR: 0x0c,
  BR_IF: 0x0d,
  BR_TABLE: 0x0e,
  CALL: 0x10,
  CALL_INDIRECT: 0x11,
  DROP: 0x1a,
  SELECT: 0x1b,
  LOCAL_GET: 0x20,
  LOCAL_SET: 0x21,
  LOCAL_TEE: 0x22,
  GLOBAL_GET: 0x23,
  GLOBAL_SET: 0x24,
  I32_LOAD: 0x28,
  I64_LOAD: 0x29,
  I32_STORE: 0x36,
  I64_STORE: 0x37,
  MEMORY_SIZE: 0x3f,
  MEMORY_GROW: 0x40,
  I32_CONST: 0x41,
  I64_CONST: 0x42,
  F32_CONST: 0x43,
  F64_CONST: 0x44,
  I32_GT_U: 0x4b,
  I64_LT_S: 0x53,
  I32_SUB: 0x6b,
  I64_SUB: 0x7d,
  PREFIX: 0xfc,
  MEMORY_COPY: 0xfc0a,
  MEMORY_FILL: 0xfc0b,
} as const;

/** Loads and stores of integers: the bytes that each reaches, and the type that a store takes. */
export const ACCESSES: ReadonlyMap<number, { readonly bytes: number; readonly stores?: number }> = new Map([
  ...[4, 8].map((bytes, at) => [0x28 + at, { bytes }] as const),
  ...[1, 1, 2, 2, 1, 1, 2, 2, 4, 4].map((bytes, at) => [0x2c + at, { bytes }] as const),
  ...[
    [0x36, 4],
    [0x3a, 1],
    [0x3b, 2],
  ].map(([op = 0, bytes = 0]) => [op, { bytes, stores: ValueType.I32 }] as const),
  ...[
    [0x37, 8],
    [0x3c, 1],
    [0x3d, 2],
    [0x3e, 4],
  ].map(([op = 0, bytes = 0]) => [op, { bytes, stores: ValueType.I64 }] as const),
]);

/** Each type of float: the integer type of its bits, the instructions that move them, and the bits of special values. */
export const FLOATS = [
  {
    type: ValueType.F32,
    bits: ValueType.I32,
    op: { load: 0x2a, store: 0x38, copysign: 0x98, toBits: 0xbc, fromBits: 0xbe },
    bitsOp: { load: Op.I32_LOAD, store: Op.I32_STORE, and: 0x71, atMost: 0x4d },
    magnitude: 0x7fff_ffffn,
    infinity: 0x7f80_0000n,
    nan: 0x7fc0_0000n,
  },
  {
    type: ValueType.F64,
    bits: ValueType.I64,
    op: { load: 0x2b, store: 0x39, copysign: 0xa6, toBits: 0xbd, fromBits: 0xbf },
    bitsOp: { load: Op.I64_LOAD, store: Op.I64_STORE, and: 0x83, atMost: 0x58 },
    magnitude: 0x7fff_ffff_ffff_ffffn,
    infinity: 0x7ff0_0000_0000_0000n,
    nan: 0x7ff8_0000_0000_0000n,
  },
] as const;

export const isFloatAccess = (op: number) => FLOATS.some((float) => op === float.op.load || op === float.op.store);

/** Ranges of the instructions that compute with floats. */
const FLOAT_OPS = [
  [0x5b, 0x66],
  [0x8b, 0xa6],
  [0xa8, 0xab],
  [0xae, 0xbf],
  [0xfc00, 0xfc07],
] as const;

export function isFloatOp(op: number): boolean {
  const isConstant = op === Op.F32_CONST || op === Op.F64_CONST;
  return isConstant || isFloatAccess(op) || FLOAT_OPS.some(([first, last]) => op >= first && op <= last);
}

/** Ranges of the instructions without an operand: control, drop and select, and those of numbers. */
const PLAIN = [
  [0x00, 0x01],
  [0x05, 0x05],
  [0x0b, 0x0b],
  [0x0f, 0x0f],
  [0x1a, 0x1b],
  [0x45, 0xc4],
  [0xfc00, 0xfc07],
] as const;
const WITH_INDEX: ReadonlySet<number> = new Set([
  Op.BR,
  Op.BR_IF,
  Op.CALL,
  Op.LOCAL_GET,
  Op.LOCAL_SET,
  Op.LOCAL_TEE,
  Op.GLOBAL_GET,
  Op.GLOBAL_SET,
]);
const NUMBER_TYPES: readonly number[] = [ValueType.I32, ValueType.I64, ValueType.F32, ValueType.F64];
const HEAD = [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0];

const ALLOCATES =
  "it allocates memory, as `new`, growing arrays and building strings do: keep the state in variables and StaticArray literals";

export const CALLS_A_VALUE =
  "it calls a function through a value, such as a callback or a virtual method: call it by its name";

export interface Instruction {
  readonly op: number;
  /** The index, the constant or the offset; 0 if there is none. */
  readonly operand: number;
  readonly bytes: readonly number[];
}

export interface Body {
  /** The type of each local, without the parameters. */
  readonly locals: readonly number[];
  /** The function's instructions, with the closing `end`. */
  readonly code: readonly Instruction[];
}

export interface Signature {
  readonly parameters: readonly number[];
  readonly results: readonly number[];
}

export interface RawSection {
  readonly id: number;
  readonly bytes: Uint8Array;
  /** The offset in the file after the section. */
  readonly end: number;
}

export interface ParsedModule {
  readonly sections: readonly RawSection[];
  readonly types: readonly Signature[];
  readonly functions: readonly (Body & { readonly type: number })[];
  /** The module's globals. The `value` of a float is its bits. */
  readonly globals: readonly { readonly type: number; readonly isMutable: boolean; readonly value: bigint }[];
  readonly exports: readonly { readonly name: string; readonly kind: number; readonly index: number }[];
}

export class Reader {
  at = 0;
  constructor(readonly bytes: Uint8Array) {}

  get isDone(): boolean {
    return this.at >= this.bytes.length;
  }

  byte(): number {
    return this.bytes[this.at++] ?? 0;
  }

  integer(isSigned: boolean): bigint {
    let value = 0n;
    for (let shift = 0; ; ) {
      const byte = this.byte();
      value |= BigInt(byte & 0x7f) << BigInt(shift);
      shift += 7;
      if (byte < 0x80) return isSigned ? BigInt.asIntN(shift, value) : value;
    }
  }

  /** The operand of a float's constant, as a signed integer. */
  floatBits(op: number): bigint {
    const width = op === Op.F32_CONST ? 32 : 64;
    let bits = 0n;
    for (let shift = 0; shift < width; shift += 8) bits |= BigInt(this.byte()) << BigInt(shift);
    return BigInt.asIntN(width, bits);
  }

  unsigned(): number {
    return Number(this.integer(false));
  }

  /** Reads a length, and that many bytes. */
  sized(): Uint8Array {
    const length = this.unsigned();
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }

  vector<Item>(read: () => Item): Item[] {
    return Array.from({ length: this.unsigned() }, read);
  }

  valueType(...others: number[]): number {
    const type = this.byte();
    if (NUMBER_TYPES.includes(type) || others.includes(type)) return type;
    throw new MachineFileError("it uses vectors, references or several results: use numbers");
  }
}

export function importError({ module, name }: WebAssembly.ModuleImportDescriptor): MachineFileError {
  return new MachineFileError(
    `it imports ${module}.${name}: a machine has no randomness, no I/O, and no clock but now(). Put such values in the command`,
  );
}

function causeOf(op: number): string {
  if (op === Op.MEMORY_SIZE || op === Op.MEMORY_GROW) return ALLOCATES;
  if (op === Op.CALL_INDIRECT) return CALLS_A_VALUE;
  return `it has the instruction 0x${op.toString(16)}, which boards do not run`;
}

function readOperand(reader: Reader, op: number): number {
  if (WITH_INDEX.has(op)) return reader.unsigned();
  if (op === Op.I32_CONST) return Number(reader.integer(true)) >>> 0;
  if (op === Op.I64_CONST) return Number(reader.integer(true));
  if (ACCESSES.has(op) || isFloatAccess(op)) {
    reader.unsigned();
    return reader.unsigned();
  }
  if (opensBlock(op)) reader.valueType(ValueType.NONE);
  else if (op === Op.F32_CONST || op === Op.F64_CONST) reader.floatBits(op);
  else if (op === Op.BR_TABLE) for (let left = reader.unsigned() + 1; left > 0; left--) reader.unsigned();
  else if (op === Op.MEMORY_COPY || op === Op.MEMORY_FILL) reader.at += op === Op.MEMORY_COPY ? 2 : 1;
  else if (!PLAIN.some(([first, last]) => op >= first && op <= last)) throw new MachineFileError(causeOf(op));
  return 0;
}

export function opensBlock(op: number): boolean {
  return op === Op.BLOCK || op === Op.LOOP || op === Op.IF;
}

function readBody(reader: Reader): Body {
  const locals = reader.vector(() => new Array<number>(reader.unsigned()).fill(reader.valueType())).flat();
  const code: Instruction[] = [];
  while (!reader.isDone) {
    const start = reader.at;
    const first = reader.byte();
    const op = first === Op.PREFIX ? (first << 8) + reader.unsigned() : first;
    const operand = readOperand(reader, op);
    code.push({ op, operand, bytes: [...reader.bytes.subarray(start, reader.at)] });
  }
  return { locals, code };
}

function readGlobal(reader: Reader): ParsedModule["globals"][number] {
  const type = reader.valueType();
  const isMutable = reader.byte() === 1;
  const op = reader.byte();
  const value = isFloatOp(op) ? reader.floatBits(op) : reader.integer(true);
  if (op < Op.I32_CONST || op > Op.F64_CONST || reader.byte() !== Op.END) {
    throw new MachineFileError("it has a global whose value is no constant");
  }
  return { type, isMutable, value };
}

/**
 * Splits a WebAssembly file into its sections.
 * @throws {MachineFileError} if it is no module
 */
export function readSections(bytes: Uint8Array): RawSection[] {
  if (!WebAssembly.validate(bytes as Uint8Array<ArrayBuffer>))
    throw new MachineFileError("it is not valid WebAssembly");
  const file = new Reader(bytes.subarray(HEAD.length));
  const sections: RawSection[] = [];
  while (!file.isDone) sections.push({ id: file.byte(), bytes: file.sized(), end: HEAD.length + file.at });
  return sections;
}

/**
 * Parses a WebAssembly file.
 * @throws {MachineFileError} if it is no module, or has what no machine may have
 */
export function parseModule(bytes: Uint8Array): ParsedModule {
  const sections = readSections(bytes);
  const read = <Item>(id: number, item: (reader: Reader) => Item): Item[] => {
    const reader = new Reader(sections.find((section) => section.id === id)?.bytes ?? Uint8Array.of(0));
    return reader.vector(() => item(reader));
  };
  const name = (reader: Reader) => new TextDecoder().decode(reader.sized());
  const [imported] = WebAssembly.Module.imports(new WebAssembly.Module(bytes as Uint8Array<ArrayBuffer>));
  if (imported !== undefined) {
    throw importError(imported);
  }
  const bodies = read(Section.CODE, (reader) => readBody(new Reader(reader.sized())));
  const typeIndexes = read(Section.FUNCTION, (reader) => reader.unsigned());
  const types = read(Section.TYPE, (reader) => {
    if (reader.byte() !== ValueType.FUNCTION)
      throw new MachineFileError("it has a type that is not that of a function");
    return { parameters: reader.vector(() => reader.valueType()), results: reader.vector(() => reader.valueType()) };
  });
  return {
    sections,
    types,
    functions: bodies.map((body, at) => ({ ...body, type: typeIndexes[at] ?? 0 })),
    globals: read(Section.GLOBAL, readGlobal),
    exports: read(Section.EXPORT, (reader) => ({ name: name(reader), kind: reader.byte(), index: reader.unsigned() })),
  };
}

export function unsigned(value: number): number[] {
  return value < 0x80 ? [value] : [(value % 0x80) | 0x80, ...unsigned(Math.floor(value / 0x80))];
}

function signed(value: bigint): number[] {
  const low = Number(value & 0x7fn);
  return value >= -64n && value < 64n ? [low] : [low | 0x80, ...signed(value >> 7n)];
}

export function sized(bytes: Iterable<number>): number[] {
  const all = [...bytes];
  return [...unsigned(all.length), ...all];
}

export function vector(items: readonly (readonly number[])[]): number[] {
  return [...unsigned(items.length), ...items.flat()];
}

export function instruction(op: number, operand?: number): Instruction {
  if (operand === undefined) return { op, operand: 0, bytes: opensBlock(op) ? [op, ValueType.NONE] : [op] };
  // An access states no alignment.
  return { op, operand, bytes: [op, ...(ACCESSES.has(op) ? [0] : []), ...unsigned(operand)] };
}

export function constant(type: number, value: number | bigint): Instruction {
  const op = type === ValueType.I32 ? Op.I32_CONST : Op.I64_CONST;
  return {
    op,
    operand: type === ValueType.I32 ? Number(value) >>> 0 : Number(value),
    bytes: [op, ...signed(BigInt(value))],
  };
}

export function bytesOf(code: readonly Instruction[]): number[] {
  return code.flatMap(({ bytes }) => bytes);
}

export function encodeBody({ code, locals }: Body): number[] {
  return sized([...vector(locals.map((type) => [1, type])), ...bytesOf(code)]);
}

export function encodeModule(sections: readonly (readonly [id: number, content: readonly number[]])[]): Uint8Array {
  return Uint8Array.from([...HEAD, ...sections.flatMap(([id, content]) => [id, ...sized(content)])]);
}
