/** Makes build/packages/: a module and its types for each included package, and the licences of all code in them. */

import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { INCLUDED, INCLUDED_DIRECTORY, REQUIRE } from "./included.mjs";
import { writeNotices } from "./package/notices.mjs";
import { ROOT } from "./process.mjs";

/**
 * Imports a package, and lists the names that it exports.
 * @param {string} specifier
 * @returns {Promise<string[]>} Its exports, whichever kind of module it is.
 */
async function exportsOf(specifier) {
  return Object.keys(await import(specifier)).filter((each) => each !== "default" && each !== "module.exports");
}

/** @param {import("./included.mjs").Source} source */
async function reexport({ from, names }) {
  return `export { ${(names ?? (await exportsOf(from))).join(", ")} } from "${from}";\n`;
}

/** @param {readonly import("./included.mjs").Source[]} sources */
function declarationsOf(sources) {
  const [{ types: only } = {}, ...others] = sources;
  // One file stands in for the module itself: that works also if it has `export =`.
  if (only !== undefined && others.length === 0) return readFileSync(join(ROOT, "node_modules", only), "utf8");
  const lines = sources.map(({ from, names }) => {
    if (names === undefined) return `export * from "${from}";\n`;
    return `export type * from "${from}";\nexport { ${names.join(", ")} } from "${from}";\n`;
  });
  return lines.join("");
}

const { dependencies } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
mkdirSync(INCLUDED_DIRECTORY, { recursive: true });
/** @type {string[]} */
const inputs = [];
for (const [name, sources] of Object.entries(INCLUDED)) {
  const { metafile, outputFiles } = await build({
    stdin: { contents: (await Promise.all(sources.map(reexport))).join(""), resolveDir: ROOT },
    bundle: true,
    external: Object.keys(dependencies),
    format: "esm",
    platform: sources.every(({ isPortable }) => isPortable) ? "browser" : "node",
    // Unused code can be left out only of ES modules.
    mainFields: ["module", "main"],
    conditions: ["module"],
    target: "node20",
    legalComments: "none",
    metafile: true,
    write: false,
  });
  const text = outputFiles.map((file) => file.text).join("");
  // esbuild also gives this name to the function that runs a bundled CommonJS module, which takes no argument.
  const callsRequire = /__require\([^)]/.test(text);
  writeFileSync(join(INCLUDED_DIRECTORY, `${name}.js`), callsRequire ? `${REQUIRE}\n${text}` : text);
  writeFileSync(join(INCLUDED_DIRECTORY, `${name}.d.ts`), declarationsOf(sources));
  inputs.push(...Object.keys(metafile.inputs));
}
// One program of a large package, which is a bundle already.
const WASM2C = "node_modules/wabt/bin/wasm2c";
copyFileSync(join(ROOT, WASM2C), join(INCLUDED_DIRECTORY, "wasm2c.cjs"));
writeNotices(INCLUDED_DIRECTORY, [...inputs, WASM2C]);
