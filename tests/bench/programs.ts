/** Builds the comparisons' programs in other languages, whose sources are under tests/bench/. */

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
/** Where the programs are built. */
export const BUILT = `${ROOT}build/bench`;
const NEWEST_DRIVER = `${ROOT}build/runtimes-newest/node_modules/better-sqlite3`;
/**
 * Installed for the tests in tests/runtimes/. The newest release is the starter's, and runs on any Node from 22.14 on.
 */
export const SQLITE_DRIVER =
  Number(process.versions["napi"]) >= 10 && existsSync(NEWEST_DRIVER)
    ? NEWEST_DRIVER
    : `${ROOT}build/runtimes/node_modules/better-sqlite3`;

/** For each tool, the argument that makes it print its version, and how to get it. */
const TOOLS = {
  cargo: { version: "--version", install: "install Rust: https://rustup.rs" },
  protoc: {
    version: "--version",
    install: "on Debian: apt-get install protobuf-compiler; elsewhere: https://protobuf.dev/installation",
  },
  go: { version: "version", install: "install Go 1.24 or newer: https://go.dev/dl" },
} as const;

type Tool = keyof typeof TOOLS;

/** Something that the user can put right. */
export class BenchError extends Error {}

/** @throws {BenchError} that names all tools that are missing */
export function expectTools(...tools: readonly Tool[]): void {
  const missing = tools.filter((tool) => spawnSync(tool, [TOOLS[tool].version]).status !== 0);
  if (missing.length === 0) return;
  const each = missing.map((tool) => `  ${tool} is missing: ${TOOLS[tool].install}`);
  throw new BenchError(`the comparison has to build its programs:\n${each.join("\n")}`);
}

/**
 * @param directory under tests/bench/
 * @throws {BenchError}
 */
export function build(directory: string, tool: Tool, args: readonly string[]): void {
  const sources = `tests/bench/${directory}`;
  process.stderr.write(`building ${sources} ...\n`);
  mkdirSync(BUILT, { recursive: true });
  const { status } = spawnSync(tool, args, { cwd: ROOT + sources, stdio: ["ignore", "inherit", "inherit"] });
  if (status !== 0) throw new BenchError(`${tool} could not build ${sources}: see its messages above`);
}

/** Runs a benchmark, and prints the table that it returns. A BenchError ends the process with its message alone. */
export async function runBenchmark(measure: () => string | Promise<string | undefined>): Promise<void> {
  try {
    const table = await measure();
    if (table !== undefined) process.stdout.write(`${table}\n`);
  } catch (error) {
    if (!(error instanceof BenchError)) throw error;
    process.stderr.write(`metalraft: ${error.message}\n`);
    process.exitCode = 1;
  }
}
