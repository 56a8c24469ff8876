/**
 * Finds the packages that stay outside a bundle. Node resolves a `require` from any directory, but an `import` only from the calling
 * module. So this file reads a package's `exports` itself: many packages have one module for `import`, and another for `require`.
 */

import { existsSync, readFileSync, realpathSync } from "node:fs";
import { join, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { createRequire } from "../../base/create-require.js";
import { codeOf } from "../../base/fs-errors.js";

export type ImportKind = "import" | "require";

/** The package's name in an import specifier: "@scope/name" for "@scope/name/file.js". */
export function packageNameOf(specifier: string): string {
  return /^(@[^/]+\/)?[^/]+/.exec(specifier)?.[0] ?? specifier;
}

/** The package.json in a directory; undefined if there is none. */
export function readPackage(directory: string): Record<string, unknown> | undefined {
  const file = join(directory, "package.json");
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8").trim()) : undefined;
}

/** Looks a key such as "./locale/de" or "#db" up in the field `exports` or `imports` of a package. */
export function mapSubpath(field: unknown, key: string, kind: ImportKind): string | undefined {
  const entries = Object.entries(Object(field)).filter(([pattern]) => /^[.#]/.test(pattern));
  if (entries.length === 0) return key === "." ? targetOf(field, kind) : undefined;
  const exact = entries.find(([pattern]) => pattern === key);
  if (exact !== undefined) return targetOf(exact[1], kind);
  // The pattern with the longest prefix wins.
  for (const [pattern, value] of entries.sort(([a], [b]) => b.indexOf("*") - a.indexOf("*") || b.length - a.length)) {
    const [prefix = "", suffix] = pattern.split("*");
    if (suffix !== undefined && key.startsWith(prefix) && key.endsWith(suffix))
      return targetOf(value, kind)?.replaceAll("*", () => key.slice(prefix.length, key.length - suffix.length));
  }
  return undefined;
}

function targetOf(value: unknown, kind: ImportKind): string | undefined {
  if (typeof value === "string") return value;
  return Object.entries(value ?? {})
    .filter(([condition]) => Array.isArray(value) || [kind, ...conditionsOfProcess()].includes(condition))
    .map(([, each]) => targetOf(each, kind))
    .find((target) => target !== undefined);
}

function conditionsOfProcess(): string[] {
  const flags = [...process.execArgv, process.env["NODE_OPTIONS"]].join(" ");
  return [
    ...["default", "node", "node-addons"],
    ...["bun", "deno"].filter((runtime) => runtime in process.versions),
    ...(Reflect.get(process.features, "require_module") === true ? ["module-sync"] : []),
    ...[...flags.matchAll(/(?:--conditions|-C)[= ]([\w-]+)/g)].map(([, name = ""]) => name),
  ];
}

export class ApplicationPackages {
  readonly #require: NodeJS.Require;

  /** @param directory any directory of the application */
  constructor(private readonly directory: string) {
    this.#require = requireIn(directory);
  }

  /** The file of a module, or the name of one of Node's own. */
  locate(specifier: string, kind: ImportKind = "require"): string {
    for (const directory of this.#startingPoints(packageNameOf(specifier))) {
      const require = requireIn(directory);
      try {
        return (kind === "import" ? findExport(directory, specifier) : undefined) ?? require.resolve(specifier);
      } catch (error) {
        if (codeOf(error) !== "MODULE_NOT_FOUND") throw error;
      }
    }
    const message = `the package "${specifier}" is not part of the bundle, and is not installed in or above ${resolve(this.directory)} or the working directory: install it there`;
    throw Object.assign(new Error(message), { code: "MODULE_NOT_FOUND" });
  }

  require(specifier: string): unknown {
    return this.#require(this.locate(specifier));
  }

  /** Resolves to the namespace of an ES module, or to the exports of a CommonJS module. */
  async import(specifier: string): Promise<object> {
    const file = this.locate(specifier, "import");
    if (file.endsWith(".json")) return this.#require(file);
    const namespace = await import(/* webpackIgnore: true */ /* @vite-ignore */ pathToFileURL(file).href);
    return this.#require.cache[file]?.exports ?? namespace;
  }

  /** Whether this process has loaded the module with `require`. */
  isRequired(specifier: string): boolean {
    try {
      return this.locate(specifier) in this.#require.cache;
    } catch {
      return false;
    }
  }

  *#startingPoints(name: string): Iterable<string> {
    yield this.directory;
    yield ".";
    // A standalone build of Next.js with pnpm links a package only under another name, but the server has loaded it by now.
    const part = `${sep}${join("node_modules", name)}${sep}`;
    const loaded = Object.keys(this.#require.cache).find((file) => file.includes(part));
    if (loaded !== undefined) yield loaded.slice(0, loaded.lastIndexOf(part) + 1);
  }
}

function requireIn(directory: string): NodeJS.Require {
  return createRequire(resolve(directory, "index.js"));
}

/** The directory of a package, as the modules in `from` see it; undefined if it is not installed for them. */
export function findPackage(name: string, from: string): string | undefined {
  const require = requireIn(from);
  if ("pnp" in process.versions) {
    // Yarn's Plug'n'Play has no node_modules directories.
    try {
      return require("pnpapi").resolveToUnqualified(name, resolve(from) + sep) ?? undefined;
    } catch (error) {
      if (codeOf(error) !== "MODULE_NOT_FOUND") throw error;
    }
  }
  return require.resolve
    .paths(name)
    ?.map((modules) => join(modules, name))
    .find(existsSync);
}

/** The file that a package's `exports` give to an `import`. */
function findExport(from: string, specifier: string): string | undefined {
  const name = packageNameOf(specifier);
  const directory = findPackage(name, from);
  if (directory === undefined) return undefined;
  const target = mapSubpath(readPackage(directory)?.["exports"], `.${specifier.slice(name.length)}`, "import");
  return target === undefined ? undefined : realpathSync(join(directory, target));
}
