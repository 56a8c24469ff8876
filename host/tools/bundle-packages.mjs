/** Makes build/packages/: a module and its types for each included package, and the licences of all code in them. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { build } from "esbuild";
import { INCLUDED, INCLUDED_DIRECTORY, REQUIRE } from "./included.mjs";
import { ROOT } from "./process.mjs";

const PACKAGE_DIRECTORY = /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//;
const RELATIVE_IMPORT = /(?:from |import\()"(\.[^"]*)\.js"/g;

/**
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

/**
 * Copies a file of declarations to types/, with all that it imports from its own package.
 * @param {string} path Below node_modules/.
 * @param {Set<string>} copied
 */
function copyTypes(path, copied) {
  if (copied.has(path)) return;
  copied.add(path);
  const text = readFileSync(join(ROOT, "node_modules", path), "utf8");
  const target = join(INCLUDED_DIRECTORY, "types", path);
  mkdirSync(dirname(target), { recursive: true });
  writeFileSync(target, text);
  for (const [, relative] of text.matchAll(RELATIVE_IMPORT)) {
    copyTypes(posix.join(posix.dirname(path), `${relative}.d.ts`), copied);
  }
}

/** @param {readonly import("./included.mjs").Source[]} sources */
function declarationsOf(sources) {
  const [{ types: only } = {}, ...others] = sources;
  // One file stands in for the module itself: that works also if it has `export =`.
  if (only !== undefined && others.length === 0) return readFileSync(join(ROOT, "node_modules", only), "utf8");
  const copied = new Set();
  const lines = sources.map(({ from, names, types }) => {
    if (types !== undefined) copyTypes(types, copied);
    const specifier = types === undefined ? from : `./types/${types.replace(/\.d\.(m?)ts$/, ".$1js")}`;
    if (names === undefined) return `export * from "${specifier}";\n`;
    return `export type * from "${specifier}";\nexport { ${names.join(", ")} } from "${specifier}";\n`;
  });
  return lines.join("");
}

/**
 * The text that a package's licence asks for.
 * @param {string} directory
 */
function licenceOf(directory) {
  const { license, name, version } = JSON.parse(readFileSync(join(ROOT, directory, "package.json"), "utf8"));
  const files = readdirSync(join(ROOT, directory)).filter((each) => /^(licen[cs]e|notice)\b/i.test(each));
  const paths = files.length > 0 ? files.map((file) => join(directory, file)) : LICENCE_FILES[name];
  if (paths === undefined) throw new Error(`${directory} has no file with its licence, so it cannot be included`);
  const texts = paths.map((path) => licenceIn(path));
  return `## ${name} ${version} (${license})\n\n${texts.join("\n\n")}\n`;
}

/** @param {string} path A licence, or a source file that opens with one in line comments. */
function licenceIn(path) {
  const text = readFileSync(join(ROOT, path), "utf8");
  return (/^(\/\/.*\n)+/.exec(text)?.[0].replace(/^\/\/ ?/gm, "") ?? text).trim();
}

/** Where the licences of packages without a licence file are. @type {Readonly<Record<string, string[]>>} */
const LICENCE_FILES = {
  "@bufbuild/protobuf": ["create.js", "wire/varint.js"].map(
    (file) => `node_modules/@bufbuild/protobuf/dist/esm/${file}`,
  ),
};

mkdirSync(INCLUDED_DIRECTORY, { recursive: true });
/** @type {Set<string>} */
const directories = new Set();
for (const [name, sources] of Object.entries(INCLUDED)) {
  const { metafile, outputFiles } = await build({
    stdin: { contents: (await Promise.all(sources.map(reexport))).join(""), resolveDir: ROOT },
    bundle: true,
    format: "esm",
    platform: "node",
    // Unused code can be left out only of ES modules.
    mainFields: ["module", "main"],
    conditions: ["module"],
    target: "node20",
    legalComments: "none",
    metafile: true,
    write: false,
  });
  const text = outputFiles.map((file) => file.text).join("");
  writeFileSync(join(INCLUDED_DIRECTORY, `${name}.js`), text.includes("__require(") ? `${REQUIRE}\n${text}` : text);
  writeFileSync(join(INCLUDED_DIRECTORY, `${name}.d.ts`), declarationsOf(sources));
  for (const input of Object.keys(metafile.inputs)) {
    const directory = PACKAGE_DIRECTORY.exec(input)?.[1];
    if (directory !== undefined) directories.add(directory);
  }
}
const licences = [...directories].sort().map(licenceOf);
writeFileSync(
  join(INCLUDED_DIRECTORY, "LICENCES.md"),
  `# Licences of the packages in this folder\n\n${licences.join("\n")}`,
);
