/** Runs the code of a bundle. It may lie in a data directory, far from the application's packages, so it gets those from its caller. */

import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { codeOf, reasonOf } from "../../base/fs-errors.js";
import { defineDurableMachine } from "../durable.js";
import { InputError } from "../inputs.js";
import type { Machine } from "../machine.js";
import { defineMachine } from "../plain.js";
import { DataError } from "../plain-data.js";
import { sqliteStore } from "../sqlite/store.js";
import { BundleError, CODE, INCLUDED, readBundle } from "./format.js";

/** The argument of the function in machine.cjs. Bundles are stored, so later releases must keep all of it. */
interface Outside {
  /** Loads a module that is not in the bundle. */
  require(name: string): unknown;
  /** The `import.meta` of a module, by its path within the project. */
  meta(path: string): { url: string; filename: string; dirname: string };
}

const LIBRARY = ["metalraft", "metalraft/replica"];
/** A machine must come from the copy of this library that runs it. In a bundled server, no other copy may be installed. */
const DEFINITIONS = {
  DataError,
  InputError,
  defineDurableMachine,
  defineMachine,
  sqliteStore,
  startReplica() {
    throw new Error("it calls startReplica(): move the machine into a module of its own");
  },
};

export interface LoadOptions {
  /** A directory of the application, from which its packages are found. */
  readonly application: string;
  /** See {@link findMachine}. */
  readonly name?: string | undefined;
}

/**
 * Checks a bundle's files, and then runs its code.
 * @throws {BundleError}
 */
export async function loadBundle(directory: string, { application, name }: LoadOptions): Promise<Machine> {
  const { digest, files } = await readBundle(directory);
  const code = new TextDecoder().decode(files.get(CODE));
  const entryPoints = LIBRARY.filter((each) => code.includes(`require("${each}")`));
  try {
    const machine = findMachine(await run(resolve(directory), application, entryPoints), name);
    if (machine === undefined) throw new Error("it exports no machine");
    return { ...machine, bundle: digest };
  } catch (cause) {
    throw new BundleError(`the code of bundle ${digest} does not load: ${reasonOf(cause)}`, { cause });
  }
}

/** @param name of several exported machines, the newest version of this one is taken */
export function findMachine(module: Readonly<Record<string, unknown>>, name?: string): Machine | undefined {
  const machines = [module["machine"], module["default"], ...Object.values({ ...Object(module["default"]), ...module })]
    .filter((value): value is Machine => typeof Object(value).openStore === "function")
    .sort((a, b) => b.version - a.version);
  return machines.find((each) => each.name === name) ?? machines[0];
}

/** @param entryPoints those of this package that the code imports */
async function run(
  directory: string,
  application: string,
  entryPoints: readonly string[],
): Promise<Record<string, unknown>> {
  const require = createRequire(join(resolve(application), CODE));
  const locate = (name: string) => {
    try {
      return require.resolve(name);
    } catch (error) {
      if (codeOf(error) !== "MODULE_NOT_FOUND") throw error;
    }
    try {
      return createRequire(resolve(CODE)).resolve(name);
    } catch {
      const message = `the package "${name}" is not part of the bundle, and is not installed: install it in the application`;
      throw Object.assign(new Error(message), { code: "MODULE_NOT_FOUND" });
    }
  };
  const installed = async (name: string) =>
    import(/* webpackIgnore: true */ /* @vite-ignore */ pathToFileURL(locate(name)).href);
  // Before Node 22, `require` cannot load this package.
  const library = new Map<string, object>();
  for (const name of entryPoints)
    library.set(name, { ...(await installed(name).catch(() => undefined)), ...DEFINITIONS });
  const outside: Outside = {
    require: (name) => library.get(name) ?? require(locate(name)),
    meta(path) {
      const filename = join(directory, INCLUDED, path);
      return { url: pathToFileURL(filename).href, filename, dirname: dirname(filename) };
    },
  };
  // Stack traces then name the sources. Node reads only the maps of modules that are loaded afterwards.
  process.setSourceMapsEnabled?.(true);
  const file = require.resolve(join(directory, CODE));
  // A later build may have replaced the file.
  delete require.cache[file];
  return require(file)(outside);
}
