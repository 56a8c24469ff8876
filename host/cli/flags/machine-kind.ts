/** The kinds of file that a `--machine` flag may name. */

import { readFileSync, statSync } from "node:fs";

/** Tells the kinds apart. A missing file counts as a module. A .wasm machine may have any name, as on boards. */
export function machineKindOf(file: string): "bundle" | "wasm" | "module" {
  const found = statSync(file, { throwIfNoEntry: false });
  if (found?.isDirectory()) return "bundle";
  return found?.isFile() && (/\.wasm$/i.test(file) || readFileSync(file).indexOf("\0asm") === 0) ? "wasm" : "module";
}
