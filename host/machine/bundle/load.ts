/** Runs the code of a bundle. It may lie in a data directory, far from the application's packages, so it gets those from its caller. */

import nodeCrypto from "node:crypto";
import Module, { isBuiltin } from "node:module";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { createRequire } from "../../base/create-require.js";
import { describeError } from "../../base/fs-errors.js";
import { defineDurableMachine } from "../durable.js";
import { InputError } from "../inputs.js";
import type { Machine } from "../machine.js";
import { defineMachine } from "../plain.js";
import { DataError } from "../plain-data.js";
import { sqliteStore } from "../sqlite/store.js";
import { type Bundle, BundleError, CODE, INCLUDED, readBundle } from "./format.js";
import { ApplicationPackages, type ImportKind } from "./packages.js";
import { acceptingPins, checkPool, createStandIn } from "./stand-ins.js";

/** The argument of the function in machine.cjs. Bundles are stored, so later releases must keep all of it. */
interface Outside {
  /** Loads a module that is not in the bundle. */
  require(name: string, kind?: ImportKind): unknown;
  /** The `import.meta` of a module, by its path within the project. */
  meta(path: string): { url: string; filename: string; dirname: string; resolve(specifier: string): string };
  /** Replaces `Date`, `Math` and `crypto` for one use; see rewrite.ts. */
  standIn<Value>(value: Value): Value;
  /** The same function, under the name that bundles of 3.0.0 call too. */
  guard<Value>(value: Value): Value;
  checkPool(): void;
}

/** The function in machine.cjs. It returns the exports of the machine's module. */
interface Code {
  (outside: Outside): Promise<Record<string, unknown>>;
  readonly imports?: Imports;
  /** Set if the code calls {@link Outside.standIn}. */
  readonly acceptsPins?: true;
  /** Set if the release that has built the code knows `ClusterVersion.EXACT`. */
  readonly isExact?: true;
}

/** The property `imports` of the function in machine.cjs: the outside modules to load before the code runs. */
export interface Imports {
  readonly specifiers: readonly string[];
  /** Whether the sources are ES modules. Otherwise, the application's compiler may have turned each `import` into a `require`. */
  readonly isModule: boolean;
}

const KEEP_HINT =
  "That bundle runs until the next one is active. Bring back the environment variable or package that it needs, and keep it for one more release";
const LIBRARY = ["metalraft", "metalraft/replica"];
/** The library's exports that a bundle gets from the copy that runs it. A bundled server may have no other copy. */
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
  /** The machine's name, if the bundle exports several. See {@link findMachine}. */
  readonly name?: string | undefined;
  /** Set for the bundle of an earlier release, which the application's present environment may no longer suit. */
  readonly isEarlier?: boolean | undefined;
}

/** A bundle's files are intact, but its code fails. Another copy of it would fail too. */
export class BundleLoadError extends BundleError {}

/**
 * Checks a bundle's files, and then runs its code.
 * @throws {BundleError} which is a {@link BundleLoadError} if the code fails
 */
export async function loadBundle(directory: string, options: LoadOptions): Promise<Machine> {
  return runBundle(await readBundle(directory), directory, options);
}

/**
 * Runs the code of a bundle that the caller has just checked in this directory, or written to it.
 * @throws {BundleLoadError}
 */
export async function runBundle({ digest, files }: Bundle, directory: string, options: LoadOptions): Promise<Machine> {
  const { application, isEarlier = false, name } = options;
  const text = new TextDecoder().decode(files.get(CODE));
  const entryPoints = LIBRARY.filter((each) => text.includes(`require("${each}")`));
  // Some packages that check the environment end the process instead of throwing.
  const explainExit = (status: number) => {
    if (status !== 0)
      console.error(`metalraft: the process has ended while bundle ${digest} was loading. ${KEEP_HINT}`);
  };
  if (isEarlier) process.once("exit", explainExit);
  try {
    const code = compile(resolve(directory, CODE));
    const machine = findMachine(await run(code, resolve(directory), application, entryPoints), name);
    if (machine === undefined) throw new Error("it exports no machine: export the result of defineMachine()");
    const pinned = code.acceptsPins ? acceptingPins(machine) : machine;
    return { ...pinned, bundle: digest, isEarlierBundle: code.isExact !== true };
  } catch (cause) {
    const hint = isEarlier ? `. ${KEEP_HINT}` : "";
    throw new BundleLoadError(`the code of bundle ${digest} does not load: ${describeError(cause)}${hint}`, { cause });
  } finally {
    process.off("exit", explainExit);
  }
}

