/**
 * Writes what the server knows of etcd's messages: host/server/api/etcd/messages.ts, from the .proto files in
 * host/server/api/etcd/proto/.
 */

import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import protobuf from "protobufjs";
import { BIOME } from "../assembly-format.mjs";

const MESSAGES = "host/server/api/etcd/messages.ts";
const FOLDER = "host/server/api/etcd/proto";
const NOTICE = `Generated from ${FOLDER}/ by \`npm run generate\`: change those.`;

const HEADER = `/**
 * The messages and services of etcd's API.
 *
 * ${NOTICE}
 */

import { defineMessage, type MessageType } from "./protocol/schema.js";
`;

/** How the types show in JavaScript. An identifier uses all of its 64 bits; revisions and sizes stay far below 2^53. */
const JS_TYPES = new Map([
  ["bytes", "Uint8Array"],
  ["string", "string"],
  ["bool", "boolean"],
  ["int64", "number"],
  ["uint64", "number"],
  ["uint32", "number"],
  ["id", "bigint"],
  ["uid", "bigint"],
]);

/** Fields that hold the id of a lease, a watch, a member or a cluster. */
const IDENTIFIER = /(^|_|[a-z])(ID|id)$|^lease$|^leader$/;

/** @param {string} name As in JSON: the first letter stays as it is. */
function camelCase(name) {
  return name.replace(/_([a-zA-Z])/g, (_, letter) => letter.toUpperCase());
}

/** @param {protobuf.Field} field */
function typeOf(field) {
  if (!IDENTIFIER.test(field.name)) return field.type;
  return { int64: "id", uint64: "uid" }[field.type] ?? field.type;
}

/** @param {string} text */
function comment(text) {
  return text === "" ? "" : `  /** ${text} */\n`;
}

/** @param {protobuf.Enum} type One named Type alone takes the name of its message. */
function enumName({ name, parent }) {
  return name === "Type" ? `${parent?.name}Type` : name;
}

/** @param {protobuf.Enum} type */
function emitEnum(type) {
  const values = Object.entries(type.values).map(([name, value]) => `  ${name}: ${value},\n`);
  return `export const ${enumName(type)} = {\n${values.join("")}} as const;\n`;
}

/** @param {protobuf.Type} type */
function emitMessage(type) {
  const properties = type.fieldsArray.map((field) => {
    const { resolvedType } = field.resolve();
    const isMessage = resolvedType instanceof protobuf.Type;
    const one = isMessage ? resolvedType.name : (JS_TYPES.get(typeOf(field)) ?? "number");
    const whole = field.repeated ? `readonly ${one}[]` : one;
    const optional = !field.repeated && (isMessage || field.partOf !== null);
    const value = optional ? `${whole} | undefined` : whole;
    return `${comment(field.comment ?? "")}  readonly ${camelCase(field.name)}: ${value};\n`;
  });
  const fields = type.fieldsArray.map((field) => {
    const { resolvedType } = field.resolve();
    const kind =
      resolvedType === null ? `"${typeOf(field)}"` : resolvedType instanceof protobuf.Enum ? '"enum"' : '"message"';
    const more = [
      ...(field.repeated ? ["repeated: true"] : []),
      ...(field.partOf === null ? [] : [`oneof: "${field.partOf.name}"`]),
      ...(resolvedType instanceof protobuf.Enum ? [`values: ${enumName(resolvedType)}`] : []),
      ...(resolvedType instanceof protobuf.Type ? [`type: () => ${resolvedType.name}`] : []),
    ];
    const entries = [
      `number: ${field.id}`,
      `name: "${camelCase(field.name)}"`,
      `original: "${field.name}"`,
      `kind: ${kind}`,
      ...more,
    ];
    return `  { ${entries.join(", ")} },\n`;
  });
  const name = type.fullName.slice(1);
  const body =
    properties.length === 0
      ? `export type ${type.name} = Readonly<Record<never, never>>;\n`
      : `export interface ${type.name} {\n${properties.join("")}}\n`;
  const list = fields.length === 0 ? "[]" : `[\n${fields.join("")}]`;
  return `${body}export const ${type.name}: MessageType<${type.name}> = defineMessage("${name}", ${list});\n`;
}

/** @param {protobuf.Service} service */
function emitService(service) {
  const methods = service.methodsArray.map(({ name, requestType, responseType, requestStream, responseStream }) => {
    const streams = `requestStream: ${requestStream === true}, responseStream: ${responseStream === true}`;
    return `    ${name}: { request: ${requestType}, response: ${responseType}, ${streams} },\n`;
  });
  return `export const ${service.name}Service = {\n  name: "${service.fullName.slice(1)}",\n  methods: {\n${methods.join("")}  },\n} as const;\n`;
}

/** @param {protobuf.NamespaceBase} space @returns {protobuf.ReflectionObject[]} Itself and everything in it. */
function everything(space) {
  return space.nestedArray.flatMap((one) => [one, ...(one instanceof protobuf.Namespace ? everything(one) : [])]);
}

/** @param {string} root The folder of the project. */
function emit(root) {
  const parsed = new protobuf.Root();
  for (const file of readdirSync(join(root, FOLDER)).sort()) {
    const source = readFileSync(join(root, FOLDER, file), "utf8");
    protobuf.parse(source, parsed, { keepCase: true, alternateCommentMode: true });
  }
  const all = everything(parsed.resolveAll());
  const enums = all.filter((one) => one instanceof protobuf.Enum).map(emitEnum);
  const messages = all.filter((one) => one instanceof protobuf.Type).map(emitMessage);
  const services = all.filter((one) => one instanceof protobuf.Service).map(emitService);
  return [HEADER, ...enums, ...messages, ...services].join("\n");
}

/**
 * @param {string} root The folder of the project.
 * @returns {Map<string, string>} The text, in the project's format, by path.
 */
export function generatedMessages(root) {
  const format = [join(root, BIOME), "format", `--stdin-file-path=${MESSAGES}`];
  const text = execFileSync(process.execPath, format, { cwd: root, input: emit(root), encoding: "utf8" });
  return new Map([[MESSAGES, text]]);
}
