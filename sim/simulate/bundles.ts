/** The options that name a bundle's directory. An upgraded member keeps the code of `upgradeFrom`, as a program keeps its `previous`. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { kindOf } from "../../host/base/checks.js";
import { reasonOf } from "../../host/base/fs-errors.js";
import { isUrl } from "../../host/base/realms.js";
import { MANIFEST } from "../../host/machine/bundle/format.js";
import { loadBundle } from "../../host/machine/bundle/load.js";
import { expectMachine, type Machine } from "../../host/machine/machine.js";
import { expectMigrations } from "../../host/machine/sqlite/schema/migration-list.js";
import { findDifference } from "../../host/replica/start/kept-bundles.js";

type Given = { readonly bundle?: unknown; readonly upgradeFrom?: unknown };

/**
 * Loads the bundles that `bundle` and `upgradeFrom` name.
 * @returns the machine and the options of the same test, with loaded machines
 * @throws {RangeError} if real members would not start or activate the machine
 */
export async function resolveBundles<Options extends Given>(
  imported: Machine,
  options: Options,
): Promise<[Machine, Options]> {
  expectMachine("the first argument of simulate", imported);
  const { bundle, upgradeFrom } = options ?? {};
  const machine = bundle === undefined ? imported : await load("bundle", bundle, imported.name);
  const difference = findDifference(imported, machine);
  if (difference !== undefined) throw new RangeError(`bundle is not of this machine: ${difference}. Build it again`);
  if (typeof upgradeFrom !== "string" && !isUrl(upgradeFrom)) return [machine, options];
  const { name, version } = machine;
  const previous = await load("upgradeFrom", upgradeFrom, name);
  expectMigrations(machine.migrations, previous.migrations);
  // Other code under the same version takes the state as it is.
  const { migrate: __, ...edited } = machine;
  const next = version === previous.version ? { ...edited, version: version + 1 } : machine;
  return [
    { ...next, previous },
    { ...options, upgradeFrom: previous },
  ];
}

async function load(option: string, given: unknown, name: string): Promise<Machine> {
  const hint = "Give a directory that metalraft bundle has built";
  if (typeof given !== "string" && !isUrl(given)) throw new TypeError(`${option} is ${kindOf(given)}. ${hint}`);
  const directory = isUrl(given) ? fileURLToPath(given) : given;
  const { bundle: _, ...machine } = await loadBundle(directory, { application: directory, name }).catch(
    (cause: unknown) => {
      const end = existsSync(join(directory, MANIFEST)) ? "" : `. ${hint}`;
      throw new RangeError(`${option} is no usable bundle: ${reasonOf(cause)}${end}`, { cause });
    },
  );
  return machine;
}
