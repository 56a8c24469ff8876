/**
 * Builds a bundle with the application's esbuild. The result has no absolute path and no time, so that every host builds the same bytes.
 *
 * The code is an ES module without imports and exports, as the body of an async function. So a module may use `await` at its top level.
 */

import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { dirname, join, relative, resolve, sep } from "node:path";
import type * as Esbuild from "esbuild";
import { reasonOf } from "../../base/fs-errors.js";
import { shellWord } from "../../base/text.js";
import { type Bundle, BundleError, bundleOf, CODE, INCLUDED } from "./format.js";

/** A member holds a bundle in memory while it checks and stores it. */
const MAX_INCLUDED_BYTES = 256 << 20;
/** File managers leave these on some hosts only. */
const LITTER = [".DS_Store", "Thumbs.db", "desktop.ini"];
const LIBRARY = /^metalraft(\/|$)/;
const NATIVE_LOADERS =
  /^(bindings|node-gyp-build.*|prebuild-install|@mapbox\/node-pre-gyp|@neon-rs\/load|detect-libc)$/;
const SCRIPT = /\.[cm]?[jt]sx?$/;
const USES_LOCATION = /\bimport\.meta\b|\b__(dir|file)name\b/;

export interface BuildOptions {
  /** The module that exports the machine. */
  readonly entry: string;
  /** Files and directories. */
  readonly include: readonly string[];
  /** Packages that stay outside, besides the usual ones. */
  readonly external: readonly string[];
}

export interface Build {
  readonly bundle: Bundle;
  /** The packages that stay outside, without Node's own modules. */
  readonly external: readonly string[];
  readonly warnings: readonly string[];
}

/** @throws {BundleError} */
export async function buildBundle(options: BuildOptions): Promise<Build> {
  const [entry = "", ...included] = [options.entry, ...options.include].map(realPathOf);
  const root = rootOf(entry, included);
  const esbuild = esbuildFor(entry);
  const external = new Set<string>();
  const result = await esbuild
    .build({
      stdin: {
        contents: `import * as all from ${quote(`./${pathIn(root, entry)}`)}; __exports = all;`,
        resolveDir: root,
      },
      absWorkingDir: root,
      outfile: CODE,
      bundle: true,
      format: "esm",
      platform: "node",
      target: "node20",
      // An error's class may be renamed to keep it apart from another one.
      keepNames: true,
      sourcemap: "linked",
      sourcesContent: false,
      banner: { js: '"use strict"; module.exports = async (__outside, require = __outside.require, __exports) => {' },
      footer: { js: "return __exports; };" },
      define: { "import.meta": "__meta", __dirname: "__meta.dirname", __filename: "__meta.filename" },
      plugins: [keepOutside(options.external, external), locateModules(root)],
      metafile: true,
      write: false,
      logLevel: "silent",
    })
    .catch((cause: Esbuild.BuildFailure) => {
      const reasons = cause.errors?.map(describe).join("\n") ?? reasonOf(cause);
      const hint = "Correct the module, or keep a package that cannot be bundled outside with --external NAME";
      throw new BundleError(`${options.entry} cannot be bundled:\n${reasons}\n${hint}`, { cause });
    });
  const files = new Map(result.outputFiles.map(({ contents, path }) => [pathIn(root, path), contents]));
  for (const file of listFiles(included)) files.set(`${INCLUDED}/${pathIn(root, file)}`, readFileSync(file));
  const sources = Object.keys(result.metafile.inputs).filter((path) => isOwnSource(root, path));
  const warnings = [...result.warnings.map(describe), ...sources.flatMap((path) => warningsOf(root, path, included))];
  return { bundle: bundleOf(files), external: [...external].sort(), warnings };
}

function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  throw new BundleError(`there is no file or directory "${path}": give a path from the current directory`);
}

/** The directory of the entry's package, or a higher one that also holds the included files. */
function rootOf(entry: string, included: readonly string[]): string {
  const parents = parentsOf(entry);
  const own = parents.findIndex((directory) => existsSync(join(directory, "package.json")));
  const root = parents.slice(Math.max(own, 0)).find((directory) => included.every((path) => holds(directory, path)));
  if (root === undefined) throw new BundleError("an included file is on another drive: move it into the project");
  return root;
}

function esbuildFor(entry: string): typeof Esbuild {
  for (const from of [entry, import.meta.url]) {
    const require = createRequire(from);
    const paths = require.resolve.paths("esbuild") ?? [];
    if (paths.some((modules) => existsSync(join(modules, "esbuild")))) return require("esbuild");
  }
  throw new BundleError("esbuild is not installed: run npm install --save-dev esbuild");
}

