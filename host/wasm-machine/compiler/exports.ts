/** Finds the commands, queries and timers that a source exports. */

import type { Class, File, FunctionPrototype, Node, Program, Type } from "assemblyscript";
import { ENVELOPE_BYTES } from "../envelope.js";
import {
  MAX_ARRAY_RESULT_BYTES,
  MAX_COMMAND_RESULT_BYTES,
  MAX_INPUT_BYTES,
  MAX_QUERY_RESULT_BYTES,
  MachineFileError,
} from "../layout.js";
import {
  type Call,
  encodedBytes,
  type Field,
  isScalar,
  keyOf,
  MAX_TEXT_BYTES,
  maxBytesOf,
  type Text,
} from "../schema.js";
import type { Compiler } from "./assemblyscript.js";
import { enumIn } from "./enums.js";
import { errorAt, previousNames, refuseDecoratorTags, tagOf } from "./syntax.js";
import { boundedText, fieldsOf, isArray, isText, nameOf, type RecordField, scalarOf } from "./types.js";

/** The room for a call's arguments that the envelope and the selector leave in the input. */
const MAX_ARGUMENT_BYTES = MAX_INPUT_BYTES - ENVELOPE_BYTES - 4;
const TYPES =
  "use integers, floats, bool, string, or a class with such fields. A query may also return an array of numbers or of such a class";

/** A parameter or a result: one field, or those of a record. */
export interface Value {
  readonly record?: Class | null;
  readonly fields: readonly ValueField[];
}

export interface ValueField extends Field {
  readonly offset: number;
  /** The compiler's name for the field's enum, if it has one. */
  readonly enumId: string | undefined;
}

/** A result that is an array of values. */
export interface ArrayResult {
  /** Whether it is a `StaticArray`, whose address is that of its items. */
  readonly isInline: boolean;
  /** The most bytes that the encoded array may take. */
  readonly maxBytes: number;
}

export interface Handler {
  readonly call: Call;
  readonly parameters: readonly Value[];
  readonly result: Value;
  readonly array: ArrayResult | undefined;
}

export interface Exports {
  /** The typed commands and queries. A source of interface 1 has none. */
  readonly handlers: readonly Handler[];
  /** Each function with `@due`, and its command. */
  readonly timers: readonly { readonly name: string; readonly command: string }[];
  /** The key of the text of `migrate`, if there is one. */
  readonly migration: number | undefined;
  /** The old variables that `migrate` reads. */
  readonly previousNames: ReadonlySet<string>;
}

function functionsOf(compiler: Compiler, file: File | undefined): [string, FunctionPrototype][] {
  const own = [...(file?.exports ?? [])].filter(
    (row): row is [string, FunctionPrototype] => row[1] instanceof compiler.frontend.FunctionPrototype,
  );
  return [...own, ...(file?.exportsStar ?? []).flatMap((other) => functionsOf(compiler, other))];
}

function signatureOf(prototype: FunctionPrototype) {
  const { identifierNode, name, program, typeParameterNodes } = prototype;
  if (typeParameterNodes?.length) throw errorAt(identifierNode, `${name} is generic: do not export it`);
  const resolved = program.resolver.resolveFunction(prototype, null);
  if (resolved === null) throw errorAt(identifierNode, `${name}: ${program.diagnostics.at(-1)?.message}`);
  return resolved.signature;
}

function checkedName(name: string, at: Node): string {
  if (/^(?!__)\w*$/.test(name)) return name;
  throw errorAt(at, `${name} is also a name in C and on consoles: use ASCII letters, digits and single underscores`);
}

/**
 * Describes a parameter or a result in the schema's terms.
 * @param value its name is empty for a result
 */
function readValue(compiler: Compiler, value: Omit<RecordField, "offset">, textAt: (at: Node) => Text): Value {
  const field = (path: string, { enumId, identifier, offset, type }: RecordField): ValueField => {
    const found = isText(type) ? textAt(identifier) : scalarOf(type);
    if (found !== undefined) return { name: path, type: found, offset, enumId };
    throw errorAt(identifier, `${path || "the result"} has the type ${nameOf(type)}: ${TYPES}`);
  };
  const { identifier, name, type } = value;
  if (type.toString() === "void") return { fields: [] };
  const prefix = checkedName(name, identifier) && `${name}.`;
  const fields = fieldsOf(compiler, type)?.map((each) => field(prefix + checkedName(each.name, each.identifier), each));
  return fields?.length ? { record: type.getClass(), fields } : { fields: [field(name, { ...value, offset: 0 })] };
}

function readArray(type: Type, at: Node): ArrayResult {
  const maxBytes = Number(tagOf(at, "maxBytes") ?? MAX_ARRAY_RESULT_BYTES);
  if (maxBytes >= 1 && maxBytes <= MAX_ARRAY_RESULT_BYTES)
    return { isInline: type.getClass()?.prototype.name === "StaticArray", maxBytes };
  throw errorAt(at, `@maxBytes of an array takes a number from 1 to ${MAX_ARRAY_RESULT_BYTES}`);
}

/**
 * The type of a text in an array that a call returns. A variable's bound counts units of UTF-16, and one of them takes
 * up to three bytes.
 */
