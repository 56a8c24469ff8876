/** Generates the compiler's first file. For a typed machine it has the dispatch, around firmware/wasm/assembly/wrapper.ts. */

import { type Call, encodedBytes, type Field, isScalar, maxBytesOf, SCALAR_BYTES, selectorOf } from "../schema.js";
import type { Pass } from "./assemblyscript.js";
import type { ArrayResult, Exports, Handler, Value, ValueField } from "./exports.js";

/** The function that returns the end of the static data. */
export const DATA_END_EXPORT = "dataEnd";
const DATA_END = `export function ${DATA_END_EXPORT}(): usize { return __heap_base; }`;
const RUNTIME = 'export { settle } from "metalraft/runtime";';

const typeOf = ({ type }: Field) => (isScalar(type) ? type : "string");

function take({ type }: Field): string {
  if (!isScalar(type)) return `wrapper.takeText(${maxBytesOf(type)})`;
  return type === "bool" ? "wrapper.takeBool()" : `load<${type}>(wrapper.take(${SCALAR_BYTES[type]}))`;
}

function put({ type }: Field, value: string): string {
  return isScalar(type)
    ? `store<${type}>(wrapper.put(${SCALAR_BYTES[type]}), <${type}>${value});`
    : `wrapper.putText(${value});`;
}

/**
 * The statements that read one argument of a call into a variable.
 * @param alias the name under which the first file knows a record's class
 */
function takeValue({ fields, record }: Value, name: string, alias: string): string[] {
  if (!record) return fields.map((field) => `const ${name} = ${take(field)};`);
  return [
    `const ${name} = changetype<${alias}>(__new(offsetof<${alias}>(), isManaged<${alias}>() ? idof<${alias}>() : 0));`,
    ...fields.map((field) => `store<${typeOf(field)}>(changetype<usize>(${name}), ${take(field)}, ${field.offset});`),
  ];
}

const aliasOf = ({ name }: Call, position: number) => `__${name}_${position}`;

const loadField = (field: ValueField, record: string) =>
  `load<${typeOf(field)}>(changetype<usize>(${record}), ${field.offset})`;

function putArray({ fields, record }: Value, { isInline, maxBytes }: ArrayResult): string[] {
  const items = isInline ? "changetype<usize>(result)" : "result.dataStart";
  const bytes = `<u32>result.length * ${encodedBytes(fields)}`;
  const begin = `const room = wrapper.beginItems(min<u32>(${bytes}, ${maxBytes}));`;
  if (!record) return [begin, `wrapper.putNumbers(${items}, ${bytes}, room);`];
  const putItem = (field: ValueField) =>
    isScalar(field.type)
      ? `store<${field.type}>(wrapper.putItem(${SCALAR_BYTES[field.type]}, room), ${loadField(field, "item")});`
      : `wrapper.putItemText(${loadField(field, "item")}, ${maxBytesOf(field.type)}, room);`;
  return [
    begin,
    "for (let at = 0; at < result.length; at++) {",
    `const item = wrapper.itemAt(${items}, at);`,
    ...fields.map(putItem),
    "}",
  ];
}

function branch({ array, call, parameters, result }: Handler): string {
  const invocation = `user.${call.name}(${parameters.map((_, at) => `argument${at}`).join(", ")});`;
  const statements = [
    ...parameters.flatMap((value, at) => takeValue(value, `argument${at}`, aliasOf(call, at))),
    "wrapper.expectEnd();",
    result.fields.length === 0 ? invocation : `const result = ${invocation}`,
    ...(array
      ? putArray(result, array)
      : result.fields.map((field) => put(field, result.record ? loadField(field, "result") : "result"))),
  ];
  return `if (selector == ${selectorOf(call)}) {\n${statements.join("\n")}\nreturn;\n}`;
}

function dispatch(handlers: readonly Handler[], kind: Call["kind"]): string {
  return `const selector = load<u32>(wrapper.take(4));
  ${handlers
    .filter(({ call }) => call.kind === kind)
    .map(branch)
    .join("\n")}
  wrapper.refuseUnknownCall();`;
}

/** The compiler's entry file for a machine in format 1. */
export function format1Entry(mainImport: string): string {
  return `export { apply, query } from ${mainImport};\n${DATA_END}`;
}

/**
 * The compiler's entry file for a machine of interface 1 in format 2.
 * @param migrates whether the source's `migrate` is to be called
 */
export function untypedEntry(mainImport: string, migrates: boolean): string {
  return [RUNTIME, format1Entry(mainImport), migrates ? `export { migrate } from ${mainImport};` : ""].join("\n");
}

/**
 * The compiler's entry file for a typed machine, and the text to append to the user's files.
 * @param migrates whether the source's `migrate` is to be called
 */
export function typedEntry(
  mainImport: string,
  { handlers, timers }: Exports,
  migrates: boolean,
): Pick<Pass, "entry" | "appended"> {
  // The class of a parameter need not be exported, so its file gets an export.
  const appended = new Map<string, string>();
  const imports = handlers.flatMap(({ call, parameters }) =>
    parameters.flatMap(({ record }, at) => {
      if (!record) return [];
      const { internalPath, normalizedPath } = record.file.source;
      appended.set(
        normalizedPath,
        `${appended.get(normalizedPath) ?? ""}\nexport { ${record.name} as ${aliasOf(call, at)} };`,
      );
      return [`import { ${aliasOf(call, at)} } from ${JSON.stringify(`./${internalPath}`)};`];
    }),
  );
  const entry = `${RUNTIME}
import * as wrapper from "metalraft/wrapper";
import * as user from ${mainImport};
${imports.join("\n")}
${DATA_END}

const TIMERS = ${timers.length};

function command(): void {
  ${dispatch(handlers, "command")}
}

export function query(): void {
  ${dispatch(handlers, "query")}
}

function readTimers(): void {
  ${timers.map(({ name }, at) => `wrapper.setDue(${at}, <i64>user.${name}());`).join("\n")}
}

// A frame less on the stack of every command.
@inline
function run(hasTrapped: bool): void {
  if (!wrapper.begin()) return;
  const timer = TIMERS > 0 && wrapper.isTimerEntry() ? wrapper.schedule(TIMERS) : -1;
  const dueBefore = timer < 0 ? 0 : wrapper.dueOf(timer);
  if (!hasTrapped) {
    if (!wrapper.isTimerEntry()) command();
    ${timers.map(({ command }, at) => `if (timer == ${at}) user.${command}();`).join("\n")}
    readTimers();
  }
  if (timer >= 0) wrapper.backOff(timer, dueBefore);
  wrapper.schedule(TIMERS);
  wrapper.remember();
}

export function apply(): void { run(false); }
export function refuse(): void { run(true); }

export function migrate(): void {
  ${migrates ? "user.migrate();" : ""}
  readTimers();
  wrapper.schedule(TIMERS);
}

readTimers();
wrapper.schedule(TIMERS);`;
  return { entry, appended };
}
