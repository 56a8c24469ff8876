/** No value that the application's code throws or returns stops a member, and no caller's text passes for a failure of the disk. */

import { readFileSync, rmSync } from "node:fs";
import { runInNewContext } from "node:vm";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { failureOf } from "../../../../host/handler/failures.js";
import { defineDurableMachine, defineMachine, type InputSchema, type Machine } from "../../../../host/index.js";
import { encodeData } from "../../../../host/machine/codec.js";
import { isStoreFailure, markIfFromInput, markStoreError } from "../../../../host/machine/store-errors.js";
import { encodeError } from "../../../../host/replica/state/outcome.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { Rejection } from "../machines.js";
import { VirtualCluster } from "../virtual-cluster.js";

const fail = (): never => {
  throw new Error("a trap");
};
/** The values that are no plain data, and so cannot be part of an input. */
const ODDITIES: Readonly<Record<string, () => unknown>> = {
  symbol: () => Symbol("s"),
  function: () => fail,
  bare: () => Object.create(null),
  date: () => new Date(Number.NaN),
  instance: () => new (class Thing {})(),
  thenable: () => Object.defineProperty({}, "then", { get: fail }),
  cycle() {
    const list: unknown[] = [];
    list.push(list);
    return list;
  },
  deep: () => Array.from({ length: 1000 }).reduce((inner) => [inner], []),
  traps: () => new Proxy({}, new Proxy({}, { get: () => fail })),
  revoked() {
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    return proxy;
  },
};
const BASES: Readonly<Record<string, (message: string) => object>> = {
  error: (message) => new Error(message),
  type: (message) => new TypeError(message),
  own: (message) => new Rejection(message),
  object: () => ({}),
};
const NAMES = [
  "code",
  "errcode",
  "syscall",
  "name",
  "message",
  "stack",
  "cause",
  "constructor",
  "toString",
  "__proto__",
];
const TEXTS = [
  "EIO",
  "write",
  "EIO: i/o error, write",
  "SQLITE_FULL",
  "SQLITE_CORRUPT",
  "disk I/O error",
  "x is not a function",
];

/** Plain data from which a handler builds its value. */
type Recipe =
  | { data: unknown }
  | { oddity: string }
  | { base: string; message: string; fields: [name: string, value: Recipe | "getter"][]; isFrozen: boolean };

function build(recipe: Recipe): unknown {
  if ("data" in recipe) return recipe.data;
  if ("oddity" in recipe) return ODDITIES[recipe.oddity]?.();
  const value = BASES[recipe.base]?.(recipe.message) as object;
  for (const [name, field] of recipe.fields) {
    const content = field === "getter" ? { get: fail } : { value: build(field), writable: true };
    Object.defineProperty(value, name, { ...content, enumerable: true, configurable: true });
  }
  return recipe.isFrozen ? Object.freeze(value) : value;
}

const text = fc.constantFrom(...TEXTS);
const data = fc.oneof(
  text,
  fc.constantFrom(10, { toString: 1 }, [{ valueOf: 1, toString: 1 }]),
  fc.anything({ maxDepth: 2, withBigInt: true, withMap: true, withSet: true }),
);
const leaf: fc.Arbitrary<Recipe> = fc.oneof(
  fc.record({ data }),
  fc.record({ oddity: fc.constantFrom(...Object.keys(ODDITIES)) }),
);
const field = fc.tuple(
  fc.constantFrom(...NAMES),
  fc.oneof(fc.record({ data: text }), leaf, fc.constant("getter" as const)),
);
const composite = fc.record({
  base: fc.constantFrom(...Object.keys(BASES)),
  message: text,
  fields: fc.array(field, { maxLength: 6 }),
  isFrozen: fc.boolean(),
});
const recipes = fc.sample(fc.oneof(leaf, { arbitrary: composite, weight: 4 }), { seed: 57, numRuns: 100 });

const throws = (_: unknown, recipe: Recipe) => {
  throw build(recipe);
};
const returns = (_: unknown, recipe: Recipe) => build(recipe);
const schemaOf = (validate: (recipe: never) => unknown) =>
  ({ "~standard": { version: 1, vendor: "test", validate } }) as InputSchema<Recipe>;
const handlers = { throws, returns, checks: returns, checksLater: returns };
let timer: Recipe = { data: undefined };
const shared = {
  name: "wild",
  inputs: {
    checks: schemaOf((recipe) => throws(0, recipe)),
    checksLater: schemaOf(async (recipe) => throws(0, recipe)),
  },
  caller: schemaOf((recipe) => throws(0, recipe)),
  due: { throws: () => throws(0, timer), returns: () => ("data" in timer ? undefined : (build(timer) as never)) },
};
const later = {
  rejects: async (_: unknown, recipe: Recipe) => throws(_, recipe),
  resolves: async (_: unknown, recipe: Recipe) => build(recipe),
};
const durable = (more = {}) =>
  defineDurableMachine({
    ...shared,
    ...more,
    open: () => ({}),
    appliedIndex: () => 0,
    transaction: (_, __, apply) => apply(),
    snapshot: () => [],
    restore: async () => undefined,
    commands: { ...handlers, ...later },
    queries: { ...handlers, ...later },
  });

