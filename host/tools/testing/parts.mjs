/**
 * The parts of the tests, each with its tier. A part whose programs are missing is left out, and its line says how to get
 * them. Under CI that is a failure.
 */

import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { build, buildExplorer } from "../build.mjs";
import { style } from "../lint/lint.mjs";
import { runNode } from "../process.mjs";
import { buildEarlierReleases, missing as releasesAreMissing } from "./previous-release.mjs";
import { OWN_SUITES } from "./tiers.mjs";
import { runVitest } from "./vitest.mjs";

/** @import { Tier } from "./tiers.mjs" */

/**
 * @typedef {object} Tally
 * @property {number} passed
 * @property {number} failed
 * @property {number} [skipped]
 * @property {readonly string[]} [failures] A text for each failure that has a name.
 * @property {readonly import("./timings.mjs").FileTiming[]} [files]
 *
 * @typedef {object} Part
 * @property {string} name Its name on the command line and in the summary.
 * @property {string} title
 * @property {number} cores How many it keeps busy. With 0, it runs beside whatever does.
 * @property {readonly string[]} [after] Parts that it waits for, beside the build.
 * @property {string} [needs] A part that joins each run of this one, and comes first.
 * @property {readonly string[]} [usesProgramsOf] Parts whose installations it waits for, if the run has them.
 * @property {Tier} tier The first tier that runs it. A run that names it runs it in any case.
 * @property {() => Promise<string | undefined>} [missing] A command line that installs what the part needs and the machine
 *   lacks; undefined when nothing is missing.
 * @property {(tier: Tier, selection: readonly string[]) => Promise<Tally>} run Shows what failed on standard error. The selection
 *   has paths and `--shard` for vitest.
 */

/**
 * The tally of a check that has no tests of its own, and so counts as one test.
 * @param {boolean} ok
 * @param {string} output
 * @returns {Tally}
 */
function verdict(ok, output) {
  if (!ok && output !== "") process.stderr.write(`${output.trimEnd()}\n`);
  return ok ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 };
}

/**
 * @param {readonly Tally[]} tallies
 * @returns {Tally}
 */
export function sum(tallies) {
  const total = (/** @type {(tally: Tally) => number} */ of) => tallies.reduce((count, tally) => count + of(tally), 0);
  return {
    passed: total(({ passed }) => passed),
    failed: total(({ failed }) => failed),
    skipped: total(({ skipped = 0 }) => skipped),
  };
}

/** @returns {Promise<Tally>} */
async function checkGenerated() {
  const { generate } = await import("../generate.mjs");
  return verdict(await generate(true), "");
}

/** @returns {Promise<Tally>} */
async function checkStyle() {
  const outcomes = await style({ write: false });
  return sum(outcomes.map(({ status, output }) => verdict(status === 0, output)));
}

/** @returns {Promise<Tally>} */
async function compile() {
  const steps = await build();
  return sum(steps.map(({ name, ok, output }) => verdict(ok, `${name}:\n${output}`)));
}

/**
 * Reads as-pect's closing summary. A spec that cannot be compiled or started ends the run without one, and a group that
 * breaks off fails without a failing test: both count as one failure.
 * @param {string} output
 * @param {number} status
 * @returns {Tally}
 */
export function readAsPect(output, status) {
  const [, passed, tests] = /\[Tests\]: (\d+) \/ (\d+)/.exec(stripVTControlCharacters(output)) ?? [];
  const tally = { passed: Number(passed ?? 0), failed: Number(tests ?? 0) - Number(passed ?? 0) };
  const broken = status !== 0 || Number(tests ?? 0) === 0;
  return { ...tally, failed: broken ? Math.max(tally.failed, 1) : tally.failed };
}

/** @returns {Promise<Tally>} */
async function runAsPect() {
  const directory = "assembly/__tests__";
  const configs = ["--config", `${directory}/as-pect.config.js`, "--as-config", `${directory}/as-pect.asconfig.json`];
  const { status, output } = await runNode("node_modules/@as-pect/cli/bin/asp.js", configs, { capture: true });
  const tally = readAsPect(output, status);
  if (tally.failed > 0) process.stderr.write(stripVTControlCharacters(output));
  return tally;
}

async function browserIsMissing() {
  const { missing } = await import("../pictures/chromium.mjs");
  return missing();
}

/**
 * Runs a directory that has its own configuration of vitest.
 * @param {keyof typeof OWN_SUITES} name
 * @param {(tier: Tier) => Promise<void>} [prepare]
 * @returns {Part["run"]}
 */
function suite(name, prepare) {
  return async (tier, selection) => {
    await prepare?.(tier);
    return runVitest(tier, "--config", `${OWN_SUITES[name]}/vitest.config.ts`, ...selection);
  };
}

