/**
 * Notices when a machine's code reads a clock, a source of randomness, or the identity of its process. While the code runs, clocks and `Math.random` give each
 * member other values, so that the read shows as a difference with a path. All other code in the process gets the real ones.
 */

import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";

/** The values that one call of a machine's code gets, and the first source that it has read. */
export interface Outside {
  readonly now: number;
  random(): number;
  read?: string;
}

type Source = readonly [name: string, owner: object, method: string, fake?: (outside: Outside) => unknown];

const SOURCES: readonly Source[] = [
  ["Math.random()", Math, "random", (outside) => outside.random()],
  ["performance.now()", performance, "now", ({ now }) => now],
  ["process.hrtime.bigint()", process.hrtime, "bigint", ({ now }) => BigInt(now) * 1_000_000n],
  ["process.hrtime()", process, "hrtime"],
  ["process.uptime()", process, "uptime"],
  ["os.hostname()", os, "hostname"],
  ...["getRandomValues", "randomUUID"].map((method): Source => [`crypto.${method}()`, globalThis.crypto, method]),
  ...["randomBytes", "randomFillSync", "randomInt", "randomUUID"].map(
    (method): Source => [`crypto.${method}()`, crypto, method],
  ),
];

let current: Outside | undefined;
let watchers = 0;
let restorers: (() => void)[] = [];

/** Replaces the sources until the returned function is called. Calls may overlap. */
export function interceptOutsideReads(): () => void {
  if (watchers++ === 0) {
    restorers = [...SOURCES.map(replace), replacePid()];
    syncBuiltinESMExports();
  }
  return () => {
    if (--watchers > 0) return;
    for (const restore of restorers.reverse()) restore();
    syncBuiltinESMExports();
  };
}

/** Runs a machine's code. Of an async function, only the part before its first `await` is watched. */
export function withOutside<Result>(outside: Outside, code: () => Result): Result {
  const real = globalThis.Date;
  current = outside;
  // Both are replaced, so that `date.constructor === Date` stays true.
  globalThis.Date = INTERCEPTED_DATE;
  real.prototype.constructor = INTERCEPTED_DATE;
  try {
    return code();
  } finally {
    globalThis.Date = real;
    real.prototype.constructor = real;
    current = undefined;
  }
}

function replace([name, owner, method, fake]: Source): () => void {
  const own = Object.getOwnPropertyDescriptor(owner, method);
  const value = new Proxy(Reflect.get(owner, method), {
    apply(real, self, args) {
      if (current === undefined) return Reflect.apply(real, self, args);
      current.read ??= name;
      return fake === undefined ? Reflect.apply(real, self, args) : fake(current);
    },
  });
  Object.defineProperty(owner, method, {
    value,
    configurable: true,
    writable: true,
    enumerable: own?.enumerable ?? false,
  });
  return () =>
    void (own === undefined ? Reflect.deleteProperty(owner, method) : Object.defineProperty(owner, method, own));
}

/** All simulated members have the same one, and no two real ones do. */
function replacePid(): () => void {
  const { pid } = process;
  const own = Object.getOwnPropertyDescriptor(process, "pid");
  if (own?.configurable !== true) return () => undefined;
  const get = () => {
    if (current !== undefined) current.read ??= "process.pid";
    return pid;
  };
  Object.defineProperty(process, "pid", { get, configurable: true });
  return () => void Object.defineProperty(process, "pid", own);
}

function readClock(name: string): number {
  if (current === undefined) return Date.now();
  current.read ??= name;
  return current.now;
}

const INTERCEPTED_DATE: DateConstructor = new Proxy(Date, {
  apply: (real) => String(new real(readClock("Date()"))),
  construct: (real, args, target) =>
    Reflect.construct(real, args.length > 0 ? args : [readClock("new Date()")], target),
  get: (real, key) => (key === "now" ? () => readClock("Date.now()") : Reflect.get(real, key)),
});
