/**
 * The temporary directories in which mutants are built. All come from one copy of the checkout, the origin, which is
 * taken at the start of a mutation run. So the run does not change the checkout, and later edits do not affect the run.
 */

import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { copyTree } from "../../host/base/file-tree.js";
import { makeTemporaryDirectory, removeTemporary } from "../../host/cli/process/temporary-directory.js";
import { applyMutant, type Mutant } from "./mutant.js";
import { rootOfSources } from "./root.js";

/** The inputs of the core's compilation. */
const CORE_INPUTS = ["assembly", "asconfig.json"];
/** The hosts' sources and their tests. dist/ is the last build (host/tools/mutants.mjs). */
const HOST_INPUTS = [
  "host",
  "sim",
  "tests",
  "dist/host",
  "dist/sim",
  "vitest.config.ts",
  "tsconfig.json",
  "tsconfig.build.json",
  "package.json",
];
/** Files outside the hosts' sources that the hosts and their tests read. */
const OTHERS = ["build/metalraft.wasm", "build/packages", "docs", "firmware", "README.md"];
/** Matches type declarations and source maps, which a running program does not need. */
const FOR_DEVELOPMENT = /\.(d\.ts|js\.map)$/;
/** Installed packages. The second directory has better-sqlite3, and a Node with `node:sqlite` does without it. */
const PACKAGES = ["node_modules", "build/runtimes"];

/** Calls `work` with a temporary directory that is removed afterwards. */
export async function inWorkshop<T>(work: (directory: string) => Promise<T>): Promise<T> {
  const directory = makeTemporaryDirectory("mutant");
  try {
    return await work(directory);
  } finally {
    removeTemporary(directory);
  }
}

function copy(from: string, to: string, names: readonly string[]): void {
  for (const name of names) {
    const filter = (path: string) =>
      name.startsWith("dist") ? !FOR_DEVELOPMENT.test(path) : !path.endsWith("node_modules");
    copyTree(join(from, name), join(to, name), filter);
  }
}

/** Copies the checkout into a directory, as the origin from which all mutants are made. */
export function takeOrigin(directory: string): void {
  copy(rootOfSources(), directory, [...CORE_INPUTS, ...HOST_INPUTS, ...OTHERS]);
  for (const name of PACKAGES) symlinkSync(join(rootOfSources(), name), join(directory, name));
}

/** Applies a mutant to the sources in a directory. Returns the files that changed. */
function patchIn(directory: string, mutant: Mutant): Set<string> {
  const changed = new Set<string>();
  applyMutant(mutant, (file, change) => {
    const path = join(directory, file);
    writeFileSync(path, change(readFileSync(path, "utf8")));
    changed.add(file);
  });
  return changed;
}

/**
 * Compiles the core, with a rule removed if a mutant is given. It leaves out the optimizer, which takes nine tenths of the time. The
 * module behaves like the shipped one, and is too large to ship.
 * @returns the module's path
 * @throws {Error} when it does not compile
 */
export async function compileQuickly(directory: string, origin: string, mutant: Mutant | undefined): Promise<string> {
  copy(origin, directory, CORE_INPUTS);
  if (mutant !== undefined) patchIn(directory, mutant);
  const { default: asc } = await import("assemblyscript/asc");
  const config = join(directory, "asconfig.json");
  const args = ["--baseDir", directory, "--config", config, "--target", "none", "--outFile", "mutant.wasm"];
  const { error, stderr } = await asc.main(args);
  if (error !== null) throw new Error(`${mutant?.name ?? "the core"} does not compile:\n${stderr.toString()}`);
  return join(directory, "mutant.wasm");
}

/** Makes a checkout, built, with a rule of a host removed if a mutant is given. */
export function prepareHosts(directory: string, origin: string, mutant: Mutant | undefined): void {
  copy(origin, directory, HOST_INPUTS);
  mkdirSync(join(directory, "build"));
  for (const name of [...CORE_INPUTS, ...OTHERS, ...PACKAGES]) symlinkSync(join(origin, name), join(directory, name));
  if (mutant === undefined) return;
  for (const file of patchIn(directory, mutant)) buildIn(directory, file);
}

/** Replaces a source file in a checkout of {@link prepareHosts}, and builds it. */
export function replaceSource(directory: string, file: string, source: string): void {
  writeFileSync(join(directory, file), source);
  buildIn(directory, file);
}

/** The options that compile each file by itself, as the build does: types are erased (isolatedModules). */
const TRANSPILE: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.ESNext,
  verbatimModuleSyntax: true,
};

function buildIn(directory: string, file: string): void {
  const source = readFileSync(join(directory, file), "utf8");
  const options = { compilerOptions: TRANSPILE, fileName: file, reportDiagnostics: true };
  const { diagnostics = [], outputText } = ts.transpileModule(source, options);
  for (const { messageText } of diagnostics) {
    throw new Error(`${file} does not compile: ${ts.flattenDiagnosticMessageText(messageText, "\n")}`);
  }
  writeFileSync(join(directory, "dist", file.replace(/\.ts$/, ".js")), outputText);
}
