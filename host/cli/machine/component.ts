/**
 * Writes an ESP-IDF component whose build needs nothing outside of its directory but ESP-IDF, and WAMR unless its engine is wasm2c.
 *
 *   *, include/   the files of firmware/ports/esp-idf/components/metalraft, and the machine's header
 *   firmware/     the portable sources
 *   modules/      the core and the machine, as .wasm and as C
 *   earlier/      replaced machines, named as a board's `status` shows them
 */

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { removeTree } from "../../base/file-tree.js";
import { readMachineFile } from "../../wasm-machine/file.js";
import { keepEarlier } from "./earlier.js";
import {
  type ComponentEngine,
  chooseEngine,
  type EngineChoice,
  engineWith,
  readChoice,
  unfitChips,
  writeChoice,
} from "./engine.js";
import { chipsTooSmall, type Interpreter } from "./ram.js";
import type { Pool } from "./room.js";

const EXAMPLE = "firmware/ports/esp-idf";
const SOURCE = `${EXAMPLE}/components/metalraft`;
const PORTABLE = "aead base cmake console core engine flash frame include kv net node settings wasm".split(" ");
const TRANSLATOR = "host/tools/firmware/firmware-wasm2c.mjs";
/** The package's root, as seen from the bundled command, from the sources, and from dist/. */
const PACKAGE_ROOTS = ["../../", "../../../", "../../../../"];
const MANIFEST = "idf_component.yml";
/** The manifest's last dependency. */
const WAMR_DEPENDENCY = /^ {2}espressif\/wasm-micro-runtime:.*/ms;

export interface ComponentOptions {
  readonly name: string;
  readonly bytes: Uint8Array;
  /** The C header of a typed machine. */
  readonly header: string | undefined;
  /** Default: see {@link chooseEngine}. */
  readonly engine: ComponentEngine | undefined;
  /** The first engine to try for a new component. Default: WAMR. */
  readonly firstEngine?: ComponentEngine;
  /** The interpreter that the settings of the component's project give WAMR. */
  readonly interpreter: Interpreter;
  /** The project's memory pool, if its size is to stay. The engine then stays too. */
  readonly keptPool?: Pool | undefined;
  /** Whether the caller knows what the cluster runs. Replacing another machine then needs no warning. */
  readonly knowsCluster?: boolean;
}

export interface WrittenComponent {
  readonly engine: ComponentEngine;
  /** The chips with too little RAM for that engine. */
  readonly unfitChips: readonly string[];
  /** The engine, and the reason if the build has changed it. */
  readonly summary: string;
  readonly warnings: readonly string[];
}

function packageRoot(): string {
  const roots = PACKAGE_ROOTS.map((path) => fileURLToPath(new URL(path, import.meta.url)));
  const root = roots.find((path) => existsSync(join(path, SOURCE, MANIFEST)));
  if (root === undefined) throw new Error("this installation lacks the firmware: install the npm package metalraft");
  return root;
}

const namesIn = (directory: string) => (existsSync(directory) ? readdirSync(directory) : []);

export const exampleDirectory = () => join(packageRoot(), EXAMPLE);

/** The path of a component's machine, or none. */
export function machinesIn(directory: string): string[] {
  const machines = join(directory, "modules/machine");
  return namesIn(machines).flatMap((name) => (name.endsWith(".wasm") ? [join(machines, name)] : []));
}

/**
 * Reads which engine the component in a directory has.
 * @param engine the result if the directory has no component
 */
export function choiceIn(directory: string, engine: ComponentEngine = "wamr"): EngineChoice {
  const kconfig = join(directory, "Kconfig");
  return existsSync(kconfig) ? readChoice(readFileSync(kconfig, "utf8")) : { engine, isFixed: false };
}

function write(file: string, content: string | Uint8Array): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content);
}

/** Leaves out tests. The copies are new files, so ESP-IDF's build sees that they have changed. */
export function copyFiles(from: string, to: string, wanted: RegExp): void {
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (/^test$|_test\.c$/.test(entry.name)) continue;
    if (entry.isDirectory()) copyFiles(source, target, wanted);
    else if (wanted.test(entry.name)) write(target, readFileSync(source));
  }
}

