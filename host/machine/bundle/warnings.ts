/**
 * Finds what a bundle cannot pin, and what works only in development, where the program's own modules run.
 * Most checks read the built code, because it has neither comments nor the unused parts of a package.
 */

import { existsSync, readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, join, relative, resolve } from "node:path";
import type * as Esbuild from "esbuild";
import { reasonOf } from "../../base/fs-errors.js";
import { shortList } from "../../base/short-list.js";
import { shellWord } from "../../base/text.js";
import { packageNameOf } from "./packages.js";
import { holds, pathIn, SCRIPT, USES_LOCATION } from "./paths.js";
import { KNOWN_PACKAGES, RANDOM_HINT, type Read, readsInCode } from "./reads.js";

/** Matches a `require` of a computed name, which esbuild renames. One with a literal is for an optional package. */
const COMPUTED_REQUIRE = /(?<!typeof )\b__require\b(?!\("[^"]*"\)|\.main\b|\.cache\b)/;
const COMPUTED_IMPORT = /(?<![\w$.#"'`]|async )import\((?!"[^"]*"[,)]|[^()]*\) \{)/;
const OWN_DIRECTORY = /\b__meta\d*\.(url|dirname|filename|resolve)\b/;
const ENVIRONMENT = /(?:process\w*|__meta\d*|Bun)\.env\b(?:\??\.(\w+)|\["(\w+)"\])?|\benv\b[^=\n]*\} = process;/g;
const DRAWS_BYTES = /\b(getRandomValues|randomBytes|pseudoRandomBytes|randomFill(Sync)?|randomInt|randomUUIDv7)\)?\(/;
const MAX_LINES = 5;

export interface Warning {
  /** Marks a warning whose remedy is to leave a package outside, or about a script that imports packages. */
  readonly kind?: "package" | "script";
  /** The package, variable, class or file. `--allow` with this name silences the warning. */
  readonly subject: string;
  readonly message: string;
}

export interface BuiltCode {
  readonly root: string;
  readonly entry: string;
  readonly code: string;
  /** The modules that esbuild has read, by their paths within the root. */
  readonly modules: Esbuild.Metafile["inputs"];
  /** The absolute paths of the included files. */
  readonly included: readonly string[];
  /** The packages that stay outside the bundle. */
  readonly external: readonly string[];
}

export async function findWarnings(esbuild: typeof Esbuild, built: BuiltCode): Promise<Warning[]> {
  const { included, modules, root } = built;
  const scripts = included.filter((file) => SCRIPT.test(file) && !(pathIn(root, file) in modules));
  // A migrator imports included scripts by their paths, which works.
  const isComputed = (code: string) =>
    COMPUTED_REQUIRE.test(code) || (scripts.length === 0 && COMPUTED_IMPORT.test(code));
  const codes = new Map<string, string>();
  const codeOf = (path: string) => codes.get(path) ?? "";
  for (const { line, path } of linesOf(built.code, modules)) codes.set(path, `${codeOf(path)}${line}\n`);
  const own = Object.keys(modules).filter((path) => isOwnSource(root, path));
  const packages = [...dependenciesOf(modules, own)].map(([name, paths]) => ({
    name,
    code: [...paths].map(codeOf).join("\n"),
  }));
  // Older releases of uuid draw from a pool of random bytes.
  const hasOldUuid = packages.some(({ code, name }) => name === "uuid" && !code.includes("randomUUID"));
  const unpinned = hasOldUuid ? [...built.external, "uuid"] : built.external;
  const warnings = [
    ...own.flatMap((path) => [...checkSource(built, path), ...checkCode(path, codeOf(path), isComputed)]),
    ...(await checkReads(esbuild, built, own, unpinned).catch((error) => [
      { subject: "parser", message: `could not scan the code for clocks and random numbers: ${reasonOf(error)}` },
    ])),
    ...packages.flatMap(({ code, name }) => [...checkPackage(name, code, isComputed), ...checkDraws(name, code)]),
    ...(await checkScripts(esbuild, root, scripts)),
  ];
  return [...new Map(warnings.map((warning) => [warning.message, warning])).values()];
}

export function isOwnSource(root: string, path: string): boolean {
  return SCRIPT.test(path) && !path.split("/").includes("node_modules") && existsSync(join(root, path));
}

/** Each line of built code with its module. esbuild starts a module with a comment that has its path. */
function linesOf(code: string, modules: BuiltCode["modules"]): { line: string; path: string }[] {
  let path = "";
  return code.split("\n").map((line) => {
    const heading = line.slice("// ".length);
    if (line.startsWith("// ") && Object.hasOwn(modules, heading)) path = heading;
    return { line, path };
  });
}

/** Warns of risky reads in the application's own modules. It builds them again, to drop types and unused code. */
async function checkReads(
  esbuild: typeof Esbuild,
  built: BuiltCode,
  own: readonly string[],
  unpinned: readonly string[],
): Promise<Warning[]> {
  const { entry, modules, root } = built;
  const keepImport = ({ importer, kind, path }: Esbuild.OnResolveArgs) => {
    const target = modules[pathIn(root, importer)]?.imports.find((each) => (each.original ?? each.path) === path);
    return kind === "entry-point" || own.includes(target?.path ?? "") ? undefined : { path, external: true };
  };
  const { outputFiles } = await esbuild.build({
    entryPoints: [entry],
    absWorkingDir: root,
    outfile: "own-modules.js",
    bundle: true,
    format: "esm",
    platform: "node",
    target: "node20",
    sourcemap: "external",
    plugins: [{ name: "own", setup: (build) => build.onResolve({ filter: /./ }, keepImport) }],
    write: false,
    logLevel: "silent",
  });
  const output = (suffix: string) => outputFiles.find(({ path }) => path.endsWith(suffix))?.text ?? "";
  const paths = linesOf(output(".js"), modules).map(({ path }) => path);
  const reads = readsInCode(output(".js"), output(".js.map"), paths, unpinned);
  const readsOf = (path: string) => reads.filter((read) => read.path === path);
  return own.flatMap((path) => describeReads(path, readsOf(path)));
}

/** One warning for each risky function that a file uses. Allowing one hides neither other functions nor files. */
function describeReads(path: string, reads: readonly Read[]): Warning[] {
  return [...new Map(reads.map(({ advice, name }) => [name, advice]))].map(([name, advice]) => {
    const lines = new Set(reads.flatMap((read) => (read.name === name ? (read.line ?? []) : [])));
    const place = lines.size === 0 ? path : `${path}:${shortList([...lines], ", ", MAX_LINES)}`;
    return { subject: `${path}:${name.replace(/^.* |[()']/g, "")}`, message: `${place} uses ${name}, ${advice}` };
  });
}

/** Each package that the application imports, with all modules that it reaches. With pnpm, only such a package can stay outside. */
function dependenciesOf(modules: BuiltCode["modules"], own: readonly string[]): Map<string, Set<string>> {
  const importsOf = (path: string) => modules[path]?.imports.map((each) => each.path) ?? [];
  const dependencies = new Map<string, Set<string>>();
  for (const path of own.flatMap(importsOf).filter((each) => each.includes("node_modules/"))) {
    const name = packageNameOf(path.replace(/.*node_modules\//, ""));
    dependencies.set(name, (dependencies.get(name) ?? new Set<string>()).add(path));
  }
  for (const paths of dependencies.values())
    for (const path of paths) for (const next of importsOf(path)) paths.add(next);
  return dependencies;
}

function checkPackage(name: string, code: string, isComputed: (code: string) => boolean): Warning[] {
  if (!OWN_DIRECTORY.test(code) && !isComputed(code)) return [];
  const habit = OWN_DIRECTORY.test(code) ? "uses files in its own directory" : "loads modules by computed names";
  const message = `the package ${name} ${habit}. The bundle lacks them, so the package may fail or give other results: add --external ${name}`;
  return [{ kind: "package", subject: name, message }];
}

function checkDraws(name: string, code: string): Warning[] {
  const source = KNOWN_PACKAGES.test(name) || !/crypto/i.test(code) ? undefined : DRAWS_BYTES.exec(code)?.[1];
  if (source === undefined) return [];
  const message =
    `the package ${name} uses ${source}(), so a command fails if it reaches that call: ${RANDOM_HINT}. ` +
    `If its random bytes reach neither the state nor a result, add --external ${name}`;
  return [{ subject: `${name}:${source}`, message }];
}

function checkCode(path: string, code: string, isComputed: (code: string) => boolean): Warning[] {
  const warnings = [...code.matchAll(ENVIRONMENT)].map(([, dotted, quoted]) => {
    const name = dotted ?? quoted;
    const message = `${path} reads process.env${name === undefined ? "" : `.${name}`}, which may differ between members: keep a setting that commands use in the code or in the state, and read others in a module that the machine does not import`;
    return { subject: name ?? path, message };
  });
  if (!isComputed(code) && !/\bcreateRequire\b/.test(code)) return warnings;
  const message = `${path} loads a module through createRequire or by a computed name, so the bundle lacks that module: use an import statement`;
  return [...warnings, { subject: path, message }];
}

function checkSource({ included, root }: BuiltCode, path: string): Warning[] {
  const text = readFileSync(join(root, path), "utf8");
  const classes = [...text.matchAll(/\bclass\s+([\w$]+)\s+extends\s+[\w$.]*Error\b/g)].map(([, name = ""]) => ({
    subject: name,
    message: `${path} defines the error class ${name}. The bundle has its own copy of it, so instanceof fails outside the machine: compare the error's code`,
  }));
  const lines = text.split("\n");
  const variables = lines.flatMap((line) => (USES_LOCATION.test(line) && /\bconst (\w+) =/.exec(line)?.[1]) || []);
  const located = lines.filter(
    (line) => USES_LOCATION.test(line) || variables.some((name) => line.includes(`(${name},`)),
  );
  const files = [...located.join().matchAll(/["'`}]\/?([\w./-]+)["'`]/g)]
    .flatMap(([, name = ""]) => [resolve(root, dirname(path), name), resolve(root, path, name)].find(existsSync) ?? [])
    .filter((file) => ![join(root, path), ...included].some((each) => holds(file, each)))
    .map((file) => ({
      subject: pathIn(root, file),
      message: `${path} refers to a file that the bundle lacks: add --include ${shellWord(relative(".", file))}`,
    }));
  const migrations = [...text.matchAll(/\b(migrations?Folder)\s*[:=]\s*["']/g)].map(([, name = ""]) => ({
    subject: name,
    message: `${path} reads its migrations from the working directory, so the bundle does not pin them: locate them from import.meta.dirname, and add them with --include`,
  }));
  return [...classes, ...files, ...migrations];
}

/** Warns of included scripts that import packages, which Node would seek from the data directory. One a directory. */
async function checkScripts(esbuild: typeof Esbuild, root: string, scripts: readonly string[]): Promise<Warning[]> {
  const warnings = new Map<string, Warning>();
  for (const script of scripts) {
    const subject = pathIn(root, dirname(script)) || ".";
    if (warnings.has(subject)) continue;
    const options = { bundle: true, external: ["*"], format: "esm", logLevel: "silent" } satisfies Esbuild.BuildOptions;
    // A file that does not compile is only data.
    const result = await esbuild
      .build({ ...options, entryPoints: [script], metafile: true, write: false })
      .catch(() => undefined);
    const imports = Object.values(result?.metafile.outputs ?? {}).flatMap((output) => output.imports);
    const name = imports.find(({ path }) => !path.startsWith(".") && !isBuiltin(path))?.path;
    if (name === undefined) continue;
    const message = `the included script ${pathIn(root, script)} imports "${name}", which a member finds only if its data directory lies in the project: import the script in the machine's module instead of including it. For migrations, give the migrator the imported modules instead of a folder`;
    warnings.set(subject, { kind: "script", subject, message });
  }
  return [...warnings.values()];
}
