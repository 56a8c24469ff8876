/** Runs an example of the documents as its reader would: beside an installed package, with what it prints compared. */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePort } from "./ports.js";

export const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
/** The port that examples name. */
const PORT = "7001";
/** A bound on hanging, in ms. */
export const EXAMPLE_TIMEOUT = 100_000;

/** What the comments after calls of `console.log` say is printed. */
export function announced(source: string): string {
  return [...source.matchAll(/^console\.log\(.*\); \/\/ (.*)$/gm)].map(([, text]) => text).join("\n");
}

/**
 * Writes files beside an installed package, and runs one of them.
 * @param files by name
 * @returns what it printed
 */
export async function runExample(
  files: ReadonlyMap<string, string>,
  name: string,
  flags: readonly string[] = [],
): Promise<string> {
  const port = await freePort();
  const directory = mkdtempSync(join(tmpdir(), "metalraft-example-"));
  try {
    mkdirSync(join(directory, "node_modules"));
    symlinkSync(ROOT, join(directory, "node_modules", "metalraft"));
    for (const [file, text] of files) writeFileSync(join(directory, file), text.replaceAll(PORT, String(port)));
    const options = { cwd: directory, encoding: "utf8", timeout: EXAMPLE_TIMEOUT } as const;
    return execFileSync(process.execPath, [...flags, name], options).trim();
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