/** @throws {Error} unless the directory is empty, or has a component that may be replaced */
export function checkComponentDirectory(directory: string): void {
  if (directory === "") throw new Error("--component needs a directory, such as components/metalraft");
  if (namesIn(directory).every((name) => name.startsWith("."))) return;
  if (!existsSync(join(directory, "include/metalraft.h")))
    throw new Error("it has other files: give a directory for the component alone, such as components/metalraft");
  if (realpathSync(directory) === realpathSync(join(packageRoot(), SOURCE)))
    throw new Error("it is the source of all components: copy the example to another directory first");
}

/**
 * Removes the generated parts of an earlier component, but keeps its machine.
 * @returns warnings
 */
function removeEarlier(directory: string, bytes: Uint8Array): string[] {
  const warnings: string[] = [];
  for (const file of machinesIn(directory)) {
    warnings.push(...keepEarlier(file, join(directory, "earlier"), readMachineFile(bytes)));
    removeTree(join(directory, "include", `${basename(file)}.h`));
  }
  for (const part of ["firmware", "modules"]) removeTree(join(directory, part));
  return warnings;
}

export function writeComponent(
  directory: string,
  { bytes, engine: wanted, firstEngine, header, interpreter, keptPool, knowsCluster, name }: ComponentOptions,
): WrittenComponent {
  const root = packageRoot();
  const text = (file: string) => readFileSync(join(directory, file), "utf8");
  const content = readMachineFile(bytes);
  const earlier = choiceIn(directory, firstEngine);
  const choice = keptPool && wanted === undefined ? earlier : chooseEngine(content, earlier, wanted, interpreter);
  const { engine } = choice;
  const replaced = removeEarlier(directory, bytes);
  const warnings = knowsCluster ? [] : replaced;

  copyFiles(join(root, SOURCE), directory, /./);
  for (const part of PORTABLE)
    copyFiles(join(root, "firmware", part), join(directory, "firmware", part), /\.([ch]|cmake)$/);
  write(join(directory, "LICENSE"), readFileSync(join(root, "LICENSE")));
  write(join(directory, "Kconfig"), writeChoice(text("Kconfig"), choice));
  if (engine === "wasm2c") write(join(directory, MANIFEST), text(MANIFEST).replace(WAMR_DEPENDENCY, ""));

  const fileName = `${name.replace(/[^\w.-]/g, "_")}.wasm`;
  const [core, machine] = [join(directory, "modules/metalraft.wasm"), join(directory, "modules/machine", fileName)];
  write(core, readFileSync(join(root, "build/metalraft.wasm")));
  write(machine, bytes);
  if (header !== undefined) write(join(directory, "include", `${fileName}.h`), header);
  // Also for WAMR: menuconfig can then change the engine. firmware/cmake/engine.cmake knows these names.
  for (const [number, file] of [core, machine].entries()) {
    const outputs = ["", "_previous"].map((end) => join(directory, `modules/compiled_module_${number}${end}.c`));
    execFileSync(process.execPath, [join(root, TRANSLATOR), file, `mr_compiled_${number}`, ...outputs]);
  }

  const wamr = interpreter === "classic" ? "WAMR classic" : "WAMR";
  const titleOf = (each: ComponentEngine) => (each === "wamr" ? wamr : each);
  const misfit = (each: ComponentEngine, unfit = unfitChips(content, each, interpreter)) =>
    `${titleOf(each)} does not fit ${unfit.join(", ")}`;
  const chips = chipsTooSmall(content, engineWith(engine, interpreter), keptPool?.bytes);
  const fitting = chooseEngine(content, choice, undefined, interpreter).engine;
  if (chips.length > 0 && (fitting !== engine || !keptPool)) {
    const fitsClassic = engine === "wamr" && !keptPool && chipsTooSmall(content, "classic").length === 0;
    const classic = fitsClassic ? ", or choose WAMR's classic interpreter in menuconfig" : "";
    warnings.push(`the engine ${misfit(engine, chips)}: use --engine ${fitting} for those chips${classic}`);
  }
  const reason = wanted === undefined && engine !== earlier.engine ? `, because ${misfit(earlier.engine)}` : "";
  return { engine, unfitChips: chips, summary: `with the engine ${titleOf(engine)}${reason}`, warnings };
}
