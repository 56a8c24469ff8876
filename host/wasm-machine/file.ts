/** A machine's file: a module, and then custom sections (docs/reference/wasm-interface.md). firmware/wasm/wasm_file.c reads it on boards. */

import { createHash } from "node:crypto";
import { Section } from "../core/wasm-reader.js";
import { Reader, readSections, sized } from "./binary.js";
import { At, MAX_FILE_BYTES, MachineFileError } from "./layout.js";
import { type Call, type Enum, formatCall, formatEnum, keyOf, parseCall, parseEnums, type Variable } from "./schema.js";

/**
 * The format of a machine that uses `hasDate()`, and of its successors. It is the latest. Its stamps have one more bit,
 * so a release that would not set that bit refuses the file. All other machines keep format 2, and so their identity.
 */
export const DATE_FORMAT = 3;
const PREFIX = "metalraft.";
/** The last section. Its content is the u32 format and the u32 bytes of memory. */
const TRAILER = "machine";
const MODULE_HEAD_BYTES = 8;
const SHA256_BYTES = 32;
const COPY_BYTES = 6;
/** The table that is no part of a machine's identity. */
const NOTES = "notes";
/** The row of the notes that holds the file's identity, and so shows damage to a file that can be deployed. */
const IDENTITY_ROW = /^sha256 ([0-9a-f]{64})$/;
/** The row that requests a larger stack. All further rows are enums. */
const STACK_ROW = /^stack \d+$/;
const BUILD = "make it with metalraft machine build";

/** Bytes that an upgrade takes from the old state. Both offsets count from the start of a state. */
export interface Copy {
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
}

/** Boards read only `version` and `origin`, which must come first in the JSON. */
interface Schema {
  /** The machine's version: 1, or one above that of the previous machine. */
  readonly version: number;
  /** The SHA-256 of version 1; undefined in that version. */
  readonly origin?: string | undefined;
  /** The key of the text of the `migrate` that this version has run. */
  readonly migration?: number | undefined;
  /** The command of each timer. */
  readonly timers: readonly string[];
  /** The machine's variables; undefined in format 1, which does not name them. */
  readonly variables?: readonly Variable[] | undefined;
}

export interface MachineContent extends Schema {
  readonly format: number;
  /** WebAssembly without custom sections. */
  readonly module: Uint8Array;
  readonly memoryBytes: number;
  readonly stateBytes: number;
  /** The typed commands and queries. A machine of interface 1 has none. */
  readonly calls: readonly Call[];
  /** The enums. The list is empty in a file without notes on them, and in a previous machine. */
  readonly enums: readonly Enum[];
  /** The texts of its assertions. */
  readonly texts: readonly string[];
  readonly copies: readonly Copy[];
  /** The machine from which this one takes over. Its own previous one is left out. */
  readonly previous?: MachineFile | undefined;
}

export interface MachineFile extends MachineContent {
  /** The machine's identity: see {@link identityOf}. */
  readonly sha256: string;
  /** The file as it was built. A previous machine is not whole, and has none. */
  readonly bytes?: Uint8Array;
}

/** Throws a {@link MachineFileError} that names the file's flaw, unless the condition holds. */
export function expectSound(holds: boolean, flaw: string): asserts holds {
  if (!holds) throw new MachineFileError(`${flaw}: ${BUILD}, and do not change it afterwards`);
}

function integers(width: number, values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(width * values.length);
  for (const [at, value] of values.entries()) bytes.writeUIntLE(value, width * at, width);
  return bytes;
}

/** Encodes texts as a table with rows of | u32 key | text | 0 |. */
function writeTable(texts: readonly string[]): Buffer {
  if (new Set(texts.map(keyOf)).size < texts.length)
    throw new MachineFileError(
      "two of its functions or assertions have the same hash: change the one that was added last",
    );
  return Buffer.concat(texts.flatMap((text) => [integers(4, [keyOf(text)]), Buffer.from(`${text}\0`)]));
}

