/**
 * The sizes of the emulated board's images (firmware/ports/qemu-rv32): flash by part, RAM in all, instructions for a
 * committed proposal. Reads the linker's maps and runs the images; firmware.mjs builds them.
 */

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../process.mjs";

/** @typedef {"fast" | "classic" | "wasm2c"} Engine */

/**
 * @typedef {"board" | "rig" | "bench" | "node" | "aead" | "faults" | "bounds"} Image The images are described in
 *   port.cmake.
 */

/**
 * The engines of the core.
 * @type {readonly Engine[]}
 */
export const ENGINES = ["fast", "classic", "wasm2c"];

/**
 * The engines of a whole node. The core of hybrid is that of wasm2c.
 * @type {readonly (Engine | "hybrid")[]}
 */
export const NODE_ENGINES = [...ENGINES, "hybrid"];

/** The time limit for one run of the emulator, in ms. A run takes about a second. */
const RUN_TIMEOUT = 20_000;

/**
 * Where the images of an engine are built (firmware.mjs).
 * @param {Engine} engine
 */
function directoryOf(engine) {
  return join(ROOT, "build", "firmware", `qemu-rv32-${engine}`);
}

/**
 * @param {Engine} engine
 * @param {Image} image
 */
export function imageFile(engine, image) {
  return join(directoryOf(engine), `metalraft-${image}.elf`);
}

/**
 * How an image is run: its requests come from standard input and its replies go to standard output, both of which have
 * to be files or named pipes; what it has to say goes to standard error. An instruction takes a nanosecond.
 * @param {string} image File of an image.
 * @param {Readonly<Record<string, string | number>>} [options] For the program: see main.c and bench.c.
 * @returns {{ program: string, args: readonly string[] }}
 */
export function emulator(image, options = {}) {
  const words = ["metalraft", ...Object.entries(options).map(([name, value]) => `${name}=${value}`)];
  const unsuitable = words.find((word) => /[\s,]/.test(word));
  if (unsuitable !== undefined) throw new Error(`"${unsuitable}" cannot be passed on: it has a blank or a comma in it`);
  const semihosting = ["enable=on", "target=native", ...words.map((word) => `arg=${word}`)].join();
  const machine = ["-M", "virt", "-cpu", "lowrisc-ibex", "-icount", "shift=0"];
  const nothingElse = ["-display", "none", "-serial", "none", "-monitor", "none", "-bios", "none"];
  const args = [...machine, ...nothingElse, "-semihosting-config", semihosting, "-kernel", image];
  return { program: "qemu-system-riscv32", args };
}

/**
 * The output of the benchmark's image.
 * @typedef {object} BoardReport
 * @property {string} interpreter The engine.
 * @property {number} members
 * @property {number} payload Bytes of a proposal.
 * @property {number} batch Proposals before each flush.
 * @property {number} proposals How many were counted.
 * @property {number} instructions For one committed proposal.
 * @property {number} open Instructions from the start of the runtime to a node that runs.
 * @property {number} ram Bytes of RAM in all.
 * @property {number} static Bytes of .data and .bss.
 * @property {number} stack Bytes of the stack.
 * @property {number} stackUsed The most that was in use of it.
 * @property {number} pool Bytes of the pool.
 * @property {number} poolUsed How much of it would have done.
 */

/**
 * Runs an image to its end.
 * @param {string} file
 * @param {Readonly<Record<string, number>>} options
 */
function runImage(file, options) {
  const { program, args } = emulator(file, options);
  const { status, stderr, error } = spawnSync(program, args, {
    stdio: ["ignore", "ignore", "pipe"],
    encoding: "utf8",
    timeout: RUN_TIMEOUT,
  });
  if (error !== undefined) throw new Error(`${program} could not be run: ${error.message}`);
  return { status, lines: stderr.trim().split("\n") };
}

/**
 * Runs the benchmark: a leader of some members commits proposals.
 * @param {Engine} engine
 * @param {{ members?: number, batch?: number, pool?: number, stack?: number }} [options] See bench.c.
 * @returns {BoardReport | { problem: string }} A problem when it cannot be done, most likely for lack of memory.
 */
export function runBench(engine, options = {}) {
  const { lines, status } = runImage(imageFile(engine, "bench"), options);
  if (status !== 0) return { problem: lines.at(-1) ?? "" };
  return Object.assign({}, ...lines.map((line) => JSON.parse(line)));
}

/**
 * The cost of encrypted datagrams, in instructions, and in bytes of RAM for the sessions and of flash.
 * @typedef {object} AeadCost
 * @property {number} agree For a session, both sides together.
 * @property {number} ram
 * @property {number} flash
 * @property {readonly { bytes: number, seal: number, open: number }[]} messages
 */

/**
 * Measures the cost of encrypted datagrams, which is the same with all engines.
 * @param {Engine} engine
 * @returns {AeadCost}
 */
export function aeadCost(engine) {
  const { lines, status } = runImage(imageFile(engine, "aead"), {});
  if (status !== 0) throw new Error(`the benchmark of sealed datagrams failed: ${lines.at(-1)}`);
  const { parts } = flashOf(readFileSync(join(directoryOf(engine), "metalraft-node.map"), "utf8"));
  return { ...JSON.parse(lines[0] ?? ""), flash: parts[AEAD] ?? 0 };
}

const AEAD = "sealed datagrams (mbedTLS and what uses it)";