/** Finds the machine among a module's exports. Of several, it takes the newest version of the one called `name`. */
export function findMachine(module: Readonly<Record<string, unknown>>, name?: string): Machine | undefined {
  const machines = [module["machine"], module["default"], ...Object.values({ ...Object(module["default"]), ...module })]
    .filter((value): value is Machine => typeof Object(value).openStore === "function")
    .sort((a, b) => b.version - a.version);
  return machines.find((each) => each.name === name) ?? machines[0];
}

/** Runs a bundle's code, and returns its exports. `entryPoints` are those of this package that it imports. */
async function run(
  code: Code,
  directory: string,
  application: string,
  entryPoints: readonly string[],
): Promise<Record<string, unknown>> {
  const packages = new ApplicationPackages(application);
  const nodeModule = withPackages(packages);
  const replaced = new Map<string, object>([
    ["module", nodeModule],
    ["node:module", nodeModule],
  ]);
  const standIn = createStandIn();
  // A named import reads a copy of the module's exports.
  if (code.acceptsPins) for (const name of ["crypto", "node:crypto"]) replaced.set(name, standIn(nodeCrypto));
  // Before Node 22, `require` cannot load this package.
  for (const name of entryPoints)
    replaced.set(name, { ...(await packages.import(name).catch(() => undefined)), ...DEFINITIONS });
  const imported = await preload(packages, code.imports);
  return code({
    standIn,
    guard: standIn,
    checkPool,
    require(name, kind) {
      const getImported = kind === "import" ? imported.get(name) : undefined;
      return getImported?.() ?? replaced.get(name) ?? packages.require(name);
    },
    meta(path) {
      const filename = join(directory, INCLUDED, path);
      const url = pathToFileURL(filename).href;
      const resolve = (specifier: string) => {
        if (/^(\.|\/|\w+:)/.test(specifier)) return new URL(specifier, url).href;
        return isBuiltin(specifier) ? `node:${specifier}` : pathToFileURL(packages.locate(specifier, "import")).href;
      };
      return { url, filename, dirname: dirname(filename), resolve };
    },
  });
}

function compile(path: string): Code {
  // Stack traces then name the sources. Node reads only the maps of modules that are loaded afterwards.
  process.setSourceMapsEnabled?.(true);
  const require = createRequire(path);
  const file = require.resolve(path);
  // A later build may have replaced the file.
  delete require.cache[file];
  return require(file);
}

/** Loads a bundle's outside modules. A failure is thrown only when the code reaches that import: it may be optional. */
async function preload(
  packages: ApplicationPackages,
  { isModule, specifiers }: Imports = { specifiers: [], isModule: false },
): Promise<Map<string, () => object>> {
  const modules = new Map<string, () => object>();
  for (const name of specifiers.filter((each) => isModule || !packages.isRequired(each))) {
    try {
      const module = await packages.import(name);
      modules.set(name, () => module);
    } catch (error) {
      modules.set(name, () => {
        throw error;
      });
    }
  }
  return modules;
}

/** `node:module` as the bundle sees it: a `require` from `createRequire` also finds the application's packages. */
function withPackages(packages: ApplicationPackages): object {
  const create = (from: string | URL) => {
    const require = createRequire(from);
    const resolve: (name: string, options?: { paths?: string[] }) => string = (name, options) => {
      try {
        return require.resolve(name, options);
      } catch (error) {
        if (name.startsWith(".")) throw error;
        return packages.locate(name);
      }
    };
    Object.assign(resolve, require.resolve);
    return Object.assign((name: string) => require(resolve(name)), require, { resolve });
  };
  return new Proxy(Module, { get: (target, key) => (key === "createRequire" ? create : Reflect.get(target, key)) });
}
