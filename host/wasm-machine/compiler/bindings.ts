/** Generates the TypeScript declarations and the C header of a typed machine. */

import { MAX_QUERY_RESULT_BYTES } from "../layout.js";
import {
  type Call,
  type Enum,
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
  virtual void volatile while xor call consistency reply result result_capacity result_count`.split(/\s+/),
);
/** The other keywords of C++. C programs may use them as names, so only C++ gets them with an underscore. */
const RESERVED_IN_CPP = new Set(
  `alignas alignof and_eq bitand bitor char8_t char16_t char32_t co_await co_return co_yield compl const_cast consteval
  constexpr constinit contract_assert decltype dynamic_cast noexcept not_eq nullptr or_eq reinterpret_cast static_assert
  static_cast thread_local typeid typeof wchar_t xor_eq`.split(/\s+/),
);

/** The words of a file's name, as the start of an identifier. */
function wordsOf(name: string): string[] {
  const words = name.match(/[A-Za-z0-9]+/g) ?? [];
  return /^[A-Za-z]/.test(words[0] ?? "") ? words : ["machine", ...words];
}

/** The enums that some calls use. */
function enumsOf(calls: readonly Call[]): Enum[] {
  const used = calls.flatMap(({ parameters, results }) =>
    [...parameters, ...results].flatMap((field) => field.enum ?? []),
  );
  return [...new Map(used.map((each) => [each.name, each])).values()];
}

/**
 * The TypeScript type of a call's input or result.
 * @param enumName the type of an enum
 */
function typeScriptType(fields: readonly Field[], isInput: boolean, enumName: (each: Enum) => string): string {
  const format = (type: unknown): string =>
    typeof type === "string"
      ? type
      : `{ ${Object.entries(type as object)
          .map(([name, inner]) => `${name}: ${format(inner)}`)
          .join("; ")} }`;
  const types = objectOf(fields, ({ enum: named, type }) => {
    if (named) return isInput ? `keyof typeof ${enumName(named)} | number` : "number";
    if (!isScalar(type)) return "string";
    if (type === "bool") return "boolean";
    if (type !== "i64" && type !== "u64") return "number";
    return isInput ? `bigint | number | \`\${bigint}\`` : "bigint";
  });
  return format(isRecord(fields) ? types : (types[""] ?? "void"));
}

/**
 * The TypeScript declarations of a typed machine. An enum in a result is a `number`, which fits a caller's own copy of
 * the enum, and a combination of flags.
 * @param name of the machine, such as "irrigation" for the type `Irrigation`
 */
export function declarationsOf(name: string, calls: readonly Call[]): string {
  const type = wordsOf(name)
    .map((word) => word.charAt(0).toUpperCase() + word.slice(1))
    .join("");
  const enumName = (each: Enum) => (each.name === type ? `${type}Enum` : each.name);
  const enums = enumsOf(calls).map(
    (each) =>
      `export declare const enum ${enumName(each)} {\n${Object.entries(each.members)
        .map((row) => `  ${row.join(" = ")},\n`)
        .join("")}}\n\n`,
  );
  const member = ({ isArray, name: call, parameters, results }: Call) => {
    const input = parameters.length === 0 ? "" : `input: ${typeScriptType(parameters, true, enumName)}`;
    return `    ${call}: (${input}) => ${typeScriptType(results, false, enumName)}${isArray ? "[]" : ""};\n`;
  };
  const members = (kind: Call["kind"]) =>
    `  {\n${calls
      .filter((call) => call.kind === kind)
      .map(member)
      .join("")}  }`;
  return `${NOTICE}
import type * as metalraft from "metalraft";

${enums.join("")}/** For \`loadMachine<${type}>(file)\`. */
export type ${type} = metalraft.TypedMachine<
${members("command")},
${members("query")}
>;
`;
}

const cName = (name: string) => (RESERVED.has(name) ? `${name}_` : name.replace(".", "_"));

/** Declares a variable of a field's type. A text is an array with room for its closing 0. */
function cDeclaration(prefix: string, { enum: named, type }: Field, name: string): string {
  if (named) return `${prefix}_${named.name} ${name}`;
  if (!isScalar(type)) return `char ${name}[${maxBytesOf(type) + 1}]`;
  const words: Partial<Record<string, string>> = { bool: "bool", f32: "float", f64: "double" };
  return `${words[type] ?? `${type.startsWith("u") ? "u" : ""}int${8 * SCALAR_BYTES[type]}_t`} ${name}`;
}

/** Declares an enum in C. Its type is an `int32_t`, because compilers differ in the size of an enum. */
function cEnum(prefix: string, { members, name }: Enum): string {
  const rows = Object.entries(members).map(([member, value]) => `  ${prefix}_${name}_${member} = ${value}`);
  return `typedef int32_t ${prefix}_${name};\nenum {\n${rows.join(",\n")}\n};\n`;
}

