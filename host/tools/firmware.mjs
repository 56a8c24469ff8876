/**
 * Builds the firmware's ports into build/firmware/<port>-<engine>/: finds the compilers and WAMR's sources, installs
 * what is missing where that is known to work (Debian, as root), and does nothing when nothing has changed.
 *
 *   node host/tools/firmware.mjs [image ...]
 *   node host/tools/firmware.mjs boards         the image for `metalraft boards` that this computer can build and run
 *
 * WAMR's sources come from the crate that firmware/ports/posix/Cargo.lock pins, fetched by cargo; or from WAMR_ROOT. LwIP's
 * come from the one that firmware/ports/qemu-rv32/Cargo.lock pins, mbedTLS's from that of firmware/aead/Cargo.lock, or from
 * MBEDTLS_ROOT.
 */

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import { crateDirectory, findMbedtls } from "./firmware/firmware-crates.mjs";
import { ENGINES } from "./firmware/firmware-rv32.mjs";
import { lackingOf, missingOf, quietly, responds } from "./packages.mjs";
import { progress, ROOT } from "./process.mjs";

/** @import { Engine } from "./firmware/firmware-rv32.mjs" */
/** @import { Tool } from "./packages.mjs" */

/**
 * @typedef {object} Image
 * @property {string} name Its directory, too.
 * @property {string} port Directory of firmware/ports/.
 * @property {readonly string[]} [otherPorts] Further directories from which it takes sources.
 * @property {Engine | "hybrid"} engine
 * @property {readonly string[]} outputs Files in its directory.
 * @property {readonly string[]} [targets] For cmake. Default: all.
 * @property {readonly Tool[]} tools
 * @property {readonly string[]} settings For cmake, besides those that all have.
 * @property {(() => Promise<readonly string[]>)} [found] Settings that take a look at what is installed.
 *
 * @typedef {object} Outcome
 * @property {string} name
 * @property {boolean} ok
 * @property {string} output The compilers' output; empty when they were not run.
 */

/** WAMR's crate is of Rust's edition 2024, which cargo understands from here on. */
const OLDEST_CARGO = [1, 85];
const RUSTUP = "curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs | sh -s -- -y --profile minimal";
const MANIFEST = "firmware/ports/posix/Cargo.toml";
const LWIP_MANIFEST = "firmware/ports/qemu-rv32/Cargo.toml";
const DIRECTORY = "build/firmware";

/** The sources of the machines that the engine wasm2c has compiled in. */
const COMPILED_MACHINES = [
  ...["thermostat", "irrigation"].map((name) => `firmware/examples/${name}.ts`),
  ...["probe", "kinds", "lists", "irrigation-2", "tally-1", "tally-2", "tally-3", "tally-large"].map(
    (name) => `firmware/wasm/test/${name}.ts`,
  ),
];
/** The sources of all machines that tests and examples run. */
const MACHINES = [...COMPILED_MACHINES, "firmware/examples/door.ts"];
/** The machines that take over from an earlier one of the list. */
const PREVIOUS = new Map([
  ["irrigation-2", "irrigation"],
  ["tally-2", "tally-1"],
  ["tally-3", "tally-2"],
  ["tally-large", "tally-1"],
]);

/** @param {string} source */
const machineFile = (source) => join(ROOT, DIRECTORY, "machines", `${basename(source, ".ts")}.wasm`);

async function cargoIsThere() {
  if (wamrRootOfUser() !== undefined) return true;
  if (!(await responds("cargo"))) return false;
  const { output } = await quietly("cargo", ["--version"]);
  const [, major, minor] = /(\d+)\.(\d+)/.exec(output) ?? [];
  const [oldestMajor = 0, oldestMinor = 0] = OLDEST_CARGO;
  return Number(major) > oldestMajor || (Number(major) === oldestMajor && Number(minor) >= oldestMinor);
}

/** Whether the RISC-V compiler finds picolibc, which has no program that could be asked. */
async function picolibcIsThere() {
  if (!(await responds("riscv64-unknown-elf-gcc"))) return false;
  return (
    (await quietly("riscv64-unknown-elf-gcc", ["--specs=picolibc.specs", "-E", "-x", "c", "/dev/null"])).status === 0
  );
}

