/** The functions of Node that the portable parts of the library use. package.json has bundles for browsers take portable-system.ts in place of this file. */

import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { createHash } from "node:crypto";
import { setMaxListeners } from "node:events";
import { totalmem } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { getHeapStatistics } from "node:v8";
import { runInThisContext } from "node:vm";

export interface Sha256 {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
}

export function createSha256(): Sha256 {
  return createHash("sha256");
}

/** Turns off Node's warning about more than ten listeners on this signal. */
export function allowManyListeners(signal: AbortSignal): void {
  try {
    setMaxListeners(0, signal);
  } catch {
    // Under jsdom and happy-dom, the signal is not Node's, and has no such warning.
  }
}

/** The globals that Node's own modules use. They differ from `globalThis` in a test runner's `node:vm` context. */
export function mainGlobals(): typeof globalThis {
  return runInThisContext("globalThis");
}

/** The values that all instances of `AsyncLocalStorage` had at one point of the program. */
export interface AsyncContext {
  runInAsyncScope<Result>(code: () => Result): Result;
}

export function captureContext(): AsyncContext {
  return new AsyncResource("metalraft");
}

/** Node has no way to create an empty context. The earliest one that the library can capture is that of its import. */
const IMPORT_CONTEXT = captureContext();

/**
 * The context for work that calls share, so that it sees nothing of the request that happens to trigger it. Each use
 * gets a copy, because before Node 24 a handler's `enterWith` changes the context in which it runs for good. Deno needs
 * no copy, and takes microseconds to make one.
 */
export const SHARED_CONTEXT: AsyncContext =
  "Deno" in globalThis
    ? IMPORT_CONTEXT
    : { runInAsyncScope: (code) => IMPORT_CONTEXT.runInAsyncScope(captureContext).runInAsyncScope(code) };

/** A value that a function and its continuations see, and no other code. */
export interface AsyncSlot<Value> {
  run<Result>(value: Value, code: () => Result): Result;
  getStore(): Value | undefined;
}

export function createAsyncSlot<Value>(): AsyncSlot<Value> {
  return new AsyncLocalStorage();
}

/** The length of bytes, or of a text in UTF-8. */
export function byteLength(data: Uint8Array | string): number {
  return Buffer.byteLength(data);
}

/** Whether bytes have an enumerable property besides their elements. A second view of them has none. */
export function hasNamedProperty(bytes: Uint8Array): boolean {
  return !isDeepStrictEqual(bytes, bytes.subarray());
}

/** The memory that this process may use: the limit of its container, or the computer's memory. */
export function processMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory?.() || Number.POSITIVE_INFINITY);
}

export function heapLimitBytes(): number {
  return getHeapStatistics().heap_size_limit;
}

/**
 * The heap's limit for long-lived objects, in bytes. V8's own limit also counts the space for young ones, which is much
 * beside a small `--max-old-space-size`.
 */
export function oldSpaceBytes(): number {
  const flags = [process.env["NODE_OPTIONS"] ?? "", ...process.execArgv].join(" ");
  const mebibytes = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  return Math.min(heapLimitBytes(), Number(mebibytes) * 2 ** 20 || Number.POSITIVE_INFINITY);
}
