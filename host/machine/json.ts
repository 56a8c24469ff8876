/** Plain data as JSON, for callers in any language. docs/reference/calls.md lists the forms of the types that JSON lacks. */

import { dataKindOf } from "./plain-data.js";

const BASE64 = new TextEncoder().encode("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");
const PADDING = 0x3d;
const textDecoder = new TextDecoder();

/** Encodes plain data as JSON. `undefined` gives `null`. */
export function encodeJson(value: unknown): string {
  // A replacer would slow every value down.
  return JSON.stringify(toJson(value)) ?? "null";
}

export function encodeBase64(bytes: Uint8Array): string {
  const text = new Uint8Array(4 * Math.ceil(bytes.length / 3));
  for (let from = 0, to = 0; from < bytes.length; from += 3) {
    const bits = ((bytes[from] ?? 0) << 16) | ((bytes[from + 1] ?? 0) << 8) | (bytes[from + 2] ?? 0);
    for (let shift = 18; shift >= 0; shift -= 6) text[to++] = BASE64[(bits >> shift) & 63] ?? 0;
  }
  return textDecoder.decode(text.fill(PADDING, Math.ceil((4 * bytes.length) / 3)));
}

/** Replaces the types that JSON lacks. Only the containers around such a value are copied. */
function toJson(value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return value;
  switch (dataKindOf(value)) {
    case "Object":
      return objectToJson(value as Record<string, unknown>);
    case "Array":
      return arrayToJson(value as unknown[]);
    case "Set":
      return arrayToJson([...(value as Set<unknown>)]);
    case "Map":
      return mapToJson(value as Map<unknown, unknown>);
    case "Uint8Array":
      return encodeBase64(value as Uint8Array);
    default:
      return value;
  }
}

function objectToJson(object: Record<string, unknown>): object {
  let result = object;
  for (const key of Object.keys(object)) {
    const item = object[key];
    const json = toJson(item);
    if (Object.is(json, item)) continue;
    if (result === object) result = { ...object };
    result[key] = json;
  }
  return result;
}

function arrayToJson(array: unknown[]): unknown[] {
  let result = array;
  for (let at = 0; at < array.length; at++) {
    const item = array[at];
    const json = toJson(item);
    if (Object.is(json, item)) continue;
    if (result === array) result = [...array];
    result[at] = json;
  }
  return result;
}

function mapToJson(map: Map<unknown, unknown>): object {
  const keys = [...map.keys()];
  const isRecord = keys.every((key) => typeof key === "string") || keys.every((key) => typeof key === "number");
  return isRecord ? objectToJson(Object.fromEntries(map)) : arrayToJson([...map]);
}
