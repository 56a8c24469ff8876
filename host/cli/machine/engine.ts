/** Chooses the engine of a component, and records it in the component's Kconfig. */

import type { MachineFile } from "../../wasm-machine/file.js";
import { chipsTooSmall, type Engine, type Interpreter } from "./ram.js";

/** Each takes less RAM than the one before. */
export const COMPONENT_ENGINES = ["wamr", "hybrid", "wasm2c"] as const;

export type ComponentEngine = (typeof COMPONENT_ENGINES)[number];

export interface EngineChoice {
  readonly engine: ComponentEngine;
  /** Whether menuconfig can no longer switch to wasm2c, or away from it. */
  readonly isFixed: boolean;
}

/** The head of a setting, with its prompt if it has one. */
const settingOf = (name: string) =>
  new RegExp(String.raw`(config METALRAFT_ENGINE_${name}\s+bool)( ".*")?(\s+(?:depends on .*\s+)?default )([yn])`);
const [WASM2C, HYBRID] = [settingOf("WASM2C"), settingOf("HYBRID")];

/** WAMR's default is its fast interpreter. */
export const engineWith = (engine: ComponentEngine, interpreter: Interpreter = "fast"): Engine =>
  engine === "wamr" ? interpreter : engine;

export const unfitChips = (file: MachineFile, engine: ComponentEngine, interpreter?: Interpreter) =>
  chipsTooSmall(file, engineWith(engine, interpreter));

/** @param kconfig of a component; empty if there is none */
export function readChoice(kconfig: string): EngineChoice {
  const [compiled, hybrid] = [WASM2C.exec(kconfig), HYBRID.exec(kconfig)];
  const interpreting = hybrid?.[4] === "y" ? "hybrid" : "wamr";
  return { engine: compiled?.[4] === "y" ? "wasm2c" : interpreting, isFixed: !!compiled && compiled[2] === undefined };
}

/** A setting without a prompt ignores the value in an existing sdkconfig. */
export function writeChoice(kconfig: string, { engine, isFixed }: EngineChoice): string {
  return kconfig
    .replace(WASM2C, `$1${isFixed ? "" : "$2"}$3${engine === "wasm2c" ? "y" : "n"}`)
    .replace(HYBRID, `$1$3${engine === "hybrid" ? "y" : "n"}`);
}

/** Without a wanted engine, it is the first that fits every chip, from the earlier one on. */
export function chooseEngine(
  file: MachineFile,
  earlier: EngineChoice,
  wanted?: ComponentEngine,
  interpreter?: Interpreter,
): EngineChoice {
  if (wanted !== undefined) return { engine: wanted, isFixed: true };
  const candidates = COMPONENT_ENGINES.slice(COMPONENT_ENGINES.indexOf(earlier.engine));
  const engine = candidates.find((each) => unfitChips(file, each, interpreter).length === 0) ?? "wasm2c";
  return { engine, isFixed: earlier.isFixed || engine === "wasm2c" };
}