/** @type {Tool} */
export const PICOLIBC = {
  name: "a compiler for RISC-V",
  isThere: picolibcIsThere,
  packages: ["gcc-riscv64-unknown-elf", "picolibc-riscv64-unknown-elf"],
};

/** @type {Record<string, Tool>} */
const TOOLS = {
  cmake: { name: "cmake", isThere: () => responds("cmake"), packages: ["cmake"] },
  make: { name: "make", isThere: () => responds("make"), packages: ["make"] },
  cc: { name: "a C compiler", isThere: () => responds("cc"), packages: ["gcc", "libc6-dev"] },
  cargo: { name: `cargo ${OLDEST_CARGO.join(".")}`, isThere: cargoIsThere, packages: [], otherwise: RUSTUP },
  riscv: PICOLIBC,
  qemu: {
    name: "qemu-system-riscv32",
    isThere: () => responds("qemu-system-riscv32"),
    packages: ["qemu-system-misc"],
  },
};

/** @param {(keyof typeof TOOLS)[]} names */
function tools(...names) {
  return names.flatMap((name) => TOOLS[name] ?? []);
}

/**
 * @param {Engine} engine
 * @returns {Image}
 */
function posix(engine) {
  return {
    name: `posix-${engine}`,
    port: "posix",
    engine,
    outputs: [
      "metalraft-posix",
      "metalraft-node",
      "metalraft-node-faults",
      "metalraft-node-counter",
      "metalraft-node-chip-stack",
      "metalraft-absence-test",
      "metalraft-limits-test",
      "metalraft-overlaps-test",
      "metalraft-clock-test",
      "metalraft-deploy-test",
      "metalraft-hello-test",
      "metalraft-history-test",
      "metalraft-identity-test",
      "metalraft-join-test",
      "metalraft-late-snapshot-test",
      "metalraft-room-test",
      "metalraft-routes-test",
      "metalraft-sealed-test",
      "metalraft-switch-test",
      "metalraft-decimal-test",
      ...(engine === "fast" ? ["metalraft-world"] : []),
    ],
    tools: tools("cmake", "make", "cc", "cargo"),
    settings: [],
  };
}

/**
 * @param {Engine} engine
 * @returns {Image}
 */
function emulated(engine) {
  return {
    name: `qemu-rv32-${engine}`,
    port: "qemu-rv32",
    engine,
    outputs: [
      "metalraft-board.elf",
      "metalraft-rig.elf",
      "metalraft-bench.elf",
      "metalraft-node.elf",
      "metalraft-aead.elf",
    ],
    tools: tools("cmake", "make", "riscv", "qemu", "cargo"),
    settings: [`-DCMAKE_TOOLCHAIN_FILE=${join(ROOT, "firmware/ports/qemu-rv32/toolchain.cmake")}`],
    found: async () => [`-DLWIP_ROOT=${join(await crateDirectory(LWIP_MANIFEST, "lwip"), "src")}`],
  };
}

/**
 * An image's variant for the engine hybrid, with only these outputs. The two engines that hybrid is made of run the
 * remaining programs.
 * @param {Image} image
 * @param {readonly string[]} outputs
 * @returns {Image}
 */
function hybrid(image, outputs) {
  const targets = outputs.map((output) => basename(output, ".elf"));
  return { ...image, name: `${image.port}-hybrid`, engine: "hybrid", outputs, targets };
}

/** @type {readonly Image[]} */
export const IMAGES = [
  ...ENGINES.map(posix),
  hybrid(posix("fast"), ["metalraft-node"]),
  ...ENGINES.map(emulated),
  hybrid(emulated("fast"), ["metalraft-node.elf"]),
];

/**
 * @param {readonly Image[]} images
 * @returns {readonly Tool[]}
 */
function toolsOf(images) {
  return [...new Set(images.flatMap((image) => image.tools))];
}

/**
 * The command line that installs what the images need and the machine lacks; undefined when nothing is missing. Installs
 * it first where that is possible.
 * @param {readonly Image[]} [images]
 * @returns {Promise<string | undefined>}
 */
