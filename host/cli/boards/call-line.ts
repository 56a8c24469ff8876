/** A typed call as a line of a console, such as `water 1 2.5`. firmware/wasm/wasm_text.c is the same on boards. */

import { checkValue } from "../../wasm-machine/call-codec.js";
import {
  type Call,
  describeField,
  type Field,
  isRecord,
  isScalar,
  memberOf,
  objectOf,
} from "../../wasm-machine/schema.js";

const BOOLEANS = new Map([
  ["true", true],
  ["1", true],
  ["false", false],
  ["0", false],
]);

/** Parses a word as a value of a field's type. A word that is not such a value stays a text. */
function parseWord(type: Field["type"], word: string): unknown {
  if (!isScalar(type)) return word.replace(/^"(.*)"$/, "$1");
  if (type === "bool") return BOOLEANS.get(word) ?? word;
  if (type.startsWith("f")) return Number.isFinite(Number(word)) ? Number(word) : word;
  const [, sign, digits] = /^(-?)(\d+|0x[\da-f]+)$/i.exec(word) ?? [];
  return digits === undefined ? word : BigInt(digits) * (sign ? -1n : 1n);
}

/** A call's name and its parameters. */
export const usageOf = ({ name, parameters }: Call) => [name, ...parameters.map(describeField)].join(" ");

/** The response to `help`. */
export function helpOf(calls: readonly Call[]): string {
  const list = (kind: Call["kind"]) =>
    calls
      .filter((call) => call.kind === kind)
      .map(usageOf)
      .join(", ");
  return `commands: ${list("command")}; queries: ${list("query") || "none"}`;
}

/**
 * Parses the words after a call's name into its input.
 * @throws {TypeError} that names the first wrong argument
 */
export function parseArguments(call: Call, text: string): unknown {
  const words: string[] = text.match(/"[^"]*"|\S+/g) ?? [];
  const misfit = (flaw: string) => new TypeError(`the arguments do not fit the ${call.kind} ${usageOf(call)}: ${flaw}`);
  const input = objectOf(call.parameters, (field) => {
    const word = words.shift();
    if (word === undefined) throw misfit(`${field.name} is missing`);
    const value = parseWord(field.type, word);
    const wanted = checkValue(field, value);
    if (wanted !== undefined)
      throw misfit(`${field.name} must be ${wanted.replace(/, (as a bigint|without NUL).*/, "")}`);
    return value;
  });
  if (words.length > 0) throw misfit("there are too many");
  return input;
}

function formatValue(field: Field, value: unknown): string {
  const { type } = field;
  if (!isScalar(type)) return `"${value}"`;
  if (type.startsWith("f")) return String(Number(Number(value).toPrecision(type === "f32" ? 7 : 15)));
  return memberOf(field, value) ?? String(value);
}

export function formatResult({ isArray, results }: Call, result: unknown): string {
  const format = (item: unknown) =>
    results
      .map((field) =>
        isRecord(results)
          ? `${field.name}=${formatValue(field, Reflect.get(item as object, field.name))}`
          : formatValue(field, item),
      )
      .join(" ");
  return isArray ? `[${(result as unknown[]).map(format).join(", ")}]` : format(result);
}
