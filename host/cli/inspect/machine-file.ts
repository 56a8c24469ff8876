/** The file of `metalraft inspect --machine`: a bundle, a `.wasm` machine, or a module that exports a machine under any name. */

import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { codeOf, describeError } from "../../base/fs-errors.js";
import { findMachine, loadBundle } from "../../machine/bundle/load.js";
import type { Machine } from "../../machine/machine.js";
import type { DirectoryReader } from "../../member/directory/reader.js";
import { keptBundlesIn } from "../../replica/start/kept-bundles.js";
import type { BundleCode } from "../../replica/state/bundles.js";
import { loadMachine } from "../../wasm-machine/wasm-machine.js";
import { machineKindOf } from "../flags/machine-kind.js";
import { UsageError } from "../process/output.js";

const FORM = "give a bundle, a JavaScript module that exports the machine, or a .wasm file";

/**
 * Loads the machine, and lists the bundles that the directory has kept.
 * @throws {UsageError}
 */
export async function loadCode(
  file: string,
  stored: DirectoryReader,
): Promise<{ machine: Machine; bundles?: BundleCode }> {
  const { bundles: facts, machine: name } = stored.record;
  const given = await loadMachineFile(file, name);
  // A module takes the place of the next bundle.
  const machine = { bundle: "given", ...given };
  const application = given.bundle === undefined ? dirname(file) : file;
  const kept = keptBundlesIn(stored.directory, { application, name });
  if (given.bundle === undefined && kept.digests.length === 0) return { machine: given };
  return { machine, bundles: { ...kept, standIn: facts?.standIn } };
}

async function loadMachineFile(file: string, name: string): Promise<Machine> {
  if (!existsSync(file)) throw new UsageError(`there is no file ${file}: ${FORM}`);
  try {
    const kind = machineKindOf(file);
    if (kind === "bundle") return await loadBundle(file, { application: file, name });
    if (kind === "wasm") return (await loadMachine(file)) as Machine;
    const machine = findMachine(await import(pathToFileURL(resolve(file)).href), name);
    if (machine === undefined) throw new Error(`it exports no machine: ${FORM}`);
    return machine;
  } catch (error) {
    const reason =
      codeOf(error) === "ERR_UNKNOWN_FILE_EXTENSION" ? `this Node cannot load it: ${FORM}` : describeError(error);
    throw new UsageError(`${file}: ${reason}`);
  }
}
