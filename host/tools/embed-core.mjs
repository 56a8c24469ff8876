/** Writes the compiled core as a JavaScript module, "#included/core", so that a bundler takes it along like any other. */

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { INCLUDED_DIRECTORY } from "./included.mjs";
import { ROOT } from "./process.mjs";

const CORE = join(ROOT, "build/metalraft.wasm");

/** Writes the module's types, and the module itself if the core has been compiled. */
export function embedCore() {
  update("core.d.ts", "export const base64: string;\nexport const sha256: string;\n");
  if (!existsSync(CORE)) return;
  const bytes = readFileSync(CORE);
  const sha256 = createHash("sha256").update(bytes).digest("hex");
  update("core.js", `export const base64 = "${bytes.toString("base64")}";\nexport const sha256 = "${sha256}";\n`);
}

/**
 * @param {string} name
 * @param {string} text
 */
function update(name, text) {
  const file = join(INCLUDED_DIRECTORY, name);
  if (existsSync(file) && readFileSync(file, "utf8") === text) return;
  mkdirSync(INCLUDED_DIRECTORY, { recursive: true });
  writeFileSync(file, text);
}
