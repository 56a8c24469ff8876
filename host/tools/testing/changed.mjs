/**
 * Chooses the tests for `npm test -- --changed`. A test belongs to a file if it imports the file, names its path,
 * stands in the directory that mirrors it, catches one of its mutants, or is listed for it in `AREAS`.
 */

import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { ROOT } from "../process.mjs";
import { modulesBehind, textOf } from "./index-files.mjs";
import { PARTS } from "./parts.mjs";
import { isLongFile, ownPartsOf } from "./tiers.mjs";

/**
 * The parts and directories that use a file without importing it: they start the built programs, compile the file, or
 * read it under a computed name. Every row that matches applies.
 * @type {readonly [files: RegExp, tests: string][]}
 */
export const AREAS = [
  [/./, "style generated tests/repo tests/sim/mutants/mutants.test.ts"],
  [/^(assembly\/|asconfig).*(?<!\.md)$/, "as-pect firmware campaign spec vitest"],
  [/^(package.*\.json|tsconfig.*|vitest\.config\.ts)$/, "vitest package tsc"],
  [/^tests\/support\/(fresh-core|held-output|serial-config|wait-bounds)/, "vitest explorer"],
  [/^host\/(base|core|traits|timer|storage|transport|node|member|session|recovery)\//, "upgrade tests/e2e"],
  [/^host\/(replica|machine|client|handler|http|server\/replica)\//, "runtimes upgrade tests/e2e tests/sim/simulate"],
  [/^host\/(kv|server)\//, "etcd"],
  [/^host\/(kv|server|cli)\//, "guide upgrade tests/e2e tests/host/cli"],
  [/^(host\/cli\/(init|bundle)|sim\/simulate\/|docs\/examples\/)/, "runtimes"],
  [/^(host\/handler\/|docs\/guide\/embedding)/, "frameworks"],
  [/^(package\.json|host\/base\/|host\/tools\/included|docs\/reference\/replicas)/, "tools"],
  [/^(host\/deploy|host\/(cli|server)\/pod)\//, "kubernetes"],
  [
    /^firmware\/.*(?<!\.md)$|^host\/tools\/firmware/,
    "boards firmware-c fuzz-targets upgrade tests/host/kv tests/host/cli",
  ],
  [
    /^(firmware|host\/(cli\/)?boards|host\/(wasm-|cli\/)machine)\/.*(?<!\.md)$/,
    "guide tests/firmware tests/e2e/boards",
  ],
  [/^sim\/.*(?<!\.md)$/, "campaign tests/sim/cli"],
  [/^sim\/explorer\//, "explorer"],
  [/^(docs\/spec\/|sim\/spec\/|host\/tools\/tlc)/, "spec tests/sim/spec"],
  [
    /^(docs\/(guide|examples|reference)\/|README)/,
    "guide runtimes tests/e2e/library tests/host/server/observe tests/host/port/metrics.test.ts",
  ],
  [/\.md$|^(docs\/|host\/tools\/docs\/|typedoc)/, "site"],
  [/^(host|sim)\/(.*\/)?index\.ts$|^host\/\w+\.ts$/, "tsc site package tests/e2e/released"],
  [/^(host\/tools|\.github|\.ci)\//, "tests/gate"],
  [/^host\/tools\/(build|bundle|package|prepare|testing\/package)/, "package"],
];

/** Tests that run the built firmware. They skip themselves without it. */
const NEEDS_FIRMWARE = /^tests\/(firmware|e2e\/boards|host\/kv\/firmware)/;
/** A path of this repository in a test's text. */
const NAMED_PATH = /\b(assembly|docs|firmware|host|sim)(\/[\w.-]+)+/g;

/**
 * Runs git, and returns the lines or names that it prints.
 * @param {string} root
 * @param {string[]} args
 */
function git(root, ...args) {
  const output = execFileSync("git", args, { cwd: root, encoding: "utf8", stdio: "pipe" });
  return output.split(/[\0\n]/).filter((line) => line !== "");
}

/**
 * The files that were edited, added or deleted since the branch left `base`, whether committed or not.
 * @param {string} [base] By default, the first of these that exists: the branch's upstream, `origin/HEAD`, `main`,
 * `HEAD`.
 */
export function changedFiles(base, root = ROOT) {
  const candidates = base === undefined ? ["@{upstream}", "origin/HEAD", "main", "HEAD"] : [base];
  const [fork] = candidates.flatMap((candidate) => {
    try {
      return git(root, "merge-base", candidate, "HEAD");
    } catch {
      return [];
    }
  });
  if (fork === undefined) throw new Error(`--changed needs a git clone that has the commit ${base ?? "HEAD"}`);
  const untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard");
  return [...git(root, "diff", "-z", "--name-only", "--no-renames", fork, "--"), ...untracked];
}

/**
 * For each test file and each module that it loads, the paths that it imports or, below tests/, names. esbuild finds
 * the imports in seconds, whereas `vitest related` first transforms every module, and knows only one suite.
 */
async function dependencyGraph(root = ROOT) {
  const { build } = await import("esbuild");
  const tests = git(root, "ls-files", "-z", "--cached", "--others", "--exclude-standard", "tests/*.test.ts");
  const contents = tests.flatMap((test) => (existsSync(join(root, test)) ? `import "./${test}";` : [])).join("\n");
  const { metafile } = await build({
    stdin: { contents, resolveDir: root },
    absWorkingDir: root,
    bundle: true,
    packages: "external",
    external: ["#*"],
    format: "esm",
    outdir: "unused",
    write: false,
    metafile: true,
    logLevel: "silent",
  });
  const modules = Object.entries(metafile.inputs).map(([file, { imports }]) => {
    const named = file.startsWith("tests/") ? readFileSync(join(root, file), "utf8").match(NAMED_PATH) : [];
    return /** @type {const} */ ([
      file,
      [...imports.flatMap((each) => modulesBehind(root, file, each)), ...(named ?? [])],
    ]);
  });
  return new Map(modules);
}

/**
 * A path and the directories that contain it, the innermost first.
 * @param {string} path
 * @returns {string[]}
 */
const withParents = (path) => (path === "." ? [] : [path, ...withParents(posix.dirname(path))]);
/** @param {string} path */
const partsOf = (path) => ownPartsOf(path) ?? ["vitest"];

/**
 * The mutants of the hosts that edit one of these files. They come from the sources, because dist/ may be stale.
 * @param {readonly string[]} files
 * @param {string} root
 */
async function mutantsOf(files, root) {
  const entry = join(root, "sim/mutants/hosts.ts");
  if (!existsSync(entry)) return [];
  const { build } = await import("esbuild");
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    platform: "node",
    format: "esm",
    write: false,
  });
  /** @type {{ HOST_MUTANTS: readonly import("../../../sim/mutants/mutant.js").HostMutant[] }} */
  const { HOST_MUTANTS } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0]?.text ?? "")}`);
  return HOST_MUTANTS.filter((mutant) => [mutant, ...(mutant.also ?? [])].some(({ file }) => files.includes(file)));
}

/**
 * The short test files that are most likely to notice a mistake in these files: changed tests, the tests of the files'
 * mutants, and the tests directly in the innermost directory that mirrors a source.
 * @param {readonly string[]} files From the root, with forward slashes.
 */
export async function nearestTestsOf(files, root = ROOT) {
  const exists = (/** @type {string} */ path) => existsSync(join(root, path));
  const mirrored = files.flatMap((file) => {
    if (!/^(host|sim)\/.*\.ts$/.test(file)) return [];
    const directory = withParents(posix.dirname(`tests/${file}`))
      .slice(0, -2)
      .find(exists);
    return directory === undefined ? [] : readdirSync(join(root, directory)).map((name) => `${directory}/${name}`);
  });
  // A mutant with a title names a slow file.
  const catching = (await mutantsOf(files, root)).flatMap(({ tests, title }) => (title === undefined ? tests : []));
  const tests = [...new Set([...files, ...catching, ...mirrored])].filter((path) => /^tests\/.*\.test\.ts$/.test(path));
  return tests.filter((test) => exists(test) && !isLongFile(test) && ownPartsOf(test) === undefined).sort();
}

/**
 * The parts and paths that test these files, as arguments of `npm test`.
 * @param {readonly string[]} files From the root, with forward slashes.
 */
export async function testsOf(files, root = ROOT) {
  const graph = await dependencyGraph(root);
  const affected = new Set([...files.flatMap(withParents), ...files.map(textOf)]);
  for (let before = 0; affected.size > before; ) {
    before = affected.size;
    for (const [file, paths] of graph) if (paths.some((path) => affected.has(path))) affected.add(file);
  }
  const tests = [...graph.keys()].filter((file) => file.endsWith(".test.ts"));
  const directories = new Set(tests.flatMap(withParents).filter((path) => path !== "tests"));
  // A source may be run from dist/ by the tests that mirror it. A fixture is read by the tests around it.
  const nearby = files.flatMap((file) => {
    if (/^(host|sim)\/.*\//.test(file)) return withParents(`tests/${file}`).slice(-3, -2);
    if (graph.has(file) || file.endsWith(".test.ts")) return [];
    return withParents(file).find((path) => directories.has(path)) ?? [];
  });
  // The suites of the last tier install large programs, and their harness imports most of the sources.
  const isWanted = (/** @type {string} */ test) =>
    !PARTS.some(({ name, tier }) => tier === "all" && partsOf(test).includes(name)) ||
    files.some((file) => file.startsWith(`${posix.dirname(test)}/`));
  const chosen = new Set([
    ...AREAS.flatMap(([pattern, names]) => (files.some((file) => pattern.test(file)) ? names.split(" ") : [])),
    ...nearby.filter((path) => directories.has(path)),
    ...(await mutantsOf(files, root)).flatMap((mutant) => mutant.tests),
    ...tests.filter((test) => affected.has(test) && isWanted(test)),
  ]);
  if ([...chosen].some((path) => NEEDS_FIRMWARE.test(path))) chosen.add("firmware");
  // A path restricts its part, so it must go if the whole part is chosen.
  const isCovered = (/** @type {string} */ path) =>
    partsOf(path).every((part) => chosen.has(part)) ||
    withParents(posix.dirname(path)).some((parent) => chosen.has(parent) && partsOf(parent)[0] === partsOf(path)[0]);
  return [...chosen].filter((name) => !name.includes("/") || !isCovered(name)).sort();
}
