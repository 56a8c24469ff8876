/** The releases of Bun and Deno that have known faults. */

import { warn } from "./warning.js";

export const BUN_HINT = "use Bun 1.5 or newer";

const warned = new Set<string>();

/** Whether this process runs on a release of Bun or Deno that is older than the given one. */
export function runsBefore(runtime: "bun" | "deno", release: string): boolean {
  const version = process.versions[runtime];
  return version !== undefined && version.localeCompare(release, "en", { numeric: true }) < 0;
}

/** Warns of a fault of the runtime, once in a process. */
export function warnOfRuntime(message: string): void {
  if (!warned.has(message)) warn("old-runtime", message);
  warned.add(message);
}
