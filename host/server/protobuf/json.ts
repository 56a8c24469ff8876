/**
 * Messages as the JSON of etcd's gateway, which is protobuf's own mapping with the field names of the .proto files. The
 * library converts. This file adds what it lacks: exact long number literals, and errors that name the expected form.
 */

import {
  type DescField,
  type DescMessage,
  fromJson,
  type JsonObject,
  type JsonValue,
  type MessageShape,
  ScalarType,
  toJson,
} from "#included/protobuf";
import { reasonOf } from "../../base/fs-errors.js";
import { DecodeError, type DraftOf, is64Bit, MAX_DEPTH, messageOf } from "./codec.js";

/** Matches the escapes, quotes and number literals in JSON. */
const TOKENS = /\\.|"|-?\d[\d.eE+-]*/gs;
const LONG_INTEGER = /^-?[1-9]\d{15,}$/;
/** Base64 in either alphabet, with optional padding and line breaks. The library would allow padding inside. */
const BASE64 = /^[\w+/\r\n-]*(?:=[\r\n]*){0,2}$/;

export function encodeJson<Type extends DescMessage>(type: Type, draft: DraftOf<Type>): JsonObject {
  return toJson(type, messageOf(type, draft), { useProtoFieldName: true }) as JsonObject;
}

/**
 * Decodes a message from JSON. An empty text is a message without fields, and unknown fields are dropped.
 * @throws {DecodeError} if the text is not such a message
 */
export function decodeJson<Type extends DescMessage>(type: Type, text: string): MessageShape<Type> {
  try {
    const json: JsonValue = text.trim() === "" ? {} : JSON.parse(quoteLongIntegers(text));
    checkMessage(type, json, MAX_DEPTH);
    return fromJson(type, json, { ignoreUnknownFields: true });
  } catch (error) {
    throw new DecodeError(reasonOf(error));
  }
}

/** Puts long integer literals in quotes, because `JSON.parse` would round them to a double. */
function quoteLongIntegers(text: string): string {
  if (!/\d{16}/.test(text)) return text;
  let isInString = false;
  return text.replace(TOKENS, (token) => {
    if (token === '"') isInString = !isInString;
    return !isInString && LONG_INTEGER.test(token) ? `"${token}"` : token;
  });
}

function checkMessage(type: DescMessage, json: JsonValue, depth: number): void {
  if (depth === 0) throw new Error(`more than ${MAX_DEPTH} messages inside of each other`);
  if (typeof json !== "object" || json === null || Array.isArray(json)) {
    throw new Error(`${type.typeName} is written as an object`);
  }
  for (const field of type.fields) {
    const value = json[field.name] ?? json[field.jsonName];
    if (value === undefined || value === null) continue;
    if (field.fieldKind !== "list") checkValue(field, value, depth);
    else if (Array.isArray(value)) for (const item of value) checkValue(field, item, depth);
    else throw new Error(`${field.name} is written as a list`);
  }
}

function checkValue(field: DescField, value: JsonValue, depth: number): void {
  if (field.message !== undefined) checkMessage(field.message, value, depth - 1);
  else if (field.enum !== undefined) {
    // The library would drop an unknown name along with unknown fields, and a mistyped comparison would become EQUAL.
    const names = field.enum.values.map(({ name }) => name);
    if (Number.isInteger(value) || names.some((name) => name === value)) return;
    throw new Error(`unknown value ${JSON.stringify(value)} for ${field.name}: one of ${names.join(", ")}`);
  } else {
    const form = missedForm(field, value);
    if (form !== undefined) throw new Error(`${field.name} is written ${form}`);
  }
}

/** Describes the form that a scalar field expects, if the value does not have it; otherwise undefined. */
function missedForm(field: DescField, value: JsonValue): string | undefined {
  const isText = typeof value === "string";
  if (field.scalar === ScalarType.BYTES) return isText && BASE64.test(value) ? undefined : "in base64";
  if (field.scalar === ScalarType.STRING) return isText ? undefined : "as a string";
  if (field.scalar === ScalarType.BOOL) return typeof value === "boolean" ? undefined : "as true or false";
  // A larger double, such as 1e18, may have been rounded.
  const isExact = isText ? /^-?\d{1,20}$/.test(value) : Number.isSafeInteger(value);
  return isExact || !is64Bit(field) ? undefined : "as a whole number";
}
