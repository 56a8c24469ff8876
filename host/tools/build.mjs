/**
 * The build. esbuild makes build/packages/ of the packages that are part of this one. Then asc compiles the core into build/metalraft.wasm, tsc
 * everything in TypeScript into dist/, and esbuild bundles the command into build/program/. A step is run only when the content of one of its
 * inputs has changed since it last succeeded, or an output is gone.
 */

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { embedCore } from "./embed-core.mjs";
import { withLock } from "./lock.mjs";
import { ignoreUnreachableDeclarations } from "./package/declarations.mjs";
import { progress, ROOT, runNode } from "./process.mjs";

/**
 * @typedef {object} BuildStep
 * @property {string} name
 * @property {string} title For the progress line.
 * @property {readonly string[]} inputs Files and directories.
 * @property {RegExp} matching The files in those directories that count.
 * @property {readonly string[]} outputs
 * @property {string} stamp File that remembers what the outputs were made from.
 * @property {(source: string) => readonly string[]} outputsOf The outputs of one source alone: removed with it.
 * @property {readonly [string, ...string[]]} command
 * @property {readonly string[]} afresh Further arguments to make all outputs anew.
 * @property {() => void} [finish] Runs when the command has succeeded.
 */

/**
 * @typedef {object} StepOutcome
 * @property {string} name
 * @property {boolean} ok
 * @property {string} output The compiler's output; empty when it was not run.
 */

/** The bundled packages, which the other steps of the build read. @type {BuildStep} */
const PACKAGES_STEP = {
  name: "packages",
  title: "bundling packages (esbuild)",
  inputs: [
    "host/tools/included.mjs",
    "host/tools/bundle-packages.mjs",
    "host/tools/package/notices.mjs",
    "package-lock.json",
  ],
  matching: /./,
  outputs: ["build/packages/LICENCES.md"],
  stamp: "build/packages.stamp.json",
  outputsOf: () => [],
  command: ["host/tools/bundle-packages.mjs"],
  afresh: [],
};

const PAGES = ["sim/explorer/page", "host/cli/machine/page"];

/** @type {readonly BuildStep[]} */
const BUILD_STEPS = [
  {
    name: "core",
    title: "compiling the core (asc)",
    inputs: ["assembly", "asconfig.json", "package-lock.json"],
    matching: /^(?!.*__tests__).*\.m?[jt]s$/,
    outputs: ["build/metalraft.wasm"],
    stamp: "build/core.stamp.json",
    outputsOf: () => [],
    command: [
      "node_modules/assemblyscript/bin/asc.js",
      "--target",
      "release",
      "--transform",
      "./assembly/out-of-line.mjs",
    ],
    afresh: [],
  },
  {
    name: "types",
    title: "compiling TypeScript (tsc)",
    inputs: ["host", "sim", "tests", "vitest.config.ts", "tsconfig.json", "tsconfig.build.json", "package-lock.json"],
    matching: /\.(ts|tsx|mts|mjs)$/,
    outputs: ["dist"],
    stamp: "dist/stamp.json",
    outputsOf: (source) => {
      const kind = /\.m[jt]s$/.test(source) ? "m" : "";
      const stem = join("dist", source.replace(/\.m?[jt]s$/, ""));
      return [`${stem}.${kind}js`, `${stem}.${kind}js.map`, `${stem}.d.${kind}ts`];
    },
    // The pages' types are those of a browser; they are checked against what the rest is compiled to.
    command: ["node_modules/typescript-native/bin/tsc", "--build", ...PAGES, "--pretty", "false"],
    afresh: ["--force"],
    finish: ignoreUnreachableDeclarations,
  },
  {
    name: "command",
    title: "bundling the command (esbuild)",
    inputs: ["host", "sim", "host/tools/bundle.mjs", "package-lock.json"],
    matching: /^(?!tools[/\\]).*\.(ts|css|html)$/,
    outputs: ["build/program/main.js"],
    stamp: "build/program.stamp.json",
    outputsOf: () => [],
    command: ["host/tools/bundle.mjs"],
    afresh: [],
  },
];

/**
 * The step that builds the explorer's page. Only the commands that show the page run it.
 * @type {BuildStep}
 */
const EXPLORER_STEP = {
  name: "explorer",
  title: "making the explorer's page (vite)",
  inputs: ["sim", "host", "build/metalraft.wasm", "package-lock.json"],
  matching: /^(?!.*(tools|cli)[/\\]).*\.(ts|tsx|css|svg|html)$/,
  outputs: ["build/explorer/index.html"],
  stamp: "build/explorer.stamp.json",
  outputsOf: () => [],
  command: ["node_modules/vite/bin/vite.js", "build", "--config", "sim/explorer/vite.config.ts", "--logLevel", "warn"],
  afresh: [],
};

