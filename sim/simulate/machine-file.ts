/** The file of `metalraft sim --machine`: a module that exports `machine` and the options of `simulate`, by name or as its default export. */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { describeError } from "../../host/base/fs-errors.js";
import type { Machine } from "../../host/machine/machine.js";
import type { SimulateOptions } from "./api.js";
import { resolveBundles } from "./bundles.js";
import { readExamples } from "./examples.js";
import { importModule } from "./import-module.js";
import { checkSimulation, type Simulation, TEST_FIELDS } from "./options.js";

const FORM = "export machine, and perhaps invariants and generate, from a module";
/** Likely misspellings of exports. Unknown exports are ignored, so with one of these every run would pass unchecked. */
const SLIPS = { invariant: "invariants", sometime: "sometimes", atend: "atEnd" };

/**
 * Loads the machine and the options of `simulate` from a module.
 * @param overrides from the command line
 * @throws {Error} that names the file
 */
export async function loadSimulation(
  file: string,
  overrides: Pick<SimulateOptions, "faults" | "members">,
): Promise<Simulation> {
  if (!existsSync(file)) throw new Error(`there is no file ${file}: ${FORM}`);
  try {
    const url = pathToFileURL(resolve(file)).href;
    const module = await importModule(url);
    const main = module["default"] as Partial<Machine> | undefined;
    const exported: Record<string, unknown> = {
      ...(main?.openStore === undefined ? main : { machine: main }),
      ...module,
    };
    if (exported["machine"] === undefined) throw new Error(FORM);
    for (const [slip, name] of Object.entries(SLIPS)) {
      if (exported[name] === undefined && typeof exported[slip] === "object")
        throw new Error(`the export ${slip} would be ignored: rename it to ${name}`);
    }
    const options = Object.fromEntries(
      TEST_FIELDS.flatMap((name) => (exported[name] === undefined ? [] : [[name, exported[name]]])),
    );
    const given = { ...options, ...overrides } as SimulateOptions;
    const simulation = checkSimulation(...(await resolveBundles(exported["machine"] as Machine, given)));
    readExamples(simulation);
    return { ...simulation, machineFile: simulation.machineFile ?? { url, isImplied: true } };
  } catch (error) {
    throw new Error(`${file}: ${describeError(error)}`, { cause: error });
  }
}
