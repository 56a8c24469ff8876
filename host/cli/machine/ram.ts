/** The RAM that each engine takes on an ESP32 with a machine: the component's static pool (pool.h), and WAMR's linear memory. */

import type { MachineFile } from "../../wasm-machine/file.js";

const KIB = 1024;
/** The core's linear memory, rounded up. */
const CORE_MEMORY = 16 * KIB;
/** An estimate of the most that an engine can take on an ESP32-C3 with Wi-Fi, and leave 32 KiB of heap. */
const C3_BUDGET = 160 * KIB;

export interface EngineRam {
  readonly fast: number;
  readonly classic: number;
  readonly wasm2c: number;
}

/** Of a file that takes over, one module is open at a time. */
export function ramOf({ memoryBytes, module, previous }: MachineFile): EngineRam {
  const code = Math.max(module.length, previous?.module.length ?? 0);
  const memory = CORE_MEMORY + 2 * Math.max(memoryBytes, previous?.memoryBytes ?? 0);
  return {
    fast: (96 + 6) * KIB + 4 * code + memory,
    classic: (56 + 19) * KIB + 2 * code + memory,
    wasm2c: KIB + memory,
  };
}

export function describeRam({ classic, fast, wasm2c }: EngineRam): string[] {
  const kib = (bytes: number) => `${Math.ceil(bytes / KIB)} KiB`;
  const line = `RAM with the core: WAMR fast ${kib(fast)}, WAMR classic ${kib(classic)}, wasm2c ${kib(wasm2c)}`;
  if (fast <= C3_BUDGET) return [line];
  const tooLarge = classic > C3_BUDGET ? "WAMR" : "WAMR fast";
  return [line, `an ESP32-C3 with Wi-Fi has about ${kib(C3_BUDGET)} for that, too little for ${tooLarge}: use wasm2c`];
}
