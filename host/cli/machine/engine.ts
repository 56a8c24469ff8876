/** Chooses the engine of a component, and records it in the component's Kconfig. */

import type { MachineFile } from "../../wasm-machine/file.js";
import { chipsTooSmall, type Engine, type Interpreter } from "./ram.js";

/** The engines of an ESP-IDF component. Each takes less RAM than the one before. */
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

/** The exact engine of a component: for WAMR that is its interpreter, by default the fast one. */
export const engineWith = (engine: ComponentEngine, interpreter: Interpreter = "fast"): Engine =>
  engine === "wamr" ? interpreter : engine;

export const unfitChips = (file: MachineFile, engine: ComponentEngine, interpreter?: Interpreter) =>
  chipsTooSmall(file, engineWith(engine, interpreter));

/** Reads the engine from the text of a component's Kconfig, which is empty if there is no component. */
export function readChoice(kconfig: string): EngineChoice {
  const [compiled, hybrid] = [WASM2C.exec(kconfig), HYBRID.exec(kconfig)];
  const interpreting = hybrid?.[4] === "y" ? "hybrid" : "wamr";
  return { engine: compiled?.[4] === "y" ? "wasm2c" : interpreting, isFixed: !!compiled && compiled[2] === undefined };
}

/**
 * Records the engine in the text of a Kconfig. A fixed choice loses its prompt, and so ignores the value in an existing
 * sdkconfig.
 */
export function writeChoice(kconfig: string, { engine, isFixed }: EngineChoice): string {
  return kconfig
    .replace(WASM2C, `$1${isFixed ? "" : "$2"}$3${engine === "wasm2c" ? "y" : "n"}`)
    .replace(HYBRID, `$1$3${engine === "hybrid" ? "y" : "n"}`);
}

/** Chooses a component's engine: the wanted one, or else the first that fits every chip, from the earlier one on. */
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
