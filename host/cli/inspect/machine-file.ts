/** The file of `metalraft inspect --machine`: a `.wasm` machine, or a module that exports a machine under any name. */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { codeOf, reasonOf } from "../../base/fs-errors.js";
import type { Machine } from "../../machine/machine.js";
import { loadMachine } from "../../wasm-machine/wasm-machine.js";
import { UsageError } from "../process/output.js";

const FORM = "give a JavaScript module that exports the machine, or a .wasm file";

/**
 * @param name of several exported machines, the newest version of this one is taken
 * @throws {UsageError}
 */
export async function loadMachineFile(file: string, name: string): Promise<Machine> {
  if (!existsSync(file)) throw new UsageError(`there is no file ${file}: ${FORM}`);
  try {
    if (/\.wasm$/i.test(file)) return (await loadMachine(file)) as Machine;
    const module = await import(pathToFileURL(resolve(file)).href);
    const machines = [module.machine, module.default, ...Object.values({ ...module.default, ...module })]
      .filter((value): value is Machine => typeof value?.openStore === "function")
      .sort((a, b) => b.version - a.version);
    const machine = machines.find((each) => each.name === name) ?? machines[0];
    if (machine === undefined) throw new Error(`it exports no machine: ${FORM}`);
    return machine;
  } catch (error) {
    const reason =
      codeOf(error) === "ERR_UNKNOWN_FILE_EXTENSION" ? `this Node cannot load it: ${FORM}` : reasonOf(error);
    throw new UsageError(`${file}: ${reason}`);
  }
}