function cPut({ name, type }: Field): string {
  return isScalar(type)
    ? `metalraft_call_put(&call, &${name}, ${SCALAR_BYTES[type]});`
    : `metalraft_call_put_text(&call, ${name}, ${maxBytesOf(type)});`;
}

/**
 * The C statement that reads one field of a result.
 * @param record the expression before a field's name
 */
function cTake(record: string, { name, type }: Field): string {
  const into = name === "" ? "result" : `${isScalar(type) ? "&" : ""}${record}${cName(name)}`;
  return isScalar(type)
    ? `metalraft_call_take(&call, ${into}, ${SCALAR_BYTES[type]});`
    : `metalraft_call_take_text(&call, ${into});`;
}

/**
 * The C statements that read a result that is an array. It arrives in the caller's own buffer, because a task's stack
 * may not hold 4 KiB. Records are then unpacked in place.
 */
function cTakeArray(type: string, results: readonly Field[]): string[] {
  const first = ["*result_count = 0;", "if (call.outcome != METALRAFT_DONE) return call.outcome;"];
  if (!isRecord(results)) return [...first, "*result_count = call.length / (uint32_t)sizeof *result;"];
  return [
    ...first,
    "metalraft_call_begin_items(&call);",
    "while (call.length > 0 && call.outcome == METALRAFT_DONE) {",
    `  ${type} call_item;`,
    ...results.map((field) => `  ${cTake("call_item.", field)}`),
    "  metalraft_call_end_item(&call, result, result_count, &call_item, sizeof call_item, reply);",
    "}",
  ];
}

function cFunction(prefix: string, call: Call): string {
  const { isArray, kind, results } = call;
  const name = `${prefix}_${call.name}`;
  const parameters = call.parameters.map((field) => ({ ...field, name: cName(field.name) }));
  const record = `typedef struct {\n${results.map((field) => `  ${cDeclaration(prefix, field, cName(field.name))};\n`).join("")}} ${name}_result;\n\n`;
  const head = [
    ...parameters.map((field) =>
      isScalar(field.type) ? cDeclaration(prefix, field, field.name) : `const char *${field.name}`,
    ),
    ...(kind === "query" ? ["metalraft_consistency consistency"] : []),
    ...(isRecord(results)
      ? [`${name}_result *result`]
      : results.map((field) => cDeclaration(prefix, field, isScalar(field.type) ? "*result" : "result"))),
    ...(isArray ? ["uint32_t result_capacity", "uint32_t *result_count"] : []),
    "metalraft_reply *reply",
  ];
  const outputBytes = Math.min(Math.max(1, encodedBytes(results)), MAX_QUERY_RESULT_BYTES);
  const output = isArray
    ? "(uint8_t *)result, result_capacity * (uint32_t)sizeof *result"
    : "call_output, sizeof call_output";
  const takeOne = [
    ...(results.length === 0 ? [] : ["if (call.outcome != METALRAFT_DONE || result == NULL) return call.outcome;"]),
    ...results.map((field) => cTake("result->", field)),
  ];
  const statements = [
    `uint8_t call_input[${4 + encodedBytes(parameters)}]${isArray ? "" : `, call_output[${outputBytes}]`};`,
    `metalraft_call call = metalraft_call_begin(${selectorOf(call)}u, call_input, ${output});`,
    ...parameters.map(cPut),
    `metalraft_call_send(&call, ${kind === "query" ? "&consistency" : "NULL"}, reply);`,
    ...(isArray ? cTakeArray(`${name}_result`, results) : takeOne),
    "return call.outcome;",
  ];
  return `${isRecord(results) ? record : ""}static inline metalraft_outcome ${name}(${head.join(", ")}) {\n  ${statements.join("\n  ")}\n}\n`;
}

/** Gives C++ a version of its own, if some declarations have its keywords as names. */
function forBothLanguages(code: string): string {
  const inCpp = code.replace(/[\w$]+/g, (word) => (RESERVED_IN_CPP.has(word) ? `${word}_` : word));
  return inCpp === code ? code : `#ifdef __cplusplus\n${inCpp}#else\n${code}#endif\n`;
}

/**
 * The C header of a typed machine.
 * @param name of the machine, such as "irrigation" for the function `irrigation_water`
 */
export function headerOf(name: string, calls: readonly Call[]): string {
  const prefix = wordsOf(name).join("_");
  const guard = `${prefix.toUpperCase()}_WASM_H`;
  const parts = [...enumsOf(calls).map((each) => cEnum(prefix, each)), ...calls.map((call) => cFunction(prefix, call))];
  return `${NOTICE}
/* A call that the machine refuses is METALRAFT_NOT_DONE, and \`reply->reason\` says why. \`result\` and \`reply\` may be NULL.
 * A query that returns an array needs \`result\`, with room for \`result_capacity\` items. It is not done if there are more. */
#ifndef ${guard}
#define ${guard}

#include "metalraft/call.h"

${parts.map(forBothLanguages).join("\n")}
#endif
`;
}
