/** The programs in programs/, in a project of their own. */

import { execFile } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { makeProject, ROOT } from "../support/processes/example.js";
import { freePorts } from "../support/processes/ports.js";

/** What in-memory.mjs returns, and what on-disk.mjs prints. */
export const IN_MEMORY = "102 5 1180591620717411303424 7 größer 😀";
export const ON_DISK = `${IN_MEMORY} 99`;

export function projectWithPrograms(packages: Readonly<Record<string, string>> = {}): string {
  const directory = makeProject(packages);
  cpSync(join(ROOT, "tests/runtimes/programs"), directory, { recursive: true });
  return directory;
}

/** @returns what the program has printed */
export async function run(
  directory: string,
  program: string,
  args: readonly string[],
  timeout = 880_000,
): Promise<string> {
  const env = { ...process.env, NO_COLOR: "1", DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" };
  const { stdout } = await promisify(execFile)(program, args, { cwd: directory, env, timeout }).catch(
    (error: Error & { stdout?: string }) => Promise.reject(new Error(`${error.message}\n${error.stdout}`)),
  );
  return stdout.trim();
}

/** Writes these files, and rejects if they have type errors. */
export function checkTypes(directory: string, files: Readonly<Record<string, string>>): Promise<string> {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const flags = ["--strict", "--noEmit", "--skipLibCheck", "--module", "nodenext", "--target", "es2022"];
  return run(directory, process.execPath, [
    join(ROOT, "node_modules/typescript/bin/tsc"),
    ...flags,
    ...Object.keys(files),
  ]);
}

export async function threePorts(): Promise<string[]> {
  return (await freePorts(3)).map(String);
}
