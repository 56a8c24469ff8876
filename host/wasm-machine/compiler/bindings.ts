/** Generates the TypeScript declarations and the C header of a typed machine. */

import { MAX_QUERY_RESULT_BYTES } from "../layout.js";
import {
  type Call,
  encodedBytes,
  type Field,
  isRecord,
  isScalar,
  maxBytesOf,
  objectOf,
  SCALAR_BYTES,
  selectorOf,
} from "../schema.js";

const NOTICE = "/* Made by `metalraft machine build`. Do not edit. */";
/** Words that AssemblyScript allows as names, and C, C++ or the generated functions do not. */
const RESERVED = new Set(
  `and asm auto bool break case catch char class concept const continue default delete do double else enum errno explicit export extern
  false float for friend goto if inline int linux long mutable namespace new not operator or private protected public register requires
  restrict return short signed sizeof static struct switch template this throw true try typedef typename union unix unsigned using
  virtual void volatile while xor call consistency reply result`.split(/\s+/),
);

/** The words of a file's name, as the start of an identifier. */
function wordsOf(name: string): string[] {
  const words = name.match(/[A-Za-z0-9]+/g) ?? [];
  return /^[A-Za-z]/.test(words[0] ?? "") ? words : ["machine", ...words];
}

/** @param wide the type for integers of 64 bits */
function typeScriptType(fields: readonly Field[], wide: string): string {
  const format = (type: unknown): string =>
    typeof type === "string"
      ? type
      : `{ ${Object.entries(type as object)
          .map(([name, inner]) => `${name}: ${format(inner)}`)
          .join("; ")} }`;
  const types = objectOf(fields, ({ type }) => {
    if (!isScalar(type)) return "string";
    if (type === "bool") return "boolean";
    return type === "i64" || type === "u64" ? wide : "number";
  });
  return format(isRecord(fields) ? types : (types[""] ?? "void"));
}

/** @param name of the machine, such as "irrigation" for the type `Irrigation` */
export function declarationsOf(name: string, calls: readonly Call[]): string {
  const type = wordsOf(name)
    .map((word) => word.charAt(0).toUpperCase() + word.slice(1))
    .join("");
  const member = ({ name: call, parameters, results }: Call) => {
    const input = parameters.length === 0 ? "" : `input: ${typeScriptType(parameters, "bigint | number")}`;
    return `    ${call}: (${input}) => ${typeScriptType(results, "bigint")};\n`;
  };
  const members = (kind: Call["kind"]) =>
    `  {\n${calls
      .filter((call) => call.kind === kind)
      .map(member)
      .join("")}  }`;
  return `${NOTICE}
import type * as metalraft from "metalraft";

/** For \`loadMachine<${type}>(file)\`. */
export type ${type} = metalraft.TypedMachine<
${members("command")},
${members("query")}
>;
`;
}

const cName = (name: string) => (RESERVED.has(name) ? `${name}_` : name.replace(".", "_"));

/** Declares a variable of a type. A text is an array with room for its closing 0. */
function cDeclaration(type: Field["type"], name: string): string {
  if (!isScalar(type)) return `char ${name}[${maxBytesOf(type) + 1}]`;
  const named: Partial<Record<string, string>> = { bool: "bool", f32: "float", f64: "double" };
  return `${named[type] ?? `${type.startsWith("u") ? "u" : ""}int${8 * SCALAR_BYTES[type]}_t`} ${name}`;
}

function cFunction(prefix: string, call: Call): string {
  const { kind, results } = call;
  const name = `${prefix}_${call.name}`;
  const parameters = call.parameters.map((field) => ({ ...field, name: cName(field.name) }));
  const record = `typedef struct {\n${results.map((field) => `  ${cDeclaration(field.type, cName(field.name))};\n`).join("")}} ${name}_result;\n\n`;
  const head = [
    ...parameters.map((field) =>
      isScalar(field.type) ? cDeclaration(field.type, field.name) : `const char *${field.name}`,
    ),
    ...(kind === "query" ? ["metalraft_consistency consistency"] : []),
    ...(isRecord(results)
      ? [`${name}_result *result`]
      : results.map(({ type }) => cDeclaration(type, isScalar(type) ? "*result" : "result"))),
    "metalraft_reply *reply",
  ];
  const put = ({ name: value, type }: Field) =>
    isScalar(type)
      ? `metalraft_call_put(&call, &${value}, ${SCALAR_BYTES[type]});`
      : `metalraft_call_put_text(&call, ${value}, ${maxBytesOf(type)});`;
  const take = (field: Field) => {
    const into = field.name === "" ? "result" : `${isScalar(field.type) ? "&" : ""}result->${cName(field.name)}`;
    return isScalar(field.type)
      ? `metalraft_call_take(&call, ${into}, ${SCALAR_BYTES[field.type]});`
      : `metalraft_call_take_text(&call, ${into});`;
  };
  const statements = [
    `uint8_t call_input[${4 + encodedBytes(parameters)}], call_output[${Math.min(Math.max(1, encodedBytes(results)), MAX_QUERY_RESULT_BYTES)}];`,
    `metalraft_call call = metalraft_call_begin(${selectorOf(call)}u, call_input, call_output, sizeof call_output);`,
    ...parameters.map(put),
    `metalraft_call_send(&call, ${kind === "query" ? "&consistency" : "NULL"}, reply);`,
    ...(results.length === 0 ? [] : ["if (call.outcome != METALRAFT_DONE || result == NULL) return call.outcome;"]),
    ...results.map(take),
    "return call.outcome;",
  ];
  return `${isRecord(results) ? record : ""}static inline metalraft_outcome ${name}(${head.join(", ")}) {\n  ${statements.join("\n  ")}\n}\n`;
}

/** @param name of the machine, such as "irrigation" for the function `irrigation_water` */
export function headerOf(name: string, calls: readonly Call[]): string {
  const prefix = wordsOf(name).join("_");
  const guard = `${prefix.toUpperCase()}_WASM_H`;
  return `${NOTICE}
/* A call that the machine refuses is METALRAFT_NOT_DONE, and \`reply->reason\` says why. \`result\` and \`reply\` may be NULL. */
#ifndef ${guard}
#define ${guard}

#include "metalraft/call.h"

${calls.map((call) => cFunction(prefix, call)).join("\n")}
#endif
`;
}
