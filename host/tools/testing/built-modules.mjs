/**
 * A vitest plugin that makes tests import the built modules in place of their sources. So they test the shipped code,
 * which Node also runs faster than vitest's transformed sources.
 */

import { existsSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import { ROOT } from "../process.mjs";

/** Set for a run that follows a build. Started by hand, vitest tests the sources. */
export const BUILT_VARIABLE = "METALRAFT_BUILT";
const SHIPPED = /^(host|sim)[\\/]/;

/**
 * Matches the ids of built modules, which vitest leaves to Node. The directories above the checkout do not count,
 * because one of them may be named `build`, too.
 */
export function builtFiles(root = ROOT) {
  const checkout = root.replaceAll(sep, "/").replace(/[^\w/]/g, "\\$&");
  return new RegExp(`^(${checkout}|(?!${checkout}))(.*/)?(dist|build)/`, "i");
}

/** @returns {import("vite").Plugin[]} */
export function builtModules() {
  if (process.env[BUILT_VARIABLE] === undefined) return [];
  return [
    {
      name: "built-modules",
      enforce: "pre",
      resolveId(source, importer) {
        if (importer === undefined || !source.startsWith(".") || !source.endsWith(".js")) return null;
        const module = relative(ROOT, resolve(dirname(importer), source));
        // Vite's ids have forward slashes on Windows, too.
        const built = join(ROOT, "dist", module).replaceAll(sep, "/");
        return SHIPPED.test(module) && existsSync(built) ? { id: built, external: true } : null;
      },
    },
  ];
}