it.each([
  ["in memory", defineMachine({ ...shared, initial: () => ({}), commands: handlers, queries: handlers })],
  ["durable", durable()],
  [
    "durable, with a careless isFatal",
    durable({ isFatal: (error: { code: string }) => error.code.startsWith("DISK") }),
  ],
])("every value is an outcome, also in a replay: %s", async (_, definition) => {
  const machine = definition as Machine;
  const cluster = new VirtualCluster(1);
  const { commands, queries, watch } = await cluster.start(machine, 1);
  /** Undefined for a result. */
  const statusOf = (call: Promise<unknown> | undefined) =>
    call?.then(
      () => undefined,
      (error) => failureOf(error).status,
    );
  const calls = recipes.flatMap((recipe, at) =>
    Object.keys(commands).map(async (name) => {
      const key = { key: `${name}-${at}` };
      const statuses = await Promise.all(
        [
          commands[name]?.(recipe, key),
          commands[name]?.(recipe, key),
          queries[name]?.(recipe),
          watch[name]?.(recipe).next(),
        ].map(statusOf),
      );
      const allowed = { throws: [409], rejects: [409], checks: [400, 503], checksLater: [503] }[name] ?? [
        undefined,
        409,
      ];
      expect(allowed, `${name} ${at}`).toEqual(expect.arrayContaining(statuses));
    }),
  );
  await cluster.settle(Promise.all(calls));
  for (const recipe of recipes.slice(0, 40)) {
    timer = recipe;
    const asCaller = commands["returns"]?.({ data: 1 }, { caller: recipe } as never);
    expect([403, 503]).toContain(await cluster.settle(Promise.resolve(statusOf(asCaller))));
    await cluster.settle(Promise.resolve(commands["returns"]?.({ data: 1 })));
  }
  await cluster.stop(1);
  const restarted = await cluster.start(machine, 1);
  expect(await cluster.settle(Promise.resolve(restarted.commands["returns"]?.({ data: 7 })))).toBe(7);
  expect(cluster.failures).toEqual([]);
  expect(cluster.notices.filter((message) => /[^\P{Cc}\n]/u.test(message))).toEqual([]);
});

it("an error keeps the bytes that 0.3.0 stored", () => {
  const error = Object.assign(new Rejection("no"), { count: 1, callback: fail, message: ["a", "b"] });
  expect(encodeError(error)).toEqual(encodeData([2, { name: "Refusal", code: "NO", count: 1, message: "a,b" }]));
  expect(encodeError(fail)).toEqual(encodeData([1, "an error that is not plain data"]));
});

it("outside a test runner's context, a driver's error from another realm stays a value that is not plain data", () => {
  const error = runInNewContext("Object.assign(new (class SqliteError extends Error {})(), { code: 'SQLITE_ERROR' })");
  expect(encodeError(markStoreError(error))).toEqual(encodeError(fail));
});

describe("a failure of the store", () => {
  const caught = (call: () => unknown) => {
    try {
      return call();
    } catch (error) {
      return error as Error;
    }
  };
  const real = () => caught(() => readFileSync("/no/such/file")) as Error;

  it("is a real error of Node or of a driver, or has come out of the store", () => {
    class SqliteError extends Error {
      readonly code = "SQLITE_IOERR_READ";
    }
    const errors = [
      real(),
      Object.assign(real(), { message: `while saving: ${real().message}` }),
      caught(() => rmSync(temporaryDirectory())),
      new SqliteError("vtable constructor failed"),
      Object.assign(new Error("database or disk is full"), { code: "ERR_SQLITE_ERROR", errcode: 13 }),
      markStoreError(Object.assign(new Error("in other words"), { code: "SQLITE_FULL" })),
    ];
    for (const error of errors) markIfFromInput(error, encodeData("open the disk"));
    expect(errors.map(isStoreFailure)).toEqual(errors.map(() => true));
  });

  it("is no error with a caller's fields", () => {
    const fields = [
      { ...real() },
      { syscall: "write" },
      { code: "SQLITE_FULL" },
      { code: "SQLITE_FULL database or disk is full" },
    ];
    for (const each of fields) {
      const error = Object.assign(new Error(`no such coupon: ${Object.values(each)}`), each);
      expect([each, error].some(isStoreFailure)).toBe(false);
    }
    const input = { ...real(), message: real().message };
    const copy = Object.assign(new Error(input.message), input);
    markIfFromInput(copy, encodeData(input));
    expect(isStoreFailure(copy)).toBe(false);
  });
});