function readTable(bytes: Buffer): string[] {
  const texts: string[] = [];
  for (let at = 0; at < bytes.length; ) {
    const end = bytes.indexOf(0, at + 4);
    const text = bytes.toString("utf8", at + 4, end);
    expectSound(end > 0 && bytes.readUInt32LE(at) === keyOf(text), "a table in it is damaged");
    texts.push(text);
    at = end + 1;
  }
  return texts;
}

/** The content of a file of format 1, which has only a module. */
export function format1(module: Uint8Array, memoryBytes: number): MachineContent {
  const stateBytes = memoryBytes - At.STATE;
  return {
    format: 1,
    module,
    memoryBytes,
    stateBytes,
    version: 1,
    calls: [],
    enums: [],
    texts: [],
    timers: [],
    copies: [],
  };
}

const digestOf = (bytes: Uint8Array) => createHash("sha256").update(bytes).digest();

/**
 * Encodes a previous machine for its successor's file. It keeps its identity without all of its bytes, so only the
 * checksum shows damage to it.
 */
function embed(file: MachineFile): Buffer {
  const runnable = writeMachineFile({ ...file, previous: undefined, copies: [], enums: [], variables: undefined });
  return Buffer.concat([Buffer.from(file.sha256, "hex"), runnable]);
}

/** @param stackRequest the bytes of stack that boards need, if their default is too small */
export function writeMachineFile(content: MachineContent, stackRequest = 0): Uint8Array {
  const notes = content.enums.map((each) => formatEnum(each, content.calls));
  if (stackRequest > 0) notes.push(`stack ${stackRequest}`);
  if (content.previous !== undefined) notes.push(`sha256 ${digestOf(writeSections(content, [])).toString("hex")}`);
  return writeSections(content, notes);
}

function writeSections(content: MachineContent, notes: readonly string[]): Uint8Array {
  const { calls, copies, format, memoryBytes, module, previous, stateBytes, texts } = content;
  const { migration, origin, timers, variables, version } = content;
  const section = (name: string, ...parts: Uint8Array[]) => [
    Section.CUSTOM,
    ...sized([...sized(Buffer.from(PREFIX + name)), ...Buffer.concat(parts)]),
  ];
  const trailer = section(TRAILER, integers(4, [format, memoryBytes]));
  if (format === 1) return Uint8Array.from([...module, ...trailer]);
  const older = previous && embed(previous);
  return Uint8Array.from([
    ...module,
    ...section("state", integers(4, [stateBytes])),
    ...section("calls", writeTable(calls.map(formatCall))),
    ...(notes.length > 0 ? section(NOTES, writeTable(notes)) : []),
    ...section("texts", writeTable(texts)),
    ...section("copies", ...copies.map(({ bytes, from, to }) => integers(2, [from, to, bytes]))),
    ...section("schema", Buffer.from(JSON.stringify({ version, origin, migration, timers, variables }))),
    ...(older ? [...section("checksum", digestOf(older)), ...section("previous", older)] : []),
    ...trailer,
  ]);
}

function readTrailer(bytes: Buffer): { format: number; memoryBytes: number } {
  const name = PREFIX + TRAILER;
  if (bytes.subarray(-8 - name.length, -8).toString() !== name)
    throw new MachineFileError(`it is not a machine: ${BUILD}`);
  const format = bytes.readUInt32LE(bytes.length - 8);
  if (format >= 1 && format <= DATE_FORMAT) return { format, memoryBytes: bytes.readUInt32LE(bytes.length - 4) };
  throw new MachineFileError(`it has version ${format} of the format, and this release runs up to ${DATE_FORMAT}`);
}

function readSchema(bytes: Buffer): Schema {
  let schema: Schema | undefined;
  try {
    schema = JSON.parse(bytes.toString());
  } catch {
    // Reported below.
  }
  expectSound(!!schema && Number.isInteger(schema.version) && Array.isArray(schema.timers), "its schema is damaged");
  return schema;
}

