/**
 * Builds a bundle with the application's esbuild. The result has no absolute path and no time, so that every host builds the same bytes.
 *
 * The code is an ES module without imports and exports, as the body of an async function. So a module may use `await` at its top level.
 */

import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type * as Esbuild from "esbuild";
import { createRequire } from "../../base/create-require.js";
import { reasonOf } from "../../base/fs-errors.js";
import { type Bundle, BundleError, bundleOf, CODE, INCLUDED } from "./format.js";
import type { Imports } from "./load.js";
import { findPackage, mapSubpath, packageNameOf, readPackage } from "./packages.js";
import { holds, parentsOf, pathIn, SCRIPT, USES_LOCATION } from "./paths.js";
import { rewriteForPins } from "./rewrite.js";
import { findWarnings, isOwnSource, type Warning } from "./warnings.js";

/** The most bytes of included files, because a member holds a bundle in memory while it checks and stores it. */
const MAX_INCLUDED_BYTES = 256 << 20;
/** Files that are left out of a bundle, because file managers create them on some hosts only. */
export const FILE_MANAGER_FILES = [".DS_Store", "Thumbs.db", "desktop.ini"];
const LIBRARY = /^metalraft(\/|$)/;
const NATIVE_LOADERS =
  /^(bindings|node-gyp-build.*|prebuild-install|@mapbox\/node-pre-gyp|@neon-rs\/load|detect-libc)$/;

export interface BuildOptions {
  /** The module that exports the machine. */
  readonly entry: string;
  /** The files and directories to include in the bundle. */
  readonly include: readonly string[];
  /** Packages that stay outside the bundle, in addition to the default ones. */
  readonly external: readonly string[];
}

export interface Build {
  readonly bundle: Bundle;
  /** The packages that stay outside the bundle, without Node's own modules. */
  readonly external: readonly string[];
  readonly warnings: readonly Warning[];
}

/** The imports that stay outside the bundle, without Node's own modules. */
interface Externals {
  readonly required: Set<string>;
  readonly imported: Set<string>;
}

/** Builds a bundle in memory with the application's esbuild. Rejects with a {@link BundleError}. */
export async function buildBundle(options: BuildOptions): Promise<Build> {
  const entry = realPathOf(options.entry);
  const included = [...new Set(options.include.flatMap((path) => [realPathOf(path), linkedPathOf(path, entry)]))];
  const root = rootOf(entry, included);
  const esbuild = esbuildFor(entry);
  const externals: Externals = { required: new Set(), imported: new Set() };
  const located: string[] = [];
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
      plugins: [keepOutside(options.external.map(packageNameOf), externals), locateModules(root, located)],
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
  const code = new TextDecoder().decode(files.get(CODE));
  files.set(CODE, Buffer.from(complete(code, [...externals.imported].sort(), entry)));
  const listed = listFiles(included);
  for (const file of listed) files.set(`${INCLUDED}/${pathIn(root, file)}`, readFileSync(file));
  for (const file of placeholdersFor(root, located, listed))
    files.set(`${INCLUDED}/${pathIn(root, file)}`, Buffer.from("This file keeps its directory in the bundle.\n"));
  const external = [...new Set([...externals.required, ...externals.imported].map(packageNameOf))].sort();
  const warnings = [
    ...result.warnings.map((warning) => ({ subject: warning.id || "esbuild", message: describe(warning) })),
    ...options.include
      .filter((path) => listFiles([path]).length === 0)
      .map((path) => ({
        subject: path,
        message: `${path} is empty, and a bundle keeps no empty directory: put a file in it`,
      })),
    ...(await findWarnings(esbuild, {
      root,
      entry,
      code,
      modules: result.metafile.inputs,
      included: listed,
      external,
    })),
  ];
  return { bundle: bundleOf(files), external, warnings };
}

/** Rewrites the code for pins, and adds the properties of its function. They move no line of the source map. */
function complete(built: string, specifiers: readonly string[], entry: string): string {
  const rewritten = rewriteForPins(built);
  const code = rewritten ?? built;
  const pins = rewritten === undefined ? "" : "module.exports.acceptsPins = true;\n";
  const flags = `module.exports.isExact = true;\n${pins}`;
  const isModule = /\.m[jt]s$/.test(entry) || nearestPackage(entry)?.["type"] === "module";
  const imports: Imports = { specifiers, isModule };
  const end = code.lastIndexOf("//# sourceMappingURL");
  return `${code.slice(0, end)}module.exports.imports = ${JSON.stringify(imports)};\n${flags}${code.slice(end)}`;
}

