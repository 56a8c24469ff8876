/**
 * Programs that neither npm nor Debian brings, or not new enough: those on the PATH, else those in build/programs/, where
 * micromamba installs them from conda-forge if it is there.
 */

import { existsSync, readdirSync } from "node:fs";
import { delimiter, join } from "node:path";
import { lackingOf, mayInstall, quietly } from "./packages.mjs";
import { progress, ROOT } from "./process.mjs";

const DIRECTORY = join(ROOT, "build", "programs");

/**
 * Path of a program; undefined when it is nowhere.
 * @param {string} program
 * @returns {string | undefined}
 */
export function findProgram(program) {
  const sets = existsSync(DIRECTORY) ? readdirSync(DIRECTORY) : [];
  const directories = [
    ...(process.env["PATH"] ?? "").split(delimiter),
    ...sets.map((set) => join(DIRECTORY, set, "bin")),
  ];
  return directories.map((directory) => join(directory, program)).find((file) => existsSync(file));
}

/**
 * The command line that installs programs that the machine lacks; undefined when it lacks none. Installs them first where allowed.
 * @param {string} set Names their directory.
 * @param {readonly string[]} programs
 * @param {readonly string[]} packages With their versions.
 */
export async function missingOfConda(set, programs, packages) {
  const tools = programs.map((name) => ({ name, isThere: async () => findProgram(name) !== undefined, packages: [] }));
  if ((await lackingOf(tools)).length === 0) return undefined;
  const args = ["--prefix", join(DIRECTORY, set), "--channel", "conda-forge"];
  const install = ["create", "--yes", "--quiet", ...args, ...packages];
  const line = ["micromamba", ...install].join(" ");
  if (!mayInstall()) return line;
  try {
    progress(`installing ${programs.join(", ")} (micromamba)`);
    const { status, output } = await quietly("micromamba", install);
    if (status !== 0) process.stderr.write(output);
  } catch {
    // There is no micromamba: the caller says how to get the programs.
  }
  return (await lackingOf(tools)).length === 0 ? undefined : line;
}
