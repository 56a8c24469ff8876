/**
 * Generates what must agree with the core's sources: the TypeScript view, the C header and the page for people.
 */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { wrap } from "../docs/wrap.mjs";
import { emitC } from "./c.mjs";
import { emitMarkdown } from "./markdown.mjs";
import { readAbi } from "./parse.mjs";
import { emitTypeScript } from "./typescript.mjs";

const NOTICE = "Generated from assembly/index.ts and assembly/abi/ by `npm run generate`: change those.";

/** Corrects a comment of assembly/abi/node.ts. The core is frozen together with its comments. */
const corrected = (/** @type {string} */ source) =>
  source.replace("but must not write any.", "but may write only `busy`, within `machine.apply`.");

/**
 * The generated files.
 * @param {ReadonlyMap<string, string>} sources Text by path: assembly/index.ts and every file of assembly/abi/.
 * @returns {Map<string, string>} Text by path.
 * @throws {import("./reader.mjs").AbiError} naming file and line of whatever is not understood.
 */
export function generatedFiles(sources) {
  const abi = readAbi(new Map([...sources].map(([path, source]) => [path, corrected(source)])));
  return new Map([
    ["host/core/abi.ts", emitTypeScript(abi, NOTICE)],
    ["firmware/include/metalraft_abi.h", emitC(abi, NOTICE)],
    ["docs/reference/abi.md", wrap(emitMarkdown(abi, NOTICE))],
  ]);
}

/**
 * The sources of the ABI in a directory that is laid out like the project.
 * @param {string} root
 * @returns {Map<string, string>}
 */
export function abiSources(root) {
  const names = readdirSync(join(root, "assembly/abi"), { recursive: true, encoding: "utf8" });
  const declarations = names.map((name) => `assembly/abi/${name.replaceAll("\\", "/")}`);
  const paths = ["assembly/index.ts", ...declarations.filter((name) => name.endsWith(".ts")).sort()];
  const present = paths.filter((path) => existsSync(join(root, path)));
  return new Map(present.map((path) => [path, readFileSync(join(root, path), "utf8")]));
}
