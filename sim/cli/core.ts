/** Resolves the values of `--core` and `--against`: an engine, or a file with a core. */

import { reasonOf } from "../../host/base/fs-errors.js";
import { shellWord } from "../../host/base/text.js";
import { readFile } from "../../host/base/text-file.js";
import { UsageError } from "../../host/cli/process/output.js";
import { type CoreModule, compileCore, shippedCore } from "../../host/core/module.js";
import { ENGINES, type OpenCore, openCore } from "../engines/engines.js";
import { V8Core } from "../index.js";

const WASM = ".wasm";

/**
 * The compiled core with this name.
 * @throws {UsageError} if it cannot be read, or is not a core
 */
export function moduleOf(name: string): CoreModule {
  if (name === "v8") return shippedCore();
  if (!name.endsWith(WASM)) throw new UsageError(`this runs on v8, or on a core in a ${WASM} file: not on ${name}`);
  const bytes = readFile(name);
  try {
    return compileCore(bytes);
  } catch (error) {
    throw new UsageError(`${name} is not a core: ${reasonOf(error)}`);
  }
}

/** Whether a name is that of an engine, or of a file with a core. */
export function isCore(name: string): boolean {
  return name.endsWith(WASM) || ENGINES.some((engine) => engine === name);
}

/** The `--core` flag to append to a printed command, so that it runs the same core; empty for the default. */
export function onCore(name: string): string {
  return name === "v8" ? "" : ` --core ${shellWord(name)}`;
}

/**
 * Opens an engine with the shipped core, or a core from a file.
 * @throws {UsageError} if there is no such engine or file
 */
export function openAny(name: string): OpenCore {
  const engine = ENGINES.find((known) => known === name);
  if (engine !== undefined) return openCore(engine);
  if (!name.endsWith(WASM))
    throw new UsageError(`${name} is not a core: give ${ENGINES.join(", ")}, or a ${WASM} file`);
  return Object.assign(new V8Core(moduleOf(name)), { close: () => {} });
}
