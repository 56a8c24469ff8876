/** Finds the compiled core: in build/ of the package, whether this file runs from its source or from dist/. */

import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** Relative to host/core/ in the sources, and to dist/host/core/ in the package. */
const CANDIDATES = ["../../build/metalraft.wasm", "../../../build/metalraft.wasm"];

/** The path of the module that is shipped with this package; undefined in a bundled program, which has no such file. */
export function findWasmFile(): string | undefined {
  try {
    const here = import.meta.url;
    // A bundle could lie where these paths lead to another release's file.
    if (!/\/core\/wasm-file\.[jt]s$/.test(here)) return undefined;
    return CANDIDATES.map((candidate) => fileURLToPath(new URL(candidate, here))).find((path) => existsSync(path));
  } catch {
    return undefined;
  }
}

/**
 * Like {@link findWasmFile}.
 * @throws {Error} that says how to get the file if it does not exist
 */
export function wasmFile(): string {
  const found = findWasmFile();
  if (found !== undefined) return found;
  throw new Error(
    "build/metalraft.wasm is missing. If the program is bundled, leave the package metalraft out of the bundle (esbuild: " +
      "--packages=external) and install it beside the program. In a checkout of metalraft, run `npm run build`",
  );
}
