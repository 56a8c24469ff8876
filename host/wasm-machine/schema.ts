/**
 * The schema of a machine: its commands and queries, and its variables. A file has each call as one line, which boards parse too:
 *
 *   command water zone:u8 amount:f64 -> :f64
 *   query find filter.name:text32 -> zone:u8 isOpen:bool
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

export interface Field {
  /** `record.field` in a parameter that is a record; empty for a result that is no record. */
  readonly name: string;
  readonly type: Scalar | Text;
}

export interface Call {
  readonly kind: "command" | "query";
  readonly name: string;
  readonly parameters: readonly Field[];
  readonly results: readonly Field[];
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
  /** The address of each scalar, text and array of scalars in it, in their order. */
  readonly at: readonly number[];
}

/** A text's length takes one byte. */
export const MAX_TEXT_BYTES = 255;

export const isScalar = (type: unknown): type is Scalar =>
  typeof type === "string" && Object.hasOwn(SCALAR_BYTES, type);
export const maxBytesOf = (type: Text) => Number(type.slice("text".length));
/** Whether a call's results are the fields of a record. */
export const isRecord = (results: readonly Field[]) => results.some(({ name }) => name !== "");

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

export function formatCall({ kind, name, parameters, results }: Call): string {
  const words = (fields: readonly Field[]) => fields.map((field) => `${field.name}:${field.type}`);
  return [kind, name, ...words(parameters), "->", ...words(results)].join(" ");
}

/** @returns undefined if the line is malformed */
export function parseCall(line: string): Call | undefined {
  const list = String.raw`((?: [\w.]*:(?:${Object.keys(SCALAR_BYTES).join("|")}|text\d{1,3}))*)`;
  const [, kind, name, parameters = "", results = ""] =
    new RegExp(`^(command|query) (\\w+)${list} ->${list}$`).exec(line) ?? [];
  const fields = (words: string) =>
    [...words.matchAll(/ (.*?):(\w+)/g)].map(([, field, type]) => ({ name: field, type }) as Field);
  if (name === undefined) return undefined;
  return { kind: kind as Call["kind"], name, parameters: fields(parameters), results: fields(results) };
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
