/** `upgradeFrom` with the directory of a deployed bundle. An upgraded member keeps that bundle's code, exactly as a program keeps its `previous`. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { reasonOf } from "../../host/base/fs-errors.js";
import { isUrl } from "../../host/base/realms.js";
import { MANIFEST } from "../../host/machine/bundle/format.js";
import { loadBundle } from "../../host/machine/bundle/load.js";
import { expectMachine, type Machine } from "../../host/machine/machine.js";
import { expectMigrations } from "../../host/machine/sqlite/schema/migration-list.js";

/**
 * Turns an `upgradeFrom` that names a bundle's directory into an upgrade between loaded machines.
 * @returns the machine and the options of the same upgrade without bundles
 * @throws {RangeError} if real members would not activate the machine
 */
export async function resolveBundleStep<Options extends { readonly upgradeFrom?: unknown }>(
  machine: Machine,
  options: Options,
): Promise<[Machine, Options]> {
  const given = options?.upgradeFrom;
  if (typeof given !== "string" && !isUrl(given)) return [machine, options];
  expectMachine("the first argument of simulate", machine);
  const { name, version } = machine;
  const directory = isUrl(given) ? fileURLToPath(given) : given;
  const { bundle: _, ...previous } = await loadBundle(directory, { application: directory, name }).catch(
    (cause: unknown) => {
      const isBundle = existsSync(join(directory, MANIFEST));
      const hint = isBundle ? "" : ". Give a directory that metalraft bundle has built";
      throw new RangeError(`upgradeFrom is no usable bundle: ${reasonOf(cause)}${hint}`, { cause });
    },
  );
  expectMigrations(machine.migrations, previous.migrations);
  // Other code under the same version takes the state as it is.
  const { migrate: __, ...edited } = machine;
  const next = version === previous.version ? { ...edited, version: version + 1 } : machine;
  return [
    { ...next, previous },
    { ...options, upgradeFrom: previous },
  ];
}