const itemText = (at: Node): Text => `text${Math.min(3 * maxBytesOf(boundedText(at)), MAX_TEXT_BYTES)}`;

function readHandler(compiler: Compiler, name: string, prototype: FunctionPrototype): Handler {
  const at = prototype.identifierNode;
  const { parameterTypes, returnType } = signatureOf(prototype);
  const kind = tagOf(at, "query") === undefined ? "command" : "query";
  const maxResultBytes = kind === "command" ? MAX_COMMAND_RESULT_BYTES : MAX_QUERY_RESULT_BYTES;
  const written = prototype.functionTypeNode;
  const parameters = written.parameters.map(({ name: identifier, type }, position) => {
    const enumId = enumIn(compiler, type, prototype);
    const value = { name: identifier.text, type: parameterTypes[position] as Type, identifier, enumId };
    return readValue(compiler, value, boundedText);
  });
  const returnsArray = kind === "query" && isArray(returnType) && !returnType.isNullableReference;
  const item = returnsArray ? returnType.getClass()?.getArrayValueType() : undefined;
  const array = item && readArray(returnType, at);
  const result = readValue(
    compiler,
    { name: "", type: item ?? returnType, identifier: at, enumId: enumIn(compiler, written.returnType, prototype) },
    array ? itemText : () => `text${maxResultBytes - 1}`,
  );
  if (item && isText(item)) throw errorAt(at, `${name} returns an array of texts: put each text into a class`);
  const call: Call = {
    kind,
    name: checkedName(name, at),
    parameters: parameters.flatMap(({ fields }) => fields),
    results: result.fields,
    ...(array && { isArray: true }),
  };
  if (encodedBytes(call.parameters) > MAX_ARGUMENT_BYTES)
    throw errorAt(at, `the arguments of ${name} may take more than ${MAX_ARGUMENT_BYTES} bytes: pass less`);
  if (encodedBytes(call.results.filter(({ type }) => isScalar(type))) > maxResultBytes)
    throw errorAt(at, `the result of ${name} takes more than a ${kind}'s ${maxResultBytes} bytes: return fewer fields`);
  return { call, parameters, result, array };
}

function readTimers(
  functions: readonly [string, FunctionPrototype][],
  handlers: readonly Handler[],
): Exports["timers"] {
  const free = new Set(
    handlers.filter(({ call }) => call.kind === "command" && call.parameters.length === 0).map(({ call }) => call.name),
  );
  return functions.map(([name, prototype]) => {
    const at = prototype.identifierNode;
    const command = tagOf(at, "due") ?? "";
    const { parameterTypes, returnType } = signatureOf(prototype);
    if (parameterTypes.length > 0 || !/^[iuf]64$/.test(returnType.toString()))
      throw errorAt(at, `a timer takes nothing and returns a time: write export function ${name}(): i64`);
    if (!free.delete(command))
      throw errorAt(at, `"@due ${command}" has to name an exported command that has no parameters and no other timer`);
    return { name, command };
  });
}

/** Throws for a tag on a function that is not exported, where it would do nothing. */
function refuseHiddenTags(compiler: Compiler, program: Program, exported: readonly FunctionPrototype[]): void {
  for (const element of program.elementsByName.values()) {
    if (!(element instanceof compiler.frontend.FunctionPrototype) || exported.includes(element)) continue;
    const at = element.identifierNode;
    if (compiler.isUserFile(element.file.source) && (tagOf(at, "due") ?? tagOf(at, "query")) !== undefined)
      throw errorAt(at, `${element.name} is marked as a timer or a query: export it`);
  }
}

/** Whether a function is a typed query. The `query` of interface 1 returns nothing, whatever its comment says. */
function isTypedQuery({ functionTypeNode, identifierNode }: FunctionPrototype): boolean {
  return functionTypeNode.returnType.range.toString() !== "void" && tagOf(identifierNode, "query") !== undefined;
}

/**
 * Finds the commands, queries and timers of the compiler's source.
 * @throws {MachineFileError}
 */
export async function readExports(compiler: Compiler): Promise<Exports> {
  const program = await compiler.parse();
  const functions = new Map(functionsOf(compiler, program.filesByName.get(compiler.mainPath)));
  const migrate = functions.get("migrate")?.bodyNode?.range.toString().replace(/\s/g, "");
  functions.delete("migrate");
  const common = {
    migration: migrate ? keyOf(migrate) : undefined,
    previousNames: migrate ? previousNames(compiler, program.sources) : new Set<string>(),
  };
  const query = functions.get("query");
  const isUntyped = query ? !isTypedQuery(query) : functions.size === 1;
  if (functions.has("apply") && isUntyped) return { ...common, handlers: [], timers: [] };

  refuseDecoratorTags(compiler, program.sources);
  refuseHiddenTags(compiler, program, [...functions.values()]);
  const timers = [...functions].filter(([, { identifierNode }]) => tagOf(identifierNode, "due") !== undefined);
  for (const [name] of timers) functions.delete(name);
  const handlers = [...functions].map(([name, prototype]) => readHandler(compiler, name, prototype));
  if (!handlers.some(({ call }) => call.kind === "command"))
    throw new MachineFileError("it has no command: export a function, such as export function add(amount: i32): void");
  return { ...common, handlers, timers: readTimers(timers, handlers) };
}
