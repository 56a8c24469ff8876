/** The process in which `metalraft bundle` runs a new bundle as a member will. Its one argument is a {@link CheckRequest} as JSON. */

import { readFileSync, unlinkSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { codeOf, describeError } from "../../base/fs-errors.js";
import { isInstance } from "../../base/realms.js";
import type { Machine } from "../machine.js";
import { BundleError, CODE } from "./format.js";
import { loadBundle } from "./load.js";

/** The time in which a worker thread or a timer of the bundle can still fail the check. */
const GRACE_MS = 2000;
/** The length to which an error's text is cut: a driver without its binary lists every path that it has tried. */
const MAX_REASON_LENGTH = 200;
/** Matches the errors of Node, native loaders and SQLite that mean a missing database driver. Many have no code. */
const MISSING_DRIVER = /MODULE_NOT_FOUND|UNKNOWN_BUILTIN|DLOPEN|NODE_MODULE_VERSION|bindings file|native (build|bind)/;
const MISSING_FILE = /ENOENT|EACCES|no such file|unable to open database|directory does not exist|could not be found/i;
/** Matches the errors of JavaScript and SQLite that a missing environment variable cannot explain. */
const TYPO = /is not a (function|constructor)|syntax error|no such (table|column)/;
/** Matches the variables whose value can be guessed. A dummy for a secret or a URL may fail just as no value does. */
const SWITCH = /^(NODE_ENV|CI|(\w+_)?(DEBUG|VERBOSE|TRACE))$/;

export interface CheckRequest {
  readonly bundle: string;
  readonly application: string;
  /** A directory for the database of `initial`. Without it, `initial` does not run. */
  readonly scratch: string | undefined;
  /** The file that receives the {@link CheckReport}. */
  readonly report: string;
  /** With "watched", a proxy replaces `process.env`, and records the reads of unset variables. */
  readonly environment: "watched" | "plain";
}

/** The result of checking a bundle. `openFailure` is why the database did not open here; on a member, it may. */
export type CheckReport =
  | {
      readonly name: string;
      readonly version: number;
      readonly isWasm: boolean;
      readonly openFailure?: string;
      /** Set if only unset switches excuse `openFailure`, and the error names none of them. */
      readonly unproven?: { readonly variables: readonly string[]; readonly failure: string };
    }
  | { readonly failure: string; readonly code?: string | undefined; readonly step?: Step | undefined };

type Step = "opening the database" | "initial()";

const request: CheckRequest = JSON.parse(process.argv.pop() ?? "");
const { application, bundle, report, scratch } = request;
const environment = process.env;
const unsetReads = new Set<string>();
let isEnvironmentCopied = request.environment === "plain";

function finish(result: CheckReport): never {
  writeFileSync(report, JSON.stringify(result));
  // After a failure, the bundle's exit handlers may wait for a worker thread that has died.
  if ("failure" in result) process.kill(process.pid, "SIGKILL");
  process.exit();
}

function fail(error: unknown, step?: Step): never {
  const cause = error instanceof BundleError ? (error.cause ?? error) : error;
  finish({ failure: describeError(cause), code: codeOf(cause), step });
}

function lacksDriverOrFile(error: unknown): boolean {
  const text = `${codeOf(error)} ${codeOf(Object(error).cause)} ${describeError(error)}`;
  return MISSING_DRIVER.test(text) || MISSING_FILE.test(text);
}

/** Records the reads of unset environment variables. No search of the code could find all such reads. */
function watchEnvironment(): void {
  const noted = (name: string | symbol) => {
    if (typeof name === "string" && !environment[name]) unsetReads.add(name);
    return name;
  };
  process.env = new Proxy(environment, {
    get: (_, name) => Reflect.get(environment, noted(name)),
    has: (_, name) => noted(name) in environment,
    getOwnPropertyDescriptor: (_, name) => Reflect.getOwnPropertyDescriptor(environment, noted(name)),
    ownKeys() {
      isEnvironmentCopied = true;
      return Reflect.ownKeys(environment);
    },
    set: (_, name, value) => Reflect.set(environment, name, value),
  });
  syncBuiltinESMExports();
}

/** The unset environment variables that may explain an error, as in a build stage without secrets. */
function missingVariables(error: unknown): string[] {
  const text = describeError(error);
  if (isInstance(error, ReferenceError) || TYPO.test(`${codeOf(error)} ${text}`)) return [];
  // Node and packages read many optional variables. esbuild starts each module with a comment that has its path.
  const modules = readFileSync(join(bundle, CODE), "utf8").split(/^\/\/ /m);
  const ownCode = modules.filter((code) => !/^.*node_modules\//.test(code));
  const words = new Set([text, ...ownCode].join(" ").match(/\w+/g));
  // The reads of a copy are invisible, so only the error can name its variables.
  const ofCopy = isEnvironmentCopied ? (text.match(/\b[A-Z][A-Z\d_]+\b/g) ?? []) : [];
  return [...new Set([...unsetReads, ...ofCopy])].filter((name) => words.has(name) && !environment[name]);
}

/** Resolves when nothing is left to run, or when the time is over. A worker thread gets the whole time, counted from its start. */
function settled(workers: readonly Promise<unknown>[]): Promise<unknown> {
  return new Promise((resolve) => {
    process.once("beforeExit", resolve);
    void Promise.all(workers).then(() => {
      const timer = setTimeout(resolve, GRACE_MS);
      if (workers.length === 0) timer.unref();
    });
  });
}

/** Runs the `initial` of a loaded bundle in a scratch database, if it has one, and returns the report. */
async function tryInitial(machine: Machine): Promise<CheckReport> {
  const { codeDigest, fingerprint, name, version } = machine;
  const passed = { name, version, isWasm: (fingerprint ?? codeDigest) !== undefined };
  if (scratch === undefined) return passed;
  let isOpening = false;
  const beforeOpening = async () => {
    isOpening = true;
    // A driver that was built for another Node may crash.
    writeFileSync(report, JSON.stringify({ ...passed, openFailure: "the process ends or hangs while it opens" }));
    return scratch;
  };
  const afterOpening = () => {
    isOpening = false;
    unlinkSync(report);
  };
  try {
    await machine.initialColumns?.(beforeOpening, afterOpening);
    return passed;
  } catch (error) {
    if (!isOpening) fail(error, "initial()");
    const missing = lacksDriverOrFile(error) ? undefined : missingVariables(error);
    if (missing?.length === 0) fail(error, "opening the database");
    afterOpening();
    const reason = describeError(error, MAX_REASON_LENGTH).replace(/\s+/g, " ");
    if (missing === undefined) return { ...passed, openFailure: reason };
    const failure = describeError(error);
    const excused = { ...passed, openFailure: `${reason}; unset: ${missing.join(", ")}` };
    const isTestable = !isEnvironmentCopied && missing.every((name) => SWITCH.test(name) && !failure.includes(name));
    return isTestable ? { ...excused, unproven: { variables: missing, failure } } : excused;
  }
}

const workers: Promise<unknown>[] = [];
process.on("uncaughtException", (error) => fail(error));
process.on("worker", (worker) => {
  worker.ref();
  workers.push(new Promise((resolve) => worker.once("online", resolve).once("exit", resolve)));
});

if (request.environment === "watched") watchEnvironment();
const result = await tryInitial(await loadBundle(bundle, { application }).catch(fail));
// Node announces a new worker thread in a later tick.
await new Promise(setImmediate);
await settled(workers);
finish(result);