function readCopies(table: Buffer, oldBytes: number, newBytes: number): Copy[] {
  return Array.from({ length: table.length / COPY_BYTES }, (_, row) => {
    const [from = 0, to = 0, bytes = 0] = [0, 2, 4].map((at) => table.readUInt16LE(row * COPY_BYTES + at));
    expectSound(from + bytes <= oldBytes && to + bytes <= newBytes, "its migration reaches beyond a state");
    return { from, to, bytes };
  });
}

function read(bytes: Buffer, sha256: string): MachineFile {
  const { format, memoryBytes } = readTrailer(bytes);
  const sections = readSections(bytes);
  const module = bytes.subarray(0, sections.findLast(({ id }) => id !== Section.CUSTOM)?.end);
  const section = (name: string) => {
    const readers = sections.filter(({ id }) => id === Section.CUSTOM).map((each) => new Reader(each.bytes));
    const found = readers.find((reader) => Buffer.from(reader.sized()).toString() === PREFIX + name);
    return Buffer.from(found?.bytes.subarray(found.at) ?? []);
  };
  const older = section("previous");
  if (bytes.length - older.length > MAX_FILE_BYTES)
    throw new MachineFileError(`it has ${bytes.length - older.length} bytes, and a machine at most ${MAX_FILE_BYTES}`);
  if (format === 1) return { ...format1(module, memoryBytes), sha256 };

  expectSound(section("state").length === 4, "it does not state the size of its state");
  const stateBytes = section("state").readUInt32LE();
  expectSound(older.length === 0 || digestOf(older).equals(section("checksum")), "its previous machine is damaged");
  const previous =
    older.length === 0 ? undefined : read(older.subarray(SHA256_BYTES), older.toString("hex", 0, SHA256_BYTES));
  const calls = readTable(section("calls")).map(parseCall);
  expectSound(
    calls.every((call) => call !== undefined),
    "its schema is damaged",
  );
  const texts = readTable(section("texts"));
  const copies = readCopies(section("copies"), previous?.stateBytes ?? 0, stateBytes);
  const schema = readSchema(section("schema"));
  const notes = readTable(section(NOTES));
  const identities = notes.flatMap((row) => IDENTITY_ROW.exec(row)?.[1] ?? []);
  expectSound(
    identities.every((stated) => stated === sha256),
    "it is damaged, since its checksum differs",
  );
  return {
    ...schema,
    sha256,
    format,
    module,
    memoryBytes,
    stateBytes,
    ...parseEnums(
      notes.filter((row) => !IDENTITY_ROW.test(row) && !STACK_ROW.test(row)),
      calls,
    ),
    texts,
    copies,
    previous,
  };
}

/**
 * The SHA-256 of a file without its notes, in hexadecimal. They change no outcome, and a source keeps the identity that
 * it had before files held them. Bytes that are no machine have their plain SHA-256.
 */
export function identityOf(bytes: Uint8Array): string {
  const hash = createHash("sha256");
  let at = 0;
  try {
    let start = MODULE_HEAD_BYTES;
    for (const { bytes: content, end, id } of readSections(bytes)) {
      const reader = new Reader(content);
      if (id === Section.CUSTOM && Buffer.from(reader.sized()).toString() === PREFIX + NOTES) {
        readTable(Buffer.from(content.subarray(reader.at)));
        hash.update(bytes.subarray(0, start));
        at = end;
        break;
      }
      start = end;
    }
  } catch {
    // A damaged section counts.
  }
  return hash.update(bytes.subarray(at)).digest("hex");
}

/**
 * Takes a file apart. verify.ts checks its code.
 * @throws {MachineFileError}
 */
export function readMachineFile(bytes: Uint8Array): MachineFile {
  const copy = Buffer.from(bytes);
  return { ...read(copy, identityOf(copy)), bytes: copy };
}
