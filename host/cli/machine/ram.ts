/** The RAM that each engine takes on an ESP32 with a machine, and the chips that have too little. The component's pool.h has the same formula. */

import { Section } from "../../core/wasm-reader.js";
import { readSections } from "../../wasm-machine/binary.js";
import type { MachineFile } from "../../wasm-machine/file.js";

const KIB = 1024;
/** The core's linear memory, rounded up. */
const CORE_MEMORY = 15 * KIB;
/** The compiled core's share of the pool, which includes that memory. */
const COMPILED_CORE = CORE_MEMORY + 2.5 * KIB;
/** A machine's share of the pool under WAMR has this much room for a deployed version. */
const HEADROOM = 1.25;

/**
 * `total` is an estimate of the most that an engine can take beside Wi-Fi, and leave 32 KiB of heap. A plain ESP32
 * has 180,736 bytes for all static data. Beside the pool, the example takes up to 57,950 of them with ESP-IDF 6.0.2, or
 * 55,500 with the silent assertions of its sdkconfig.defaults.esp32.
 */
const CHIPS = [
  { name: "ESP32", total: 170 * KIB, pool: 180_736 - 55_500 },
  { name: "ESP32-C3", total: 160 * KIB, pool: Number.POSITIVE_INFINITY },
  { name: "ESP32-S3", total: 210 * KIB, pool: Number.POSITIVE_INFINITY },
] as const;

const TITLES = { fast: "WAMR fast", classic: "WAMR classic", hybrid: "hybrid", wasm2c: "wasm2c" } as const;

export type Engine = keyof typeof TITLES;

/** WAMR's two interpreters. */
export type Interpreter = Extract<Engine, "fast" | "classic">;

const ENGINES = Object.keys(TITLES) as Engine[];

/**
 * The RAM that each engine needs with a machine: the static pool, and the linear memory beside it. Of a file with a
 * previous machine, one module is open at a time.
 */
export function needsOf(file: MachineFile, headroom = HEADROOM): Record<Engine, { pool: number; heap: number }> {
  const largest = (size: (each: MachineFile) => number) => Math.max(size(file), size(file.previous ?? file));
  const section = (wanted: number) =>
    largest(({ module }) => readSections(module).find(({ id }) => id === wanted)?.bytes.length ?? 0);
  const [code, data] = [section(Section.CODE), section(Section.DATA)];
  const [state, memory] = [largest(({ stateBytes }) => stateBytes), largest(({ memoryBytes }) => memoryBytes)];
  const fast = Math.floor(headroom * (8 * KIB + 4 * code + data + state));
  const classic = Math.floor(headroom * (18 * KIB + 1.5 * code + data + state));
  return {
    fast: { pool: 98 * KIB + fast, heap: CORE_MEMORY + memory },
    classic: { pool: 55 * KIB + classic, heap: CORE_MEMORY + memory },
    hybrid: { pool: COMPILED_CORE + fast, heap: memory },
    wasm2c: { pool: COMPILED_CORE + memory + state, heap: 0 },
  };
}

export function ramOf(file: MachineFile): Record<Engine, number> {
  const totals = Object.entries(needsOf(file)).map(([engine, { heap, pool }]) => [engine, pool + heap]);
  return Object.fromEntries(totals);
}

/**
 * The names of the chips that have too little RAM for a machine on an engine.
 * @param pool the pool's size in bytes; by default the automatic size
 */
export function chipsTooSmall(file: MachineFile, engine: Engine, pool = needsOf(file)[engine].pool): string[] {
  const { heap } = needsOf(file)[engine];
  return CHIPS.filter((chip) => pool > chip.pool || pool + heap > chip.total).map(({ name }) => name);
}

/** The largest pool that all chips can afford with this machine. */
export function largestPool(file: MachineFile, engine: Engine): number {
  const { heap } = needsOf(file)[engine];
  return Math.min(...CHIPS.flatMap(({ pool, total }) => [pool, total - heap]));
}

export function describeRam(file: MachineFile): string[] {
  const ram = ramOf(file);
  const sizes = ENGINES.map((engine) => `${TITLES[engine]} ${Math.ceil(ram[engine] / KIB)} KiB`);
  const misfits = ENGINES.map((engine) => [TITLES[engine], chipsTooSmall(file, engine).join(", ")])
    .filter(([, chips]) => chips !== "")
    .map(([title, chips]) => `${title} does not fit ${chips}`);
  const allFit = `every engine fits ${CHIPS.map(({ name }) => name).join(", ")}`;
  return [`RAM with the core: ${sizes.join(", ")}`, `with Wi-Fi, ${misfits.join("; ") || allFit}`];
}
