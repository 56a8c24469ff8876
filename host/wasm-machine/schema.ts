/**
 * The schema of a machine: its commands and queries, and its variables. A file has each call as one line, which boards parse too:
 *
 *   command water zone:u8 amount:f64 -> :f64
 *   query find filter.name:text32 -> zone:u8 isOpen:bool
 *   query openZones -> [] :u8
 */

import { createHash } from "node:crypto";

/** The size of each scalar type, in bytes. */
export const SCALAR_BYTES = {
  bool: 1,
  i8: 1,
  u8: 1,
  i16: 2,
  u16: 2,
  i32: 4,
  u32: 4,
  i64: 8,
  u64: 8,
  f32: 4,
  f64: 8,
} as const;

export type Scalar = keyof typeof SCALAR_BYTES;
/** A text of at most so many bytes of UTF-8. */
export type Text = `text${number}`;

export interface Enum {
  readonly name: string;
  readonly members: Readonly<Record<string, number>>;
}

export interface Field {
  /** The field's name: `record.field` in a parameter that is a record, and empty for a result that is not a record. */
  readonly name: string;
  readonly type: Scalar | Text;
  /** Names for the values of an i32. They are no part of the call's line, so a new member does not change the call. */
  readonly enum?: Enum;
}

export interface Call {
  readonly kind: "command" | "query";
  readonly name: string;
  readonly parameters: readonly Field[];
  readonly results: readonly Field[];
  /** Whether the result is an array. `results` then describes one item. */
  readonly isArray?: true;
}

/** The type of a variable. `data` is the length of a `memory.data`; `opaque` names a type that no upgrade can copy. */
export type Shape =
  | Scalar
  | Text
  | { readonly element: Shape; readonly length: number }
  | { readonly fields: Readonly<Record<string, Shape>> }
  | { readonly data: number }
  | { readonly opaque: string };

export interface Variable {
  readonly name: string;
  readonly shape: Shape;
  /** The address of each scalar, text and array of scalars in the variable, in their order. */
  readonly at: readonly number[];
}

/** The longest text in a call, whose length has to fit one byte. */
export const MAX_TEXT_BYTES = 255;

export const isScalar = (type: unknown): type is Scalar =>
  typeof type === "string" && Object.hasOwn(SCALAR_BYTES, type);
export const maxBytesOf = (type: Text) => Number(type.slice("text".length));
/** Whether a call's results are the fields of a record. */
export const isRecord = (results: readonly Field[]) => results.some(({ name }) => name !== "");

/** The name of a value in a field's enum. */
export function memberOf(field: Pick<Field, "enum">, value: unknown): string | undefined {
  return Object.entries(field.enum?.members ?? {}).find(([, number]) => number === value)?.[0];
}

/** The longest encoding of some fields. */
export function encodedBytes(fields: readonly Field[]): number {
  return fields.reduce((sum, { type }) => sum + (isScalar(type) ? SCALAR_BYTES[type] : 1 + maxBytesOf(type)), 0);
}

/** The lowest and the highest value of an integer type. */
export function rangeOf(type: Scalar): readonly [bigint, bigint] {
  const count = 1n << BigInt(8 * SCALAR_BYTES[type]);
  return type.startsWith("u") ? [0n, count - 1n] : [-count / 2n, count / 2n - 1n];
}

/** The number that stands for a call's line or an assertion's text, in every version of a machine. It is above all fixed codes. */
export function keyOf(text: string): number {
  return (createHash("sha256").update(text).digest().readUInt32LE() >>> 2) | (1 << 30);
}

export const selectorOf = (call: Call) => keyOf(formatCall(call));

function lineOf({ isArray, kind, name, parameters, results }: Call, word: (field: Field) => string): string {
  return [kind, name, ...parameters.map(word), isArray ? "-> []" : "->", ...results.map(word)].join(" ");
}

export const formatCall = (call: Call) => lineOf(call, ({ name, type }) => `${name}:${type}`);
/** A call's line with the names of its enums. */
export const describeCall = (call: Call) => lineOf(call, describeField);

/**
 * Parses the line that describes a call in a machine's file.
 * @returns undefined if the line is malformed
 */
export function parseCall(line: string): Call | undefined {
  const list = String.raw`((?: [\w.]*:(?:${Object.keys(SCALAR_BYTES).join("|")}|text\d{1,3}))*)`;
  const [, kind, name, parameters = "", brackets, results = ""] =
    new RegExp(`^(command|query) (\\w+)${list} ->( \\[\\])?${list}$`).exec(line) ?? [];
  const fields = (words: string) =>
    [...words.matchAll(/ (.*?):(\w+)/g)].map(([, field, type]) => ({ name: field, type }) as Field);
  if (name === undefined || (brackets && results === "")) return undefined;
  const call = { kind: kind as Call["kind"], name, parameters: fields(parameters), results: fields(results) };
  return brackets ? { ...call, isArray: true } : call;
}

/** A field as people read it, such as `zone:u8` or `role:Role`. */
export const describeField = (field: Field) => `${field.name}:${field.enum?.name ?? field.type}`;

/** An enum as one line, with each of its uses: a call, and a position among its parameters and results. `Role Guest=0 Staff=1 enrol#2` */
export function formatEnum({ members, name }: Enum, calls: readonly Call[]): string {
  const uses = calls.flatMap((call) =>
    [...call.parameters, ...call.results].flatMap((field, at) =>
      field.enum?.name === name ? `${call.name}#${at}` : [],
    ),
  );
  return [name, ...Object.entries(members).map((member) => member.join("=")), ...uses].join(" ");
}

/** Reads lines of {@link formatEnum}, and gives the calls' fields their enums. */
export function parseEnums(lines: readonly string[], calls: readonly Call[]): { enums: Enum[]; calls: Call[] } {
  const byUse = new Map<string, Enum>();
  const enums = lines.map((line) => {
    const members = [...line.matchAll(/ (\S+)=(-?\d+)/g)].map(([, member, value]) => [member, Number(value)]);
    const parsed: Enum = { name: line.split(" ")[0] ?? "", members: Object.fromEntries(members) };
    for (const use of line.match(/\w+#\d+/g) ?? []) byUse.set(use, parsed);
    return parsed;
  });
  const named = (call: Call, fields: readonly Field[], first: number) =>
    fields.map((field, at) => {
      const found = byUse.get(`${call.name}#${first + at}`);
      return found ? { ...field, enum: found } : field;
    });
  return {
    enums,
    calls: calls.map((call) => ({
      ...call,
      parameters: named(call, call.parameters, 0),
      results: named(call, call.results, call.parameters.length),
    })),
  };
}

/** Makes an object with a value for each field, and an inner object for each record. */
export function objectOf(fields: readonly Field[], valueFor: (field: Field) => unknown): Record<string, unknown> {
  const object: Record<string, unknown> = {};
  for (const field of fields) {
    const [outer = "", inner] = field.name.split(".");
    object[outer] = inner === undefined ? valueFor(field) : { ...(object[outer] as object), [inner]: valueFor(field) };
  }
  return object;
}
