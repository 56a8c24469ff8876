/** A command's output: results on standard output, progress and errors on standard error. */

import { existsSync, fstatSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Writable } from "node:stream";
import { fileURLToPath } from "node:url";
import { codeOf, describeFileError, describeUncaughtFileError, reasonOf } from "../../base/fs-errors.js";
import { sentence, UsageError } from "../../base/usage-error.js";

export { sentence, UsageError };

/** The name of curl in commands that are printed. In Windows PowerShell, `curl` is another command with other flags. */
export const CURL = process.platform === "win32" ? "curl.exe" : "curl";

let results: Writable = process.stdout;

/** Writes results as they are. All of a command's standard output goes through this function. */
export function sayRaw(bytes: Uint8Array | string, done?: (error: Error | null | undefined) => void): void {
  results.write(bytes, done);
}

/** Writes a line of results. */
export function say(line: string): void {
  sayRaw(`${line}\n`);
}

/** Writes a line of progress. */
export function tell(line: string): void {
  process.stderr.write(`metalraft: ${line}\n`);
}

/** Writes the one JSON object that ends the standard output of a command with --json. */
export function sayJson(value: unknown): void {
  say(JSON.stringify(value));
}

/** Says why a command failed: to people on standard error and, with --json, as the object that ends standard output. */
export function sayFailure(error: unknown, asJson: boolean, explain = (message: string) => message): void {
  const kind = error instanceof UsageError ? error.kind : "failed";
  const message = explain(describeUncaughtFileError(error, "try again") ?? reasonOf(error));
  tell(message);
  if (asJson) sayJson({ error: kind, message });
}

/**
 * Makes the process fail if a part of its results cannot be written. The command is still carried out, so it is never
 * cut off in the middle of a change. A reader that stops early, as `head` does, is no failure, and neither is lost
 * progress.
 */
export function guardOutput(): void {
  let hasFailed = false;
  // Windows reports a full disk as an error, and under Wine, fstat fails for a redirected output.
  // Without `bigint`, the result for a pipe stays in a buffer of Node 20, which then stops resolving symbolic links.
  if (process.platform !== "win32" && fstatSync(process.stdout.fd, { bigint: true }).isFile())
    results = new Writable({ write: writeWhole });
  process.stderr.on("error", () => undefined);
  results.on("error", (error) => {
    if (codeOf(error) === "EPIPE" || hasFailed) return;
    hasFailed = true;
    tell(describeFileError("write", "the output", error));
    process.once("exit", () => (process.exitCode = 1));
  });
}

/** Writes to a file. `process.stdout` ignores a short write, which is how a disk reports that it has just filled up. */
function writeWhole(chunk: Buffer, _: unknown, done: (error?: Error) => void): void {
  try {
    writeFileSync(process.stdout.fd, chunk);
  } catch (error) {
    done(error as Error);
    return;
  }
  done();
}

/** package.json, relative to host/cli/ of the sources and to dist/host/cli/ of the package. */
const MANIFESTS = ["../../../package.json", "../../../../package.json"];

/** The root of the clone, or of the installed package. */
export function packageDirectory(): string {
  const manifest = MANIFESTS.map((path) => fileURLToPath(new URL(path, import.meta.url))).find(existsSync);
  if (manifest === undefined) throw new Error("package.json of metalraft is missing: install the package again");
  return dirname(manifest);
}

/** The version of this package. */
export function packageVersion(): string {
  return JSON.parse(readFileSync(join(packageDirectory(), "package.json"), "utf8")).version;
}
