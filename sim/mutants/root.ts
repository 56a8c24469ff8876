/** Finds the root of the sources, from which mutants are made. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/** The ways to the repository's root: from sim/mutants/ of the sources, and from dist/sim/mutants/. */
const CANDIDATES = ["../../", "../../../"];

/**
 * The root directory of the checkout that this module belongs to.
 * @throws {Error} in an installed package, which has no sources
 */
export function rootOfSources(): string {
  const paths = CANDIDATES.map((candidate) => fileURLToPath(new URL(candidate, import.meta.url)));
  const found = paths.find((path) => existsSync(join(path, "assembly/index.ts")));
  if (found === undefined) throw new Error(`no sources at ${paths.join(" nor at ")}: mutants need a checkout`);
  return found;
}
