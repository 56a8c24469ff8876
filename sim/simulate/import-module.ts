/** Imports the user's module in a worker thread. */

import { pathToFileURL } from "node:url";
import { createRequire } from "../../host/base/create-require.js";
import { codeOf, reasonOf } from "../../host/base/fs-errors.js";

const TYPESCRIPT = /\.[cm]?tsx?$/;
/** Matches Node's error codes for TypeScript that it cannot strip, or whose imports need a loader. */
const NEEDS_LOADER = /^ERR_(UNKNOWN_FILE_EXTENSION|MODULE_NOT_FOUND|UNSUPPORTED)/;

/** Imports the user's module. Its error gets a hint if it is TypeScript that nothing here can load. */
export async function importModule(url: string): Promise<Record<string, unknown>> {
  const isTypeScript = TYPESCRIPT.test(url);
  if (isTypeScript) await registerTsx(url);
  try {
    return await import(url);
  } catch (cause) {
    if (!isTypeScript || !NEEDS_LOADER.test(codeOf(cause) ?? "")) throw cause;
    throw new Error(`${reasonOf(cause)}. For TypeScript, install tsx or give the compiled JavaScript`, { cause });
  }
}

/** Registers tsx in this thread, if installed. Threads inherit most loaders, but not `--import tsx`. */
async function registerTsx(url: string): Promise<void> {
  const require = createRequire(url);
  let manifest: string;
  try {
    manifest = require.resolve("tsx/package.json");
  } catch {
    return;
  }
  // `import` cannot resolve a name from another directory, and the build for `require` cannot register this half.
  const api = new URL(require(manifest).exports["./esm/api"].import.default, pathToFileURL(manifest));
  (await import(api.href)).register();
  require("tsx/cjs/api").register();
}
