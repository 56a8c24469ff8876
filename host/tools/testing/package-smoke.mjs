/**
 * Packs the npm package, unpacks it where a user's project would have it, with nothing beside it but the dependencies it
 * declares, and uses it: by its exports map, by its command, by its types.
 */

import { existsSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { ROOT, run, runNode, runNpm } from "../process.mjs";

/** @typedef {{ name: string, problem: string | undefined }} Check */

const REQUIRED_FILES = [
  "README.md",
  "LICENSE",
  "docs/guide/embedding.md",
  "docs/guide/operations.md",
  "build/metalraft.wasm",
  "build/packages/LICENCES.md",
  "build/program/page.js",
  "firmware/ports/esp-idf/main/main.c",
  "firmware/ports/esp-idf/sdkconfig.defaults",
  "dist/host/index.js",
  "dist/host/index.d.ts",
  "dist/host/cli/main.js",
  "dist/sim/index.js",
  "dist/sim/index.d.ts",
];
const ALLOWED_FILES =
  /^(package\.json|(.+\/)?README\.md|LICENSE|(CHANGELOG|CONTRIBUTING|SECURITY)\.md|docs\/.+|firmware\/.+|host\/deploy\/chart\/files\/.+|host\/tools\/firmware\/firmware-wasm2c\.mjs|build\/metalraft\.wasm|build\/(explorer\/|packages\/|program\/page\.).+|dist\/(host|sim)\/.+)$/;
const FORBIDDEN_FILES =
  /^firmware\/.*(\/test\/|_test\.c$|Cargo|\/build\/)|^dist\/host\/tools\/|\.tsbuildinfo$|\.map$|^dist\/.*\.test\./;

const COMMAND = "node_modules/metalraft/dist/host/cli/main.js";
/** The commands that need sources or firmware images which the package lacks, and must say so. */
const NEED_A_CLONE = [
  "sim --situation figure-8",
  "sim --mutant no-pre-vote",
  "sim --core wamr",
  "bench --core rv32",
  "boards",
];
/** The only module that may import files which the package lacks. It asks for a clone first. */
const GUARDED_MODULE = "dist/sim/cli/mutant.js";

/** A program that uses every entry of the exports map. It runs in a process of its own. */
const CONSUMER_JS = `
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import * as host from "metalraft";
import * as replica from "metalraft/replica";
import * as server from "metalraft/server";
import * as sim from "metalraft/sim";
if (Object.keys(host).length === 0) throw new Error('"metalraft" exports nothing');
if (Object.keys(server).length === 0) throw new Error('"metalraft/server" exports nothing');
if (Object.keys(sim).length === 0) throw new Error('"metalraft/sim" exports nothing');
for (const name of ["startReplica", ...Object.keys(replica)]) {
  if (replica[name] !== host[name]) throw new Error(name + ' differs between "metalraft" and "metalraft/replica"');
}
const wasm = fileURLToPath(import.meta.resolve("metalraft/metalraft.wasm"));
new WebAssembly.Module(readFileSync(wasm));
JSON.parse(readFileSync(fileURLToPath(import.meta.resolve("metalraft/package.json")), "utf8"));
`;

/** A program that compiles only if all entry points have types: an untyped module would have any export. */
const CONSUMER_TS = `
import * as host from "metalraft";
import * as server from "metalraft/server";
import * as sim from "metalraft/sim";
export { CorruptError, RaftError, startReplica, TooLargeError } from "metalraft/replica";
export const names: readonly string[] = [host, server, sim].flatMap(Object.keys);
// @ts-expect-error: there is no such export
export const missingInHost = host.thisIsNotExported;
// @ts-expect-error: there is no such export
export const missingInServer = server.thisIsNotExported;
// @ts-expect-error: there is no such export
export const missingInSim = sim.thisIsNotExported;
`;

/** A strict program for Node, without the types of browsers; it checks those of its packages, too. */
const CONSUMER_TSCONFIG = {
  compilerOptions: {
    strict: true,
    exactOptionalPropertyTypes: true,
    noEmit: true,
    target: "ES2022",
    lib: ["ES2022"],
    module: "NodeNext",
    types: ["node"],
  },
  files: ["consumer.ts"],
};

/**
 * Packs the npm package as it is built.
 * @param {string} directory Where to leave the package.
 * @returns {Promise<{ archive: string, files: string[] }>}
 */
export async function pack(directory) {
  const { status, output } = await runNpm(
    ["pack", "--json", "--ignore-scripts", "--loglevel=error", "--pack-destination", directory],
    {
      capture: true,
    },
  );
  if (status !== 0) throw new Error(`npm pack failed:\n${output}`);
  const [{ filename, files }] = JSON.parse(output.slice(output.indexOf("[")));
  return { archive: filename, files: files.map((/** @type {{ path: string }} */ file) => file.path) };
}

/**
 * Checks that the package has the required files, and none that do not belong there.
 * @param {readonly string[]} files
 * @returns {string | undefined} The error in the list of packed files.
 */
export function checkFiles(files) {
  const missing = REQUIRED_FILES.filter((file) => !files.includes(file));
  const excess = files.filter((file) => !ALLOWED_FILES.test(file) || FORBIDDEN_FILES.test(file));
  if (missing.length > 0) return `missing from the package: ${missing.join(", ")}`;
  return excess.length > 0 ? `does not belong into the package: ${excess.join(", ")}` : undefined;
}

/**
 * Whether a link leads to source code, which only a clone has. Only the pages that are a map of the code may do that.
 * @param {string} page
 * @param {string} link
 */
function isToCode(page, link) {
  return ["README.md", "docs/internals/replicas.md"].includes(page) && !link.endsWith(".md");
}

/**
 * Checks the links of the package's pages.
 * @param {string} directory The unpacked package.
 * @param {readonly string[]} files
 * @returns {string | undefined} The links of its pages to files that it lacks.
 */
function deadLinks(directory, files) {
  const dead = files
    .filter((file) => file.endsWith(".md") && !file.startsWith("build/"))
    .flatMap((page) => {
      const prose = readFileSync(join(directory, page), "utf8").replace(/^```.*?^```/gms, "");
      const links = [...prose.matchAll(/\]\((?![a-z]+:)([^)#\s]+)/g)].map(([, link = ""]) => link);
      return links
        .filter((link) => !existsSync(join(isToCode(page, link) ? ROOT : directory, dirname(page), link)))
        .map((link) => `${page}: ${link}`);
    });
  return dead.length > 0 ? `links to files outside the package:\n${dead.join("\n")}` : undefined;
}

/**
 * Checks the imports of the package's modules.
 * @param {string} directory The unpacked package.
 * @param {readonly string[]} files
 * @returns {string | undefined} The imports that it lacks, even if only one flag loads them.
 */
function missingModules(directory, files) {
  const reference = /(?:^(?:import|export) .*|\bimport\()"(\.[^"]+\.js)"/gm;
  const missing = files
    .filter((file) => /^dist\/.*\.js$/.test(file) && file !== GUARDED_MODULE)
    .flatMap((file) =>
      [...readFileSync(join(directory, file), "utf8").matchAll(reference)]
        .filter(([, path = ""]) => !existsSync(join(directory, dirname(file), path)))
        .map(([, path]) => `${file}: ${path}`),
    );
  return missing.length > 0 ? `modules outside the package:\n${missing.join("\n")}` : undefined;
}

/**
 * Lays out a project that depends on the package. Only declared dependencies are linked, so that one used without being
 * declared is missed.
 * @param {string} project
 * @param {string} archive
 */
export async function installInto(project, archive) {
  const modules = join(project, "node_modules");
  mkdirSync(join(modules, "metalraft"), { recursive: true });
  const unpacked = await run("tar", ["-xzf", archive, "-C", join(modules, "metalraft"), "--strip-components=1"], {
    capture: true,
  });
  if (unpacked.status !== 0) throw new Error(`the package could not be unpacked:\n${unpacked.output}`);
  const { dependencies } = JSON.parse(readFileSync(join(modules, "metalraft/package.json"), "utf8"));
  for (const name of [...Object.keys(dependencies), "@types/node", "undici-types"]) {
    mkdirSync(dirname(join(modules, name)), { recursive: true });
    symlinkSync(join(ROOT, "node_modules", name), join(modules, name), "junction");
  }
  writeFileSync(join(project, "package.json"), JSON.stringify({ name: "consumer", private: true, type: "module" }));
  writeFileSync(join(project, "consumer.mjs"), CONSUMER_JS);
  writeFileSync(join(project, "consumer.ts"), CONSUMER_TS);
  writeFileSync(join(project, "tsconfig.json"), JSON.stringify(CONSUMER_TSCONFIG));
}

/**
 * Packs, installs and uses the package as built.
 * @returns {Promise<Check[]>}
 */
export async function packageChecks() {
  const project = mkdtempSync(join(tmpdir(), "metalraft-package-"));
  try {
    const { archive, files } = await pack(project);
    await installInto(project, join(project, archive));
    /**
     * @param {string} name
     * @param {string} file
     * @param {readonly string[]} args
     * @returns {Promise<Check>}
     */
    const use = async (name, file, args) => {
      const { status, output } = await runNode(file, args, { capture: true, cwd: project });
      return { name, problem: status === 0 ? undefined : output };
    };
    const asksForClone = async (/** @type {string} */ line) => {
      const { problem = "it ran" } = await use(line, COMMAND, line.split(" "));
      return { name: `${line} asks for a clone`, problem: problem.includes("a clone of") ? undefined : problem };
    };
    return [
      { name: "the files in the package", problem: checkFiles(files) },
      { name: "the links of its pages", problem: deadLinks(join(project, "node_modules/metalraft"), files) },
      { name: "the imports of its modules", problem: missingModules(join(project, "node_modules/metalraft"), files) },
      await use("imports by the exports map", "consumer.mjs", []),
      await use("the command", COMMAND, ["--help"]),
      ...(await Promise.all(NEED_A_CLONE.map(asksForClone))),
      await use("the types", join(ROOT, "node_modules/typescript-native/bin/tsc"), [
        "--project",
        ".",
        "--pretty",
        "false",
      ]),
    ];
  } finally {
    await rm(project, { recursive: true, force: true });
  }
}

/** Runs the checks and throws when one of them fails. */
export async function packageSmoke() {
  const failed = (await packageChecks()).filter(({ problem }) => problem !== undefined);
  for (const { name, problem } of failed) process.stderr.write(`${name}: ${problem}\n`);
  if (failed.length > 0) throw new Error("the package cannot be used as it should");
}
