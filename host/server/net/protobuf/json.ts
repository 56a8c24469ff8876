/**
 * Messages as the JSON of etcd's gateway: names as in the .proto files, bytes in base64, 64-bit numbers as strings, values
 * of enums by name, defaults left out. What is read may also have names in camel case, and numbers as numbers.
 */

import { DecodeError } from "./errors.js";
import { type Draft, type Field, isDefault, type MessageType } from "./schema.js";

const MAX_DEPTH = 100;
const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;
/** Texts, which stay as they are, and whole numbers that a double may not hold. */
const LONG_NUMBERS = /"(?:[^"\\]|\\.)*"|-?\d{16,}(?![\d.eE])/g;

export type JsonObject = Record<string, unknown>;

/** Reads one JSON value; no text at all is a message without any field. @throws {DecodeError} */
export function parseJson(text: string): unknown {
  if (text.trim() === "") return {};
  const exact = /\d{16}/.test(text) ? text.replace(LONG_NUMBERS, quoteNumber) : text;
  try {
    return JSON.parse(exact);
  } catch (error) {
    throw new DecodeError(error instanceof Error ? error.message : "not JSON");
  }
}

function quoteNumber(match: string): string {
  return match.startsWith('"') ? match : `"${match}"`;
}

/** @throws {DecodeError} when the value is not such a message. Names that are not known are left out. */
export function fromJson<Message>(type: MessageType<Message>, json: unknown, depth = MAX_DEPTH): Message {
  if (depth === 0) throw new DecodeError(`more than ${MAX_DEPTH} messages inside of each other`);
  if (typeof json !== "object" || json === null || Array.isArray(json)) {
    throw new DecodeError(`${type.name} is written as an object`);
  }
  const given = new Map(Object.entries(json));
  const message = { ...type.empty } as Record<string, unknown>;
  for (const field of type.fields) {
    const value = given.get(field.original) ?? given.get(field.name);
    if (value === undefined || value === null) continue;
    if (field.repeated === true) {
      if (!Array.isArray(value)) throw new DecodeError(`${field.original} is written as a list`);
      message[field.name] = value.map((item) => valueFromJson(field, item, depth));
    } else message[field.name] = valueFromJson(field, value, depth);
  }
  return message as Message;
}

export function toJson<Message>(type: MessageType<Message>, message: Draft<Message>): JsonObject {
  const json: JsonObject = {};
  for (const field of type.fields) {
    const value = (message as Readonly<Record<string, unknown>>)[field.name];
    if (value === undefined) continue;
    if (field.repeated === true) {
      const list = value as readonly unknown[];
      if (list.length > 0) json[field.original] = list.map((item) => valueToJson(field, item));
    } else if (field.oneof !== undefined || !isDefault(value)) json[field.original] = valueToJson(field, value);
  }
  return json;
}

function valueFromJson(field: Field, value: unknown, depth: number): unknown {
  switch (field.kind) {
    case "message":
      return field.type === undefined ? undefined : fromJson(field.type(), value, depth - 1);
    case "bytes":
      if (typeof value === "string" && BASE64.test(value)) return Buffer.from(value, "base64");
      throw new DecodeError(`${field.original} is written in base64`);
    case "string":
      if (typeof value === "string") return value;
      throw new DecodeError(`${field.original} is written as a string`);
    case "bool":
      if (typeof value === "boolean") return value;
      throw new DecodeError(`${field.original} is written as true or false`);
    case "enum":
      return enumFromJson(field, value);
    default: {
      const text = typeof value === "number" || typeof value === "string" ? String(value) : "";
      if (!/^-?\d{1,20}$/.test(text)) throw new DecodeError(`${field.original} is written as a whole number`);
      if (field.kind === "id") return BigInt.asIntN(64, BigInt(text));
      return field.kind === "uid" ? BigInt.asUintN(64, BigInt(text)) : Number(text);
    }
  }
}

function enumFromJson({ original, values = {} }: Field, value: unknown): number {
  if (typeof value === "number" && Number.isInteger(value)) return value;
  const known = typeof value === "string" && Object.hasOwn(values, value) ? values[value] : undefined;
  if (known !== undefined) return known;
  throw new DecodeError(
    `unknown value ${JSON.stringify(value)} for ${original}: one of ${Object.keys(values).join(", ")}`,
  );
}

function valueToJson(field: Field, value: unknown): unknown {
  switch (field.kind) {
    case "message":
      return field.type === undefined ? undefined : toJson(field.type(), value as Draft<unknown>);
    case "bytes": {
      const bytes = value as Uint8Array;
      return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
    }
    case "enum":
      return Object.entries(field.values ?? {}).find(([, number]) => number === value)?.[0] ?? value;
    case "string":
    case "bool":
    case "uint32":
      return value;
    default:
      return String(value);
  }
}