/**
 * All files of a step's inputs, sorted.
 * @param {BuildStep} step
 * @returns {string[]}
 */
function inputFiles(step) {
  /** @type {string[]} */
  const files = [];
  for (const input of step.inputs) {
    const path = join(ROOT, input);
    if (!existsSync(path)) continue;
    if (/\.[a-z]+$/.test(input)) files.push(input);
    else {
      const found = readdirSync(path, { recursive: true, encoding: "utf8" });
      files.push(...found.map((name) => join(input, name)).filter((name) => step.matching.test(name)));
    }
  }
  return files.sort();
}

/** @param {readonly string[]} files */
function fingerprint(files) {
  const hash = createHash("sha256");
  for (const file of files) {
    const content = readFileSync(join(ROOT, file));
    hash.update(`${file}\0${content.length}\0`).update(content);
  }
  return hash.digest("hex");
}

/**
 * @param {BuildStep} step
 * @returns {{ files?: string[], content?: string, isInFlight?: boolean }}
 */
function readStamp(step) {
  try {
    return JSON.parse(readFileSync(join(ROOT, step.stamp), "utf8"));
  } catch {
    return {};
  }
}

/**
 * @param {BuildStep} step
 * @param {ReturnType<typeof readStamp>} stamp
 */
function writeStamp(step, stamp) {
  const file = join(ROOT, step.stamp);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, JSON.stringify(stamp));
}

/**
 * Compares a step's inputs with those that its outputs were made from.
 * @param {BuildStep} step
 */
function compare(step) {
  const files = inputFiles(step);
  const content = fingerprint(files);
  const stamp = readStamp(step);
  const isWhole = step.outputs.every((output) => existsSync(join(ROOT, output)));
  return { files, content, stamp, isFresh: isWhole && stamp.content === content };
}

/**
 * @param {BuildStep} step
 * @returns {Promise<StepOutcome>}
 */
async function runStep(step) {
  const { content, files, isFresh, stamp } = compare(step);
  if (isFresh) return { name: step.name, ok: true, output: "" };

  progress(step.title);
  for (const gone of stamp.files?.filter((file) => !files.includes(file)) ?? []) {
    for (const output of step.outputsOf(gone)) await rm(join(ROOT, output), { force: true });
  }
  writeStamp(step, { files, isInFlight: true });
  const [compiler, ...args] = step.command;
  // A run that was interrupted may have left any part of the outputs.
  const all = stamp.isInFlight ? [...args, ...step.afresh] : args;
  const { status, output } = await runNode(compiler, all, { capture: true });
  const ok = status === 0;
  if (ok) step.finish?.();
  writeStamp(step, ok ? { files, content } : { files });
  return { name: step.name, ok, output };
}

/**
 * Runs the steps whose outputs are stale, side by side after the one that the others need.
 * @returns {Promise<StepOutcome[]>}
 */
export async function build() {
  const packages = await runSteps([PACKAGES_STEP]);
  // Before the other steps for its types, and after them for the new core.
  embedCore();
  const others = await runSteps(BUILD_STEPS);
  embedCore();
  return [...packages, ...others];
}

/**
 * Builds only what the TypeScript sources import: the core and the bundled packages.
 * @returns {Promise<boolean>} Whether the rest of the build is current too.
 */
export async function buildCore() {
  throwIfFailed(await runSteps([PACKAGES_STEP, ...BUILD_STEPS.filter(({ name }) => name === "core")]));
  embedCore();
  return BUILD_STEPS.every((step) => compare(step).isFresh);
}

/**
 * @param {readonly BuildStep[]} steps
 * @returns {Promise<StepOutcome[]>}
 */
async function runSteps(steps) {
  if (steps.every((step) => compare(step).isFresh)) return steps.map(({ name }) => ({ name, ok: true, output: "" }));
  return withLock(() => Promise.all(steps.map(runStep)));
}

/** Runs the build and throws, the compilers' messages shown, when a step fails. */
export async function buildOrThrow() {
  throwIfFailed(await build());
}

/** Makes the explorer's page in build/explorer/: static files, which work from any web server. */
export async function buildExplorer() {
  await buildOrThrow();
  throwIfFailed(await runSteps([EXPLORER_STEP]));
}

/** @param {readonly StepOutcome[]} outcomes */
function throwIfFailed(outcomes) {
  const failed = outcomes.filter((step) => !step.ok);
  for (const step of failed) process.stderr.write(step.output);
  if (failed.length > 0) throw new Error(`the build failed: ${failed.map((step) => step.name).join(", ")}`);
}