export async function missing(images = IMAGES) {
  return missingOf(toolsOf(images));
}

/** @returns {string | undefined} */
function wamrRootOfUser() {
  const root = process.env["WAMR_ROOT"] ?? "";
  return root === "" ? undefined : root;
}

/**
 * The directory of WAMR's sources.
 * @returns {Promise<string>}
 */
async function findWamr() {
  const given = wamrRootOfUser();
  if (given !== undefined) return given;
  return join(await crateDirectory(MANIFEST, "wamrx-sys"), "wasm-micro-runtime");
}

/**
 * Digest of everything that goes into an image but the tools.
 * @param {Image} image
 */
function fingerprint(image) {
  const hash = createHash("sha256").update(`${wamrRootOfUser()}\0${process.env["MBEDTLS_ROOT"]}`);
  const ports = join(ROOT, "firmware/ports");
  const own = [image.port, ...(image.otherPorts ?? []), "posix/Cargo"].map((start) => join(ports, start));
  const files = readdirSync(join(ROOT, "firmware"), { recursive: true, encoding: "utf8", withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith(".md"))
    .map((entry) => join(entry.parentPath ?? entry.path, entry.name))
    .filter((file) => !file.startsWith(ports) || own.some((start) => file.startsWith(start)))
    .sort();
  for (const file of [
    ...files,
    ...MACHINES.map(machineFile),
    join(ROOT, "build/metalraft.wasm"),
    join(ROOT, "host/tools/firmware/firmware-wasm2c.mjs"),
  ]) {
    const content = readFileSync(file);
    hash.update(`${file}\0${content.length}\0`).update(content);
  }
  return hash.digest("hex");
}

/**
 * @param {Image} image
 * @param {string} content
 */
function isFresh(image, content) {
  const directory = join(ROOT, DIRECTORY, image.name);
  const stamp = join(directory, "stamp");
  return (
    existsSync(stamp) &&
    readFileSync(stamp, "utf8") === content &&
    statSync(join(directory, "CMakeCache.txt")).mtimeMs <= statSync(stamp).mtimeMs &&
    image.outputs.every((output) => existsSync(join(directory, output)))
  );
}

/**
 * Whether CMake configured this directory when it was somewhere else: it refuses to go on once a clone has been moved
 * or copied.
 * @param {string} directory
 */
export function wasMoved(directory) {
  const cache = join(directory, "CMakeCache.txt");
  if (!existsSync(cache)) return false;
  const [, made] = /^CMAKE_CACHEFILE_DIR:INTERNAL=(.*)$/m.exec(readFileSync(cache, "utf8")) ?? [];
  return made !== undefined && made !== directory;
}

/**
 * Builds a machine in this process, so that the compiler is loaded once.
 * @param {string} source
 * @param {string} file
 * @param {string} [previous] The file from which it takes over.
 */
export async function compileMachine(source, file, previous) {
  const load = (/** @type {string} */ name) =>
    import(new URL(`../../dist/host/wasm-machine/${name}`, import.meta.url).href);
  const [{ buildMachine }, { readMachineFile }] = await Promise.all([load("compile.js"), load("file.js")]);
  const { bytes } = await buildMachine(source, previous && readMachineFile(readFileSync(previous)));
  writeFileSync(file, bytes);
}

/** Builds the machines, unless they are newer than all that they are made from. */
async function buildMachines() {
  const tools = ["host/wasm-machine", "host/wasm-machine/compiler", "firmware/wasm/assembly"].flatMap((directory) =>
    readdirSync(join(ROOT, directory)).map((name) => `${directory}/${name}`),
  );
  const changed = Math.max(...[...MACHINES, ...tools].map((file) => statSync(join(ROOT, file)).mtimeMs));
  mkdirSync(join(ROOT, DIRECTORY, "machines"), { recursive: true });
  for (const source of MACHINES) {
    const file = machineFile(source);
    if (existsSync(file) && statSync(file).mtimeMs > changed) continue;
    const previous = PREVIOUS.get(basename(source, ".ts"));
    await compileMachine(join(ROOT, source), file, previous && machineFile(previous));
  }
}

/**
 * @param {Image} image
 * @returns {Promise<Outcome>}
 */
async function buildImage(image) {
  const { name } = image;
  await buildMachines();
  const content = fingerprint(image);
  if (isFresh(image, content)) return { name, ok: true, output: "" };
  progress(`building ${DIRECTORY}/${name}`);
  const directory = join(ROOT, DIRECTORY, name);
  if (wasMoved(directory)) rmSync(directory, { recursive: true });
  mkdirSync(directory, { recursive: true });
  const chosen = [
    `-DMETALRAFT_PORT=${image.port}`,
    `-DMETALRAFT_INTERPRETER=${image.engine}`,
    `-DMETALRAFT_MACHINES=${COMPILED_MACHINES.map(machineFile).join(";")}`,
  ];
  const sources = [`-DWAMR_ROOT=${await findWamr()}`, `-DMBEDTLS_ROOT=${await findMbedtls()}`];
  const settings = [...sources, ...chosen, ...image.settings, ...((await image.found?.()) ?? [])];
  // Also resets a machine in C that was tried in this directory.
  settings.push("-DMETALRAFT_MACHINE_SOURCES=");
  const configure = ["-S", join(ROOT, "firmware"), "-B", directory, ...settings];
  const configured = await quietly("cmake", configure);
  if (configured.status !== 0) return { name, ok: false, output: configured.output };
  const targets = image.targets ?? ["all"];
  const { status, output } = await quietly("cmake", ["--build", directory, "--parallel", "2", "--target", ...targets]);
  if (status === 0) writeFileSync(join(directory, "stamp"), content);
  return { name, ok: status === 0, output };
}

/**
 * Builds images whose tools are there.
 * @param {readonly Image[]} [images]
 * @returns {Promise<readonly Outcome[]>}
 */
export async function buildFirmware(images = IMAGES) {
  /** @type {Outcome[]} */
  const outcomes = [];
  for (const image of images) {
    try {
      outcomes.push(await buildImage(image));
    } catch (error) {
      outcomes.push({ name: image.name, ok: false, output: error instanceof Error ? error.message : String(error) });
    }
  }
  return outcomes;
}

/** The name of the emulated boards' image, or of the one for processes if the tools for RISC-V cannot be had. */
async function imageForBoards() {
  if ((await missingOf(tools("riscv", "qemu"))) === undefined) return "qemu-rv32-classic";
  progress("QEMU or a compiler for RISC-V is missing, so the boards will run as processes");
  return "posix-fast";
}

/** @param {readonly string[]} args */
async function main(args) {
  const names = await Promise.all(args.map((name) => (name === "boards" ? imageForBoards() : name)));
  const unknown = names.find((name) => !IMAGES.some((image) => image.name === name));
  if (unknown !== undefined) {
    throw new Error(`there is no image "${unknown}": there are boards, ${IMAGES.map(({ name }) => name).join(", ")}`);
  }
  const images = IMAGES.filter(({ name }) => names.length === 0 || names.includes(name));
  const line = await missing(images);
  const lacking = await lackingOf(toolsOf(images));
  const possible = images.filter((image) => !image.tools.some((tool) => lacking.includes(tool)));
  const outcomes = await buildFirmware(possible);
  for (const { name, ok, output } of outcomes) {
    if (!ok) process.stderr.write(`${output}\n`);
    progress(`${DIRECTORY}/${name} ${ok ? "is built" : "cannot be built"}`);
  }
  if (line !== undefined)
    progress(`left out, as ${lacking.map(({ name }) => name).join(", ")} is missing: install with ${line}`);
  if (tools("riscv", "qemu").some((tool) => lacking.includes(tool)))
    progress("`node host/tools/firmware.mjs boards` builds boards that need no tools for RISC-V");
  if (line !== undefined || outcomes.some(({ ok }) => !ok)) process.exitCode = 1;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  main(process.argv.slice(2)).catch((error) => {
    progress(error instanceof Error ? error.message : String(error));
    process.exitCode = 1;
  });
}