/**
 * Joins several commands that install something into one command line; undefined if there is none.
 * @param {readonly (string | undefined)[]} lines
 */
function together(lines) {
  const missing = lines.filter((line) => line !== undefined);
  return missing.length === 0 ? undefined : missing.join(" && ");
}

async function kubernetesIsMissing() {
  const { responds, missingOf } = await import("../packages.mjs");
  const { missingOfConda } = await import("../conda.mjs");
  const programs = ["kube-apiserver", "kube-controller-manager", "kubectl", "helm", "rclone"];
  const packages = ["kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "kubernetes-helm=4.2.0", "rclone=1.73.3"];
  const promtool = { name: "promtool", isThere: () => responds("promtool"), packages: ["prometheus"] };
  return together([await missingOf([promtool]), await missingOfConda("kubernetes", programs, packages)]);
}

/** etcd, its client and openssl, from Debian. */
async function etcdTools() {
  const { responds } = await import("../packages.mjs");
  return [
    { name: "etcd", isThere: () => responds("etcd"), packages: ["etcd-server"] },
    { name: "etcdctl", isThere: () => responds("etcdctl", "version"), packages: ["etcd-client"] },
    { name: "openssl", isThere: () => responds("openssl", "version"), packages: ["openssl"] },
  ];
}

async function etcdClientsAreMissing() {
  const { responds, missingOf } = await import("../packages.mjs");
  const { missingOfConda } = await import("../conda.mjs");
  const { POSTGRES } = await import("../postgres.mjs");
  const debian = await missingOf([
    ...(await etcdTools()),
    { name: "patroni", isThere: () => responds("patroni"), packages: ["patroni"] },
    POSTGRES,
  ]);
  // Debian's Go is older than the client of etcd needs.
  return together([debian, await missingOfConda("go", ["go"], ["go=1.26"])]);
}

/** The program `ip`, with which the tests of broadcasts build a network of namespaces. */
async function ipTool() {
  const { responds } = await import("../packages.mjs");
  return {
    name: "ip",
    isThere: async () => process.platform !== "linux" || responds("ip", "-V"),
    packages: ["iproute2"],
  };
}

async function runtimesAreMissing() {
  const { missing } = await import("./runtimes.mjs");
  const { responds, missingOf } = await import("../packages.mjs");
  const nginx = { name: "nginx", isThere: () => responds("nginx", "-v"), packages: ["nginx"] };
  return together([await missing(), await browserIsMissing(), await missingOf([nginx])]);
}

/** On Node 20, the upgrades of SQLite members need better-sqlite3. */
async function upgradeToolsAreMissing() {
  const { HAS_NODE_SQLITE, missing } = await import("./runtimes.mjs");
  return together([await releasesAreMissing(), HAS_NODE_SQLITE ? undefined : await missing()]);
}

async function frameworksAreMissing() {
  const { missingFrameworks } = await import("./runtimes.mjs");
  return together([await missingFrameworks(), await browserIsMissing()]);
}

/** Most of these tools run on Node 24. */
async function toolsAreMissing() {
  const { missing, missingTools } = await import("./runtimes.mjs");
  return together([await missing(), await missingTools()]);
}

/** @param {readonly import("../firmware.mjs").Image[]} [images] */
async function firmwareIsMissing(images) {
  const { missing } = await import("../firmware.mjs");
  const { missingOf } = await import("../packages.mjs");
  return together([await missing(images), await missingOf([await ipTool()])]);
}

/** @param {readonly import("../firmware.mjs").Image[]} [images] */
async function compileFirmware(images) {
  const { buildFirmware } = await import("../firmware.mjs");
  const outcomes = await buildFirmware(images);
  return sum(outcomes.map(({ name, ok, output }) => verdict(ok, `${name}:\n${output}`)));
}

/** The firmware that stands for a board in most tests, and the emulated board that runs the guide's door. */
async function boardImages() {
  const { IMAGES } = await import("../firmware.mjs");
  return IMAGES.filter(({ name }) => name === "posix-fast" || name === "qemu-rv32-classic");
}

async function guideToolsAreMissing() {
  const { responds, missingOf } = await import("../packages.mjs");
  return missingOf([
    ...(await etcdTools()),
    { name: "curl", isThere: () => responds("curl"), packages: ["curl"] },
    { name: "script", isThere: () => responds("script"), packages: ["bsdutils"] },
  ]);
}

/** @returns {Promise<Tally>} */
async function runFirmwareTests() {
  const { runFirmwareTests: runThem } = await import("../firmware/firmware-tests.mjs");
  return runThem();
}

async function fuzzerIsMissing() {
  const { missing } = await import("../firmware.mjs");
  const { FUZZ_IMAGE } = await import("../firmware/firmware-fuzz.mjs");
  return missing([FUZZ_IMAGE]);
}

async function compileFuzzTargets() {
  const { FUZZ_IMAGE } = await import("../firmware/firmware-fuzz.mjs");
  return compileFirmware([FUZZ_IMAGE]);
}

async function tlcIsMissing() {
  const { missing } = await import("../tlc/setup.mjs");
  return missing();
}

/** @returns {Promise<Tally>} */
async function checkSpecification() {
  const { checkQuickModels } = await import("../tlc/models.mjs");
  const results = await checkQuickModels();
  return sum(results.map(({ problem }) => verdict(problem === undefined, problem ?? "")));
}

/** How many seeds the campaigns run. The core's largest number reaches every rare path. */
const CAMPAIGN_RUNS = { long: 150, all: 6000 };
const REPLICA_RUNS = { long: 52, all: 400 };
const BOARD_RUNS = { long: 150, all: 1000 };
/** Bound on the campaign, in minutes, against hanging: its seeds are the same however long they take. */
const CAMPAIGN_MINUTES = 30;

/**
 * Runs a campaign of a simulator, with the same seeds on every machine. A broken rule fails it, and in the last tier so
 * does a rare path that no seed reaches.
 * @param {Tier} tier
 * @param {typeof CAMPAIGN_RUNS} sizes
 * @param {string[]} world the flags that choose the simulator
 * @returns {Promise<Tally>}
 */
async function runCampaign(tier, sizes, ...world) {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-campaign-"));
  try {
    const runs = tier === "all" ? sizes.all : sizes.long;
    const bounds = ["--seed", "1", "--runs", `${runs}`, "--minutes", `${CAMPAIGN_MINUTES}`, "--jobs", "2"];
    const campaign = ["sim", ...world, "--campaign", ...bounds, "--out", directory];
    const { status, output } = await runNode("dist/host/cli/main.js", campaign, { capture: true });
    const isWhole = new RegExp(`\\b${runs} runs\\b`).test(output);
    return verdict(status === 0 && isWhole, isWhole ? output : `it did not come to its ${runs} runs:\n${output}`);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** @returns {Promise<Tally>} */
async function runPackageSmoke() {
  const { packageChecks } = await import("./package-smoke.mjs");
  const checks = await packageChecks();
  return sum(checks.map(({ name, problem }) => verdict(problem === undefined, `${name}: ${problem}`)));
}

/**
 * A check that passes if a program does.
 * @param {string} program
 * @param {string[]} args
 * @returns {Part["run"]}
 */
const passes =
  (program, ...args) =>
  async () => {
    const { status, output } = await runNode(program, args, { capture: true });
    return verdict(status === 0, output);
  };

/**
 * A part with one file of tests/e2e/systems/.
 * @param {string} name
 * @param {string} title
 * @param {"missingForWine" | "missingForArm64" | "missingForPowerCuts"} missing
 * @returns {Part}
 */
function systemPart(name, title, missing) {
  return {
    name,
    tier: "all",
    title,
    cores: 2,
    missing: async () => (await import("./systems.mjs"))[missing](),
    run: (tier) => runVitest(tier, "--config", "tests/e2e/systems/vitest.config.ts", `${name}.test.ts`),
  };
}

/**
 * All parts of the tests. Long ones stand first, so that no core is idle at the end.
 * @type {readonly Part[]}
 */
export const PARTS = [
  { name: "build", tier: "quick", title: "the core compiles, the types hold", cores: 2, run: compile },
  {
    name: "wamr",
    tier: "long",
    title: "the firmware compiles with WAMR, as a process and for an emulated board",
    cores: 2,
    missing: async () => firmwareIsMissing(await boardImages()),
    run: async () => compileFirmware(await boardImages()),
  },
  {
    name: "firmware",
    tier: "long",
    title: "the firmware's ports compile",
    cores: 2,
    after: ["wamr"],
    missing: firmwareIsMissing,
    run: () => compileFirmware(),
  },
  {
    name: "explorer",
    tier: "long",
    title: "the explorer's page, in a browser",
    // It waits most of the time, as the next two parts do. They run one after the other, beside the rest.
    cores: 0,
    missing: browserIsMissing,
    run: suite("explorer", buildExplorer),
  },
  {
    name: "guide",
    tier: "long",
    title: "the guide's commands and programs, from its pages",
    cores: 0,
    after: ["explorer"],
    needs: "firmware",
    missing: guideToolsAreMissing,
    run: suite("guide"),
  },
  {
    name: "upgrade",
    tier: "long",
    title: "rolling upgrades from the previous release",
    cores: 0,
    after: ["firmware", "explorer", "guide"],
    needs: "wamr",
    missing: upgradeToolsAreMissing,
    run: suite("upgrade", buildEarlierReleases),
  },
  {
    name: "spec",
    tier: "all",
    title: "the specification, searched by TLC within bounds",
    // A long part beside it would hold up vitest, which waits for it and needs both cores.
    cores: 2,
    missing: tlcIsMissing,
    run: checkSpecification,
  },
  {
    name: "vitest",
    tier: "quick",
    title: "unit, contract, simulation and integration tests",
    cores: 2,
    // Tests use the files that these parts build and fetch.
    after: ["wamr", "firmware", "spec"],
    // One test of boards drives Chromium, and on Node 20 the tests of SQLite need better-sqlite3.
    usesProgramsOf: ["explorer", "runtimes"],
    run: (tier, selection) => runVitest(tier, ...selection),
  },
  {
    name: "runtimes",
    tier: "long",
    title: "the library in other runtimes, and with SQLite",
    cores: 2,
    missing: runtimesAreMissing,
    run: suite("runtimes"),
  },
  {
    name: "campaign",
    tier: "long",
    title: "fixed seeds, each with its own mix of faults",
    cores: 2,
    run: (tier) => runCampaign(tier, CAMPAIGN_RUNS),
  },
  {
    name: "replicas",
    tier: "long",
    title: "fixed seeds of the replicas' world",
    cores: 2,
    // On Node 20, its runs of SQLite need better-sqlite3.
    missing: runtimesAreMissing,
    run: (tier) => runCampaign(tier, REPLICA_RUNS, "--host", "--replicas"),
  },
  {
    name: "boards",
    tier: "long",
    title: "fixed seeds of the boards' world",
    cores: 2,
    after: ["firmware"],
    needs: "wamr",
    missing: async () => firmwareIsMissing(await boardImages()),
    run: (tier) =>
      passes("host/tools/run.mjs", "sim-boards", "--runs", `${BOARD_RUNS[tier === "all" ? tier : "long"]}`)(tier, []),
  },
  {
    name: "frameworks",
    tier: "all",
    title: "the guide's recipes for Next.js and SvelteKit",
    cores: 2,
    missing: frameworksAreMissing,
    run: suite("frameworks"),
  },
  {
    name: "tools",
    tier: "all",
    title: "the packed package under test runners, bundlers and restarters",
    cores: 1,
    missing: toolsAreMissing,
    run: suite("tools"),
  },
  {
    name: "kubernetes",
    tier: "all",
    title: "the chart on a Kubernetes without machines",
    cores: 1,
    missing: kubernetesIsMissing,
    run: suite("kubernetes"),
  },
  {
    name: "etcd",
    tier: "all",
    title: "clients of etcd in other languages, and etcd's own answers",
    cores: 1,
    missing: etcdClientsAreMissing,
    run: suite("etcd"),
  },
  systemPart("wine", "Node for Windows, under Wine", "missingForWine"),
  systemPart("arm64", "a cluster with a member on arm64, under QEMU", "missingForArm64"),
  systemPart("power-cuts", "power cuts of a real file system", "missingForPowerCuts"),
  {
    name: "windows",
    tier: "all",
    title: "the storage tests on a disk with the rules of Windows",
    cores: 1,
    run: () => runVitest("quick", "--config", "tests/host/storage/vitest.config.ts"),
  },
  {
    name: "tsc",
    tier: "long",
    title: "the types hold for editors, too",
    cores: 1,
    run: passes("node_modules/typescript/bin/tsc"),
  },
  { name: "style", tier: "portable", title: "lint and format", cores: 1, run: checkStyle },
  { name: "as-pect", tier: "quick", title: "white-box tests of the core", cores: 1, run: runAsPect },
  { name: "package", tier: "long", title: "the npm package, installed and used", cores: 1, run: runPackageSmoke },
  {
    name: "firmware-c",
    tier: "long",
    title: "the firmware's own tests",
    cores: 1,
    missing: firmwareIsMissing,
    run: runFirmwareTests,
  },
  {
    name: "fuzz-targets",
    tier: "long",
    title: "the firmware's fuzz targets compile",
    cores: 1,
    after: ["firmware"],
    missing: fuzzerIsMissing,
    run: compileFuzzTargets,
  },
  {
    name: "generated",
    tier: "portable",
    title: "generated files agree with their sources",
    cores: 1,
    run: checkGenerated,
  },
  {
    name: "site",
    tier: "long",
    title: "the manual's site with the API pages, and their links",
    cores: 1,
    run: passes("host/tools/run.mjs", "docs-build"),
  },
];
