/** Leads the simulated code's reads of global sources to its environment. All other code in the process gets the real values. */

import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import os, { hostname } from "node:os";
import { performance } from "node:perf_hooks";
import { createRequire } from "../../../host/base/create-require.js";
import { warn } from "../../../host/base/warning.js";
import type { Random } from "../../base/random.js";
import { patchDates } from "./dates.js";
import { patchErrors } from "./engine-errors.js";
import { currentEnvironment, stopFollowingAwaits } from "./environment.js";
import { stopWatchingForHangs, watchForHangs } from "./hangs.js";
import { patchLocale } from "./locale.js";
import { Patches } from "./patches.js";
import { suspendFakeTimers } from "./real-time.js";
import { patchRequests } from "./requests.js";
import { patchTimers } from "./timers.js";

/** The base of the members' simulated `process.pid`, above the ids of real processes. */
const FIRST_PID = 7_340_032;
const NANOSECONDS = 1_000_000_000n;

const realTimers = new Patches();
const sources = new Patches();
let users = 0;
let hasWarned = false;

/** Does work with the global clocks, randomness and timers patched for simulated code. Calls may overlap. */
export async function intercepted<Result>(work: () => Promise<Result>): Promise<Result> {
  if (users++ === 0) {
    suspendFakeTimers(realTimers);
    for (const patch of [
      patchClocks,
      patchRandom,
      patchProcess,
      patchDates,
      patchLocale,
      patchTimers,
      patchErrors,
      patchRequests,
    ])
      patch(sources);
    syncBuiltinESMExports();
    warnOfRealImports();
    watchForHangs();
  }
  try {
    return await work();
  } finally {
    if (--users === 0) {
      stopWatchingForHangs();
      stopFollowingAwaits();
      sources.undo();
      // Before the fake timers return: they would stay in the modules' exports for good.
      syncBuiltinESMExports();
      realTimers.undo();
    }
  }
}

/**
 * Jest, Vitest's VM pools and Deno copy the exports of Node's modules, so no patch reaches a named import. A test in
 * CommonJS, which is then the main module, gets the patched modules themselves.
 */
function warnOfRealImports(): void {
  if (hasWarned || hostname === os.hostname || createRequire(process.execPath).main) return;
  hasWarned = true;
  const problem = "simulate cannot reach named imports from node:os, node:crypto and node:timers here";
  warn("real-imports", `${problem}: use default imports, as in import timers from "node:timers/promises"`);
}

function patchClocks(patches: Patches): void {
  const nanoseconds = (ms: number) => BigInt(Math.round(ms * 1000)) * 1000n;
  // Under fake timers, these are two objects.
  for (const owner of new Set([performance, globalThis.performance]))
    patches.method(owner, "now", (environment) => environment.monotonicTime("performance.now()"));
  patches.method(process, "uptime", (environment) => environment.monotonicTime("process.uptime()") / 1000);
  patches.method(process.hrtime, "bigint", (environment) =>
    nanoseconds(environment.monotonicTime("process.hrtime.bigint()")),
  );
  patches.method(process, "hrtime", (environment, [since = [0, 0]]) => {
    const [seconds, rest] = since as [number, number];
    const now = nanoseconds(environment.monotonicTime("process.hrtime()"));
    const elapsed = now - BigInt(seconds) * NANOSECONDS - BigInt(rest);
    return [Number(elapsed / NANOSECONDS), Number(elapsed % NANOSECONDS)];
  });
}

function patchRandom(patches: Patches): void {
  patches.method(Math, "random", (environment) => environment.random("Math.random()", (fraction) => fraction));
  /** Patches a random function of `crypto`. The original still checks the arguments; with a callback, it stays real. */
  const patch = (
    owner: object,
    name: string,
    convert: (result: unknown, args: unknown[], fraction: number, more: Random) => unknown,
  ) =>
    patches.method(owner, name, (environment, args, real) => {
      const result = real(...args);
      if (result === undefined) return undefined;
      return environment.random(`crypto.${name}()`, (fraction, more) => convert(result, args, fraction, more));
    });
  patch(crypto, "randomBytes", fill);
  patch(crypto, "randomFillSync", fill);
  patch(globalThis.crypto, "getRandomValues", fill);
  patch(crypto, "randomInt", (_, args, fraction) => {
    const [min, max] = (args[1] === undefined ? [0, args[0]] : args) as [number, number];
    return min + Math.floor(fraction * (max - min));
  });
  for (const owner of [crypto, globalThis.crypto]) {
    patch(owner, "randomUUID", (_result, _args, _fraction, more) =>
      "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx".replace(/x/g, () => more.below(16).toString(16)),
    );
  }
}

/** Fills a buffer, or the range of it that the arguments of `randomFillSync` give. */
function fill(buffer: unknown, args: unknown[], fraction: number, more: Random): unknown {
  const [, offset = 0, size = Number.POSITIVE_INFINITY] = args as number[];
  const { BYTES_PER_ELEMENT: width = 1 } = buffer as Partial<Uint8Array>;
  const whole = ArrayBuffer.isView(buffer)
    ? new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength)
    : new Uint8Array(buffer as ArrayBuffer);
  const bytes = whole.subarray(offset * width, (offset + size) * width);
  for (let at = 0; at < bytes.length; at++) bytes[at] = at === 0 ? fraction * 256 : more.below(256);
  return buffer;
}

function patchProcess(patches: Patches): void {
  const { pid } = process;
  patches.define(process, "pid", {
    get: () => currentEnvironment()?.identity("process.pid", (member) => FIRST_PID + member) ?? pid,
  });
  // Code may take any part of the name.
  patches.method(os, "hostname", (environment) =>
    environment.identity("os.hostname()", (member) => `m${member}-host${member}-${member}`),
  );
}
