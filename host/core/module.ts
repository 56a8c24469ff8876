/**
 * Loads the core: the one .wasm that all hosts run. Its sha256 names it everywhere.
 */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { type CoreModule, shippedCore as embeddedCore } from "./embedded.js";
import { findWasmFile } from "./wasm-file.js";

export type { CoreModule } from "./embedded.js";

let shipped: CoreModule | undefined;

/**
 * Compiles a core from its bytes.
 * @example
 * const core = compileCore(new Uint8Array(readFileSync("metalraft.wasm")));
 */
export function compileCore(bytes: Uint8Array<ArrayBuffer>): CoreModule {
  return {
    module: new WebAssembly.Module(bytes),
    sha256: createHash("sha256").update(bytes).digest("hex"),
    bytes: bytes.length,
  };
}

/**
 * The core that is shipped with this package, compiled once a process: from its file, or in a bundled program from the copy in the bundle.
 * @param module `metalraft/metalraft.wasm` as a `WebAssembly.Module`, for a runtime that compiles none from bytes, such as workerd
 * @example
 * console.log(shippedCore().sha256);
 */
export function shippedCore(module?: object): CoreModule {
  if (shipped !== undefined) return shipped;
  const file = module === undefined ? findWasmFile() : undefined;
  shipped = file === undefined ? embeddedCore(module) : compileCore(new Uint8Array(readFileSync(file)));
  return shipped;
}