/** Replaces each import that stays outside by a call of the loader, and collects the names of such packages. */
function keepOutside(given: readonly string[], found: Set<string>): Esbuild.Plugin {
  return {
    name: "outside",
    setup(build) {
      build.onResolve({ filter: /^[^./#]/ }, ({ kind, path, resolveDir }) => {
        const name = /^(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? path;
        const isOfRuntime = isBuiltin(path) || /^(node|bun):/.test(path);
        if (!isOfRuntime && !LIBRARY.test(path) && !given.includes(name) && !isNative(name, resolveDir))
          return undefined;
        if (!isOfRuntime) found.add(name);
        const isRequired = kind === "require-call" || LIBRARY.test(path);
        return { path, namespace: isRequired ? "required" : "imported" };
      });
      build.onResolve({ filter: /^\/required$/ }, ({ importer }) => ({ path: importer, namespace: "required" }));
      build.onLoad({ filter: /./, namespace: "required" }, ({ path }) => ({
        contents: `module.exports = __outside.require(${quote(path)});`,
      }));
      // As in Node, the default export of a CommonJS module is the whole module.
      build.onLoad({ filter: /./, namespace: "imported" }, ({ path }) => ({
        contents: `export * from "/required"; const all = __outside.require(${quote(path)});
          export default all?.[Symbol.toStringTag] === "Module" ? all.default : all;`,
      }));
    },
  };
}

/** Gives each module the location that it has among the included files. Its lines keep their numbers. */
function locateModules(root: string): Esbuild.Plugin {
  return {
    name: "locations",
    setup(build) {
      build.onLoad({ filter: SCRIPT, namespace: "file" }, ({ path }) => {
        const text = readFileSync(path, "utf8");
        if (!USES_LOCATION.test(text)) return undefined;
        const meta = `var __meta = __outside.meta(${quote(pathIn(root, path))});`;
        return { contents: meta + text.replace(/^\uFEFF?#!/, "//"), loader: "default" };
      });
    },
  };
}

function isNative(name: string, importer: string): boolean {
  const directory = parentsOf(join(importer, name))
    .map((parent) => join(parent, "node_modules", name))
    .find((each) => existsSync(join(each, "package.json")));
  if (directory === undefined) return false;
  const {
    binary,
    dependencies = {},
    gypfile,
    napi,
  } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
  const hasLoader = Object.keys(dependencies).some((each) => NATIVE_LOADERS.test(each));
  return hasLoader || (binary ?? gypfile ?? napi) !== undefined || existsSync(join(directory, "binding.gyp"));
}

function listFiles(paths: readonly string[]): string[] {
  const files: string[] = [];
  let bytes = 0;
  const visit = (path: string) => {
    const stats = statSync(path);
    if (stats.isFile()) files.push(path);
    bytes += stats.size;
    if (bytes > MAX_INCLUDED_BYTES)
      throw new BundleError(`the included files exceed ${MAX_INCLUDED_BYTES >> 20} MiB at ${path}: include fewer`);
    if (stats.isDirectory()) for (const name of readdirSync(path)) if (!LITTER.includes(name)) visit(join(path, name));
  };
  for (const path of paths) visit(path);
  return files;
}

function isOwnSource(root: string, path: string): boolean {
  return SCRIPT.test(path) && !path.split("/").includes("node_modules") && existsSync(join(root, path));
}

/** Finds mistakes that work in development, where the program's own modules run. */
function warningsOf(root: string, path: string, included: readonly string[]): string[] {
  const text = readFileSync(join(root, path), "utf8");
  const classes = [...text.matchAll(/\bclass\s+([\w$]+)\s+extends\s+[\w$.]*Error\b/g)].map(
    ([, name]) =>
      `${path} defines the error class ${name}. The bundle has its own copy of it, so instanceof fails outside the machine: compare the error's code`,
  );
  const located = text.split("\n").filter((line) => USES_LOCATION.test(line));
  const files = [...located.join().matchAll(/["'`}]\/?([\w./-]+)["'`]/g)]
    .flatMap(([, name = ""]) => [resolve(root, dirname(path), name), resolve(root, path, name)].find(existsSync) ?? [])
    .filter((file) => ![join(root, path), ...included].some((each) => holds(each, file) || holds(file, each)))
    .map((file) => `${path} refers to a file that the bundle lacks: add --include ${shellWord(relative(".", file))}`);
  const migrations = /\bmigrations?Folder\s*[:=]\s*["']/.test(text)
    ? [
        `${path} reads its migrations from the working directory, so the bundle does not pin them: locate them with import.meta.url`,
      ]
    : [];
  return [...classes, ...files, ...migrations];
}

function describe({ location, text }: Esbuild.Message): string {
  return location === null ? text : `${location.file}:${location.line}: ${text}`;
}

/** From the nearest to the file system's root. */
function parentsOf(path: string): string[] {
  const parent = dirname(path);
  return parent === path ? [] : [parent, ...parentsOf(parent)];
}

/** Whether a path is a directory itself, or lies below it. */
export function holds(directory: string, path: string): boolean {
  return path === directory || parentsOf(path).includes(directory);
}

function pathIn(root: string, path: string): string {
  return relative(root, path).split(sep).join("/");
}

function quote(text: string): string {
  return JSON.stringify(text);
}
