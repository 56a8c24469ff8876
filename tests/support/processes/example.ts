/** Runs an example of the documents as its reader would: beside an installed package, with what it prints compared. */

import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { transformSync } from "esbuild";
import { temporaryDirectory } from "./harness.js";
import { freePort } from "./ports.js";

export const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
/** The port that examples name. */
const PORT = "7001";
/** A bound on hanging, in ms. */
export const EXAMPLE_TIMEOUT = 300_000;

/** What the comments after calls of `console.log` say is printed. */
export function announced(source: string): string {
  return [...source.matchAll(/^console\.log\(.*\); \/\/ (.*)$/gm)].map(([, text]) => text).join("\n");
}

/**
 * A project with this package installed. It is removed when the test ends.
 * @param packages further ones: their paths, by name
 */
export function makeProject(packages: Readonly<Record<string, string>> = {}, directory = temporaryDirectory()): string {
  mkdirSync(join(directory, "node_modules/@types"), { recursive: true });
  for (const [name, path] of Object.entries({ metalraft: ROOT, ...packages }))
    symlinkSync(path, join(directory, "node_modules", name), "junction");
  writeFileSync(join(directory, "package.json"), JSON.stringify({ type: "module" }));
  return directory;
}

/** A file of an example as JavaScript, because Node 20 runs no TypeScript. */
export function compiled(name: string, file: string): string {
  const source = readFileSync(join(ROOT, "docs/examples", name, `${file}.ts`), "utf8");
  return transformSync(source.replace("./machine.ts", "./machine.mjs"), { loader: "ts" }).code;
}

/**
 * Writes files beside an installed package, and runs one of them.
 * @param files by name
 * @returns what it printed
 */
export async function runExample(
  files: ReadonlyMap<string, string>,
  name: string,
  flags: readonly string[] = [],
): Promise<string> {
  const port = await freePort();
  const directory = makeProject({ valibot: join(ROOT, "node_modules/valibot") });
  for (const [file, text] of files) writeFileSync(join(directory, file), text.replaceAll(PORT, String(port)));
  const options = { cwd: directory, encoding: "utf8", timeout: EXAMPLE_TIMEOUT } as const;
  return execFileSync(process.execPath, [...flags, name], options).trim();
}
