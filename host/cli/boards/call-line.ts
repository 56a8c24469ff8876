/** A typed call as a line of a console, such as `water 1 2.5`. firmware/wasm/wasm_text.c is the same on boards. */

import { type Call, type Field, isRecord, isScalar, objectOf } from "../../wasm-machine/schema.js";

const BOOLEANS = new Map([
  ["true", true],
  ["1", true],
  ["false", false],
  ["0", false],
]);

/** A word that does not fit stays a text, which the call's schema refuses. */
function parseWord(type: Field["type"], word: string): unknown {
  if (!isScalar(type)) return word.replace(/^"(.*)"$/, "$1");
  if (type === "bool") return BOOLEANS.get(word) ?? word;
  if (type.startsWith("f")) return Number.isFinite(Number(word)) ? Number(word) : word;
  return /^-?\d+$/.test(word) ? BigInt(word) : word;
}

/** @throws {TypeError} if there are more or fewer words than parameters */
export function parseArguments({ kind, name, parameters }: Call, text: string): unknown {
  const words: string[] = text.match(/"[^"]*"|\S+/g) ?? [];
  if (words.length === parameters.length)
    return objectOf(parameters, ({ type }) => parseWord(type, words.shift() ?? ""));
  const usage = [kind, name, ...parameters.map((field) => `${field.name}:${field.type}`)];
  throw new TypeError(`the arguments do not fit the ${usage.join(" ")}`);
}

function formatValue(type: Field["type"], value: unknown): string {
  if (!isScalar(type)) return `"${value}"`;
  return String(type.startsWith("f") ? Number(Number(value).toPrecision(type === "f32" ? 7 : 15)) : value);
}

export function formatResult({ results }: Call, result: unknown): string {
  const format = ({ name, type }: Field) =>
    isRecord(results) ? `${name}=${formatValue(type, Reflect.get(result as object, name))}` : formatValue(type, result);
  return results.map(format).join(" ");
}
