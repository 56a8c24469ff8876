/** Keeps the type declarations that no entry point reaches out of the package. The exports map forbids importing them. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import { ROOT } from "../process.mjs";

/** A relative import as tsc writes it. A match inside a comment only keeps one more file in the package. */
const RELATIVE_IMPORT = /"(\.\.?\/[^"]+)\.js"/g;

function reachableDeclarations() {
  /** @type {{ exports: Record<string, { types?: string }> }} */
  const { exports } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const files = new Set(Object.values(exports).flatMap(({ types }) => (types ? [join(ROOT, types)] : [])));
  for (const file of files) {
    if (!existsSync(file)) continue;
    for (const [, stem] of readFileSync(file, "utf8").matchAll(RELATIVE_IMPORT))
      files.add(join(dirname(file), `${stem}.d.ts`));
  }
  return files;
}

/**
 * Lists the declarations that no entry point reaches in .npmignore files. They stay in dist/, because the pages are
 * type-checked against them.
 */
export function ignoreUnreachableDeclarations() {
  const reachable = reachableDeclarations();
  for (const directory of [join(ROOT, "dist/host"), join(ROOT, "dist/sim")]) {
    const lines = readdirSync(directory, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".d.ts") && !reachable.has(join(directory, name)))
      .map((name) => `/${name.replaceAll(sep, "/")}\n`);
    writeFileSync(join(directory, ".npmignore"), lines.join(""));
  }
}