/** Parts of an image by the files they come from; the first that fits, and the last always does. */
const PARTS = /** @type {const} */ ([
  { name: "the core (metalraft.wasm)", file: /metalraft_module|compiled_module_0/ },
  { name: "compiled machines", file: /compiled_module_/ },
  { name: "WAMR", file: /libvmlib/ },
  { name: "compiler support (soft floats, 64-bit division)", file: /libgcc/ },
  { name: "C library", file: /lib[cm]\.a/ },
  { name: "network (lwIP and the card's driver)", file: /liblwip|virtio_net|network\.c/ },
  { name: AEAD, file: /libmr_(aead|mbedtls)/ },
  { name: "port", file: /\/ports\// },
  { name: "portable host", file: /./ },
]);

/**
 * The address of a symbol that memory.ld defines.
 * @param {string} map The linker's.
 * @param {string} name
 */
function symbolOf(map, name) {
  const address = Number(new RegExp(`(0x[0-9a-f]+) +${name} = `).exec(map)?.[1]);
  if (Number.isNaN(address)) throw new Error(`the linker's map has no ${name}: it is not that of a board's image`);
  return address;
}

/**
 * Flash of an image by part, from the linker's map. A piece lasts to where the next begins, so that the parts add up and
 * what fills gaps counts for the piece before.
 * @param {string} map
 * @returns {{ total: number, parts: Record<string, number> }} In bytes.
 */
export function flashOf(map) {
  const start = symbolOf(map, "flash_start");
  const data = symbolOf(map, "data_load");
  const end = symbolOf(map, "flash_end");
  const pieces = [...map.matchAll(/^ \.\S+\s+(0x[0-9a-f]+) +(0x[0-9a-f]+) (\S+)$/gm)]
    .map(([, address, length, file]) => ({ address: Number(address), length: Number(length), file: file ?? "" }))
    .filter(({ address, length }) => length > 0 && address >= start && address < data)
    .sort((a, b) => a.address - b.address);
  /** @type {Record<string, number>} */
  const parts = Object.fromEntries(PARTS.map(({ name }) => [name, 0]));
  for (const [i, { address, file }] of pieces.entries()) {
    const name = PARTS.find((part) => part.file.test(file))?.name ?? "";
    parts[name] = (parts[name] ?? 0) + (pieces[i + 1]?.address ?? data) - address;
  }
  parts["initial values of .data"] = end - data;
  return { total: end - start, parts };
}

/**
 * The size of an image that is a whole node: store, log and console are in it, and a network. Its own RAM is larger, so
 * that the core may grow.
 * @typedef {object} NodeSizes
 * @property {{ total: number, parts: Record<string, number> }} flash
 * @property {{ total: number, parts: Record<string, number> }} ram Without the network's.
 * @property {number} network RAM of the network: lwIP's, and the frames that wait.
 */

/**
 * Reads the sizes of a whole node's image from the linker's map.
 * @param {string} map
 * @param {number} pool Bytes that the runtime needs.
 * @returns {NodeSizes}
 */
export function nodeSizesOf(map, pool) {
  const length = (/** @type {string} */ from, /** @type {string} */ to) => symbolOf(map, to) - symbolOf(map, from);
  const network = length("network_start", "network_end");
  const parts = {
    "pool (runtime, instance, arena)": pool,
    stack: length("stack_bottom", "stack_top"),
    ".data and .bss: store, log, datagrams, console": length("data_start", "bss_end") - network,
  };
  return { flash: flashOf(map), ram: { total: sumOf(parts), parts }, network };
}

/** @param {Readonly<Record<string, number>>} parts */
function sumOf(parts) {
  return Object.values(parts).reduce((sum, part) => sum + part, 0);
}

/**
 * @typedef {object} Sizes All in bytes, but for `instructions`.
 * @property {Engine} engine
 * @property {{ total: number, parts: Record<string, number> }} flash
 * @property {{ total: number, parts: Record<string, number>, stackUsed: number }} ram For one node of a cluster of
 *   `RAM_MEMBERS`, its stack in it: what it works with, and would not work with less.
 * @property {number} instructions For one committed proposal on a leader of three.
 * @property {number} batched The same, with `BATCH` proposals before each flush.
 * @property {NodeSizes} node
 */

/** The cluster whose node's RAM is stated. */
const RAM_MEMBERS = 5;

/** Proposals before a flush when many come at once. */
export const BATCH = 64;

/**
 * @param {Engine} engine
 * @returns {Pick<Sizes, "instructions" | "batched">}
 */
function commitCost(engine) {
  const instructionsOf = (/** @type {number} */ batch) => {
    const report = runBench(engine, { batch });
    if ("problem" in report) throw new Error(`the benchmark failed: ${report.problem}`);
    return report.instructions;
  };
  return { instructions: instructionsOf(1), batched: instructionsOf(BATCH) };
}

/**
 * Measures an engine's images, which must have been built.
 * @param {Engine} engine
 * @returns {Sizes}
 */
export function sizes(engine) {
  const map = readFileSync(join(directoryOf(engine), "metalraft-board.map"), "utf8");
  const large = runBench(engine, { members: RAM_MEMBERS });
  if ("problem" in large) throw new Error(`a node does not fit the board's RAM: ${large.problem}`);
  const pool = large.poolUsed;
  const parts = {
    "pool (runtime, instance, arena)": pool,
    stack: symbolOf(map, "stack_top") - symbolOf(map, "stack_bottom"),
    ".data and .bss": symbolOf(map, "bss_end") - symbolOf(map, "data_start"),
  };
  const ram = { total: sumOf(parts), parts, stackUsed: large.stackUsed };
  const node = nodeSizesOf(readFileSync(join(directoryOf(engine), "metalraft-node.map"), "utf8"), pool);
  return { engine, flash: flashOf(map), ram, ...commitCost(engine), node };
}
