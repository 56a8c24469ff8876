/** The files of a new project: those of the starter, with its name, its copy of this package and its SQLite driver. */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join, sep } from "node:path";
import { FILE_MANAGER_FILES } from "../../machine/bundle/build.js";
import { applyChanges } from "./changes.js";

const STARTER = "docs/examples/starter";
/** The files that a login adds, and its edits of the starter's files. */
const LOGIN = "docs/examples/starter-login";
const LOGIN_CHANGES = "changes.diff";
/** The starter has better-sqlite3 13, which comes compiled but needs this version of Node-API, from Node 22.14 on. */
export const MIN_NODE_API = 10;
/** The release for an older Node. Its install script downloads or compiles the driver. */
const OLDER_DRIVER = "12.6.2";
/** The starter's check of that version, with its comment. */
const NODE_API_CHECK = /^\/\/.*\n.*process\.versions\.napi.*\s+/m;

export interface Project {
  /** The name of its directory. */
  readonly name: string;
  /** The path of the packed package within the project. */
  readonly archive: string;
  readonly nodeApi: number;
  readonly login?: boolean | undefined;
}

/** @returns the files' texts, by their paths within the project */
export function starterFiles(root: string, { archive, login, name, nodeApi }: Project): Map<string, string> {
  const files = readFiles(join(root, STARTER));
  const read = (path: string) => files.get(path) ?? "";
  if (login) {
    for (const [path, text] of readFiles(join(root, LOGIN))) files.set(path, text);
    for (const [path, text] of applyChanges(read(LOGIN_CHANGES), read)) files.set(path, text);
    files.delete(LOGIN_CHANGES);
  }
  const manifest = JSON.parse(read("package.json"));
  const words = name.toLowerCase().match(/[a-z0-9]+/g) ?? ["app"];
  manifest.name = words.join("-");
  manifest.dependencies.metalraft = `file:${archive}`;
  if (nodeApi < MIN_NODE_API) {
    manifest.engines.node = login ? ">=20.19" : ">=20";
    manifest.dependencies["better-sqlite3"] = OLDER_DRIVER;
    manifest.allowScripts = { "better-sqlite3": true, esbuild: true };
    manifest.dependenciesMeta = { "better-sqlite3": { built: true } }; // The same permission, for Yarn.
    files.delete(".npmrc");
    files.set("src/machine.ts", read("src/machine.ts").replace(NODE_API_CHECK, ""));
  }
  return files.set("package.json", `${JSON.stringify(manifest, undefined, 2)}\n`);
}

function readFiles(directory: string): Map<string, string> {
  const files = new Map<string, string>();
  for (const path of readdirSync(directory, { recursive: true, encoding: "utf8" })) {
    if (!statSync(join(directory, path)).isFile() || FILE_MANAGER_FILES.includes(basename(path))) continue;
    const text = readFileSync(join(directory, path), "utf8").replaceAll("\r\n", "\n");
    // npm would not pack .gitignore and .npmrc, so the starter spells them with an underscore.
    files.set(path.replace(/^_/, ".").replaceAll(sep, "/"), text);
  }
  return files;
}
