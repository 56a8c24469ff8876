/** The process in which `metalraft bundle` runs a new bundle as a member will. Its one argument is a {@link CheckRequest} as JSON. */

import { writeFileSync } from "node:fs";
import { codeOf, describeError } from "../../base/fs-errors.js";
import { BundleError } from "./format.js";
import { loadBundle } from "./load.js";

/** The time in which a worker thread or a timer of the bundle can still fail the check. */
const GRACE_MS = 2000;

export interface CheckRequest {
  readonly bundle: string;
  readonly application: string;
  /** A directory for the database of `initial`. Without it, `initial` does not run. */
  readonly scratch: string | undefined;
  /** The file that receives the {@link CheckReport}. */
  readonly report: string;
}

export type CheckReport =
  | { readonly name: string; readonly version: number; readonly isWasm: boolean }
  | { readonly failure: string; readonly code?: string | undefined; readonly isOfInitial?: boolean };

const { application, bundle, report, scratch }: CheckRequest = JSON.parse(process.argv.pop() ?? "");

function finish(result: CheckReport): never {
  writeFileSync(report, JSON.stringify(result));
  // After a failure, the bundle's exit handlers may wait for a worker thread that has died.
  if ("failure" in result) process.kill(process.pid, "SIGKILL");
  process.exit();
}

function fail(error: unknown, isOfInitial = false): never {
  const cause = error instanceof BundleError ? (error.cause ?? error) : error;
  finish({ failure: describeError(cause), code: codeOf(cause), isOfInitial });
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

const workers: Promise<unknown>[] = [];
process.on("uncaughtException", (error) => fail(error));
process.on("worker", (worker) => {
  worker.ref();
  workers.push(new Promise((resolve) => worker.once("online", resolve).once("exit", resolve)));
});

const machine = await loadBundle(bundle, { application }).catch(fail);
if (scratch !== undefined) await machine.initialColumns?.(async () => scratch).catch((error) => fail(error, true));
// Node announces a new worker thread in a later tick.
await new Promise(setImmediate);
await settled(workers);
const { codeDigest, fingerprint, name, version } = machine;
finish({ name, version, isWasm: (fingerprint ?? codeDigest) !== undefined });