/** Placeholder files for the modules' directories: "src/../migrations" needs "src", and a manifest lists only files. */
function placeholdersFor(root: string, modules: readonly string[], included: readonly string[]): string[] {
  if (included.length === 0) return [];
  return modules
    .filter((path) => holds(root, path) && isOwnSource(root, pathIn(root, path)))
    .map(dirname)
    .filter((directory) => !included.some((file) => holds(directory, file)))
    .map((directory) => join(directory, "placeholder.txt"));
}

function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  throw new BundleError(`there is no file or directory "${path}": give a path from the current directory`);
}

/** The path by which the entry reaches an included file. It keeps the symbolic links below the directory that both have in common. */
function linkedPathOf(path: string, entry: string): string {
  const common = parentsOf(resolve(path)).find((parent) => holds(realpathSync(parent), entry));
  return common === undefined ? realPathOf(path) : join(realpathSync(common), relative(common, path));
}

function nearestPackage(file: string): Record<string, unknown> | undefined {
  const directory = parentsOf(file).find((parent) => existsSync(join(parent, "package.json")));
  return directory === undefined ? undefined : readPackage(directory);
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
  for (const from of [entry, fileURLToPath(import.meta.url)])
    if (findPackage("esbuild", dirname(from)) !== undefined) return createRequire(from)("esbuild");
  throw new BundleError("esbuild is not installed: run npm install --save-dev esbuild");
}

/** Replaces each import that stays outside by a call of the loader, and collects such imports. */
function keepOutside(given: readonly string[], found: Externals): Esbuild.Plugin {
  return {
    name: "outside",
    setup(build) {
      build.onResolve({ filter: /^[^./]/ }, ({ importer, kind, path: written, resolveDir }) => {
        const how = kind === "require-call" ? "require" : "import";
        const path = written.startsWith("#")
          ? mapSubpath(nearestPackage(importer)?.["imports"], written, how)
          : written;
        if (path === undefined || path.startsWith(".")) return undefined;
        const name = packageNameOf(path);
        const isOfRuntime = isBuiltin(path) || /^(node|bun):/.test(path);
        if (!isOfRuntime && !LIBRARY.test(path) && !given.includes(name) && !isNative(name, resolveDir))
          return undefined;
        const namespace = how === "require" || LIBRARY.test(path) ? "required" : "imported";
        if (!isOfRuntime) found[namespace].add(path);
        return { path, namespace };
      });
      build.onResolve({ filter: /^\/exports$/ }, ({ importer }) => ({ path: importer, namespace: "exports" }));
      build.onLoad({ filter: /./, namespace: "exports" }, ({ path }) => ({
        contents: `module.exports = __outside.require(${quote(path)}, "import");`,
      }));
      build.onLoad({ filter: /./, namespace: "required" }, ({ path }) => ({
        contents: `module.exports = __outside.require(${quote(path)});`,
      }));
      // As in Node, the default export of a CommonJS module is the whole module.
      build.onLoad({ filter: /./, namespace: "imported" }, ({ path }) => ({
        contents: `export * from "/exports"; const all = __outside.require(${quote(path)}, "import");
          export default all?.[Symbol.toStringTag] === "Module" ? all.default : all;`,
      }));
    },
  };
}

/** Gives each module the location that it has among the included files, and collects the modules that use it. Their lines keep their numbers. */
function locateModules(root: string, located: string[]): Esbuild.Plugin {
  return {
    name: "locations",
    setup(build) {
      build.onLoad({ filter: SCRIPT, namespace: "file" }, ({ path }) => {
        const text = readFileSync(path, "utf8");
        if (!USES_LOCATION.test(text)) return undefined;
        located.push(path);
        const meta = `var __meta = __outside.meta(${quote(pathIn(root, path))});`;
        return { contents: meta + text.replace(/^\uFEFF?#!/, "//"), loader: "default" };
      });
    },
  };
}

function isNative(name: string, importer: string): boolean {
  const directory = findPackage(name, importer);
  if (directory === undefined) return false;
  const { binary, dependencies, gypfile, napi } = readPackage(directory) ?? {};
  const hasLoader = Object.keys(dependencies ?? {}).some((each) => NATIVE_LOADERS.test(each));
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
    if (stats.isDirectory())
      for (const name of readdirSync(path)) if (!FILE_MANAGER_FILES.includes(name)) visit(join(path, name));
  };
  for (const path of paths) visit(path);
  return files;
}

function describe({ location, text }: Esbuild.Message): string {
  return location === null ? text : `${location.file}:${location.line}: ${text}`;
}

function quote(text: string): string {
  return JSON.stringify(text);
}
