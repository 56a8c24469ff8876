/**
 * Follows imported names through index files. Otherwise, a test that takes one name from `host/index.ts` would depend on
 * the whole library.
 */

import { readFileSync } from "node:fs";
import { join, posix } from "node:path";

const INDEX = /^host\/replica\.ts$|^(host|sim)\/(.*\/)?index\.ts$/;
/** A statement that takes a list of names, or all names, from another module. */
const STATEMENT = /^(import|export) (type )?(?:\{([^}]*)\}|\*) from "([^"]+)"/gm;

/**
 * The node that stands for the text of an index file, without the modules behind it.
 * @param {string} file
 */
export const textOf = (file) => `text of ${file}`;

/**
 * The statements of a module. Each name is a pair: as the other module exports it, and as this one calls it. Types are
 * left out, and `export *` has no names.
 * @param {string} text
 */
function statementsIn(text) {
  return [...text.matchAll(STATEMENT)].map(([, keyword, type, list, specifier = ""]) => {
    const names = type ? [] : list?.split(",").map((name) => name.trim());
    const pairs = names?.filter((name) => name !== "" && !name.startsWith("type ")).map((name) => name.split(" as "));
    return { isExport: keyword === "export", pairs, specifier };
  });
}

/**
 * The modules that a name of this module depends on: the module itself, unless it is an index that passes the name on.
 * @param {string} root
 * @param {string} file
 * @param {string} name
 * @returns {string[]}
 */
function definitionOf(root, file, name) {
  if (!INDEX.test(file)) return [file];
  const exports = statementsIn(readFileSync(join(root, file), "utf8")).filter(({ isExport }) => isExport);
  const follow = (/** @type {string} */ specifier, original = name) =>
    definitionOf(root, posix.join(posix.dirname(file), specifier.replace(/\.js$/, ".ts")), original);
  for (const { pairs, specifier } of exports) {
    const pair = pairs?.find((each) => each.at(-1) === name);
    if (pair !== undefined) return [textOf(file), ...follow(specifier, pair[0])];
  }
  // Behind `export *`, only another index can show that it has the name. Its result then has more than itself.
  const behindStars = exports.flatMap(({ pairs, specifier }) => (pairs === undefined ? [follow(specifier)] : []));
  const found = behindStars.find((modules) => modules.length > 1);
  return found === undefined ? [file] : [textOf(file), ...found];
}

/**
 * The modules on which a file depends through one import. An import without a list of names takes the whole index.
 * @param {string} root
 * @param {string} file
 * @param {{ path: string, original?: string }} imported As esbuild has resolved it.
 */
export function modulesBehind(root, file, { original, path }) {
  if (!INDEX.test(path)) return [path];
  const text = readFileSync(join(root, file), "utf8");
  const lists = statementsIn(text).flatMap(({ pairs, specifier }) => (specifier === original && pairs ? [pairs] : []));
  if (lists.length === 0 || lists.length < text.split(`"${original}"`).length - 1) return [path];
  return lists.flat().flatMap(([name = ""]) => definitionOf(root, path, name));
}
