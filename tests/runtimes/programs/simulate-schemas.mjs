// @ts-nocheck: its packages are installed only for the test.
/** `simulate` without generators: each schema must be met, by several values. */

import assert from "node:assert/strict";
import { inspect } from "node:util";
import { scope, type } from "arktype";
import { defineMachine } from "metalraft";
import { simulate } from "metalraft/sim";
import { z } from "zod";

const tree = z.object({ size: z.int(), children: z.lazy(() => z.array(tree)) });
const inputs = {
  numbers: z.tuple([z.number().positive().max(1), z.int().negative(), z.number().multipleOf(0.05), z.coerce.number()]),
  formats: z.tuple([z.email(), z.uuidv7(), z.url(), z.iso.datetime({ precision: 0 }), z.iso.time(), z.ulid()]),
  patterns: z.string().startsWith("a_").endsWith("z"),
  union: z.discriminatedUnion("is", [z.object({ is: z.literal("a"), n: z.int() }), z.object({ is: z.literal("b") })]),
  records: z.record(z.enum(["a", "b"]), z.record(z.string(), z.json())),
  tree,
  beyondJson: z.tuple([z.date(), z.bigint().min(70n), z.map(z.string(), z.set(z.int())), z.instanceof(Uint8Array)]),
  bigint: z.bigint().positive(),
  date: z.date().min(new Date("2020-01-01")),
  piped: z.object({ email: z.string().trim().pipe(z.email()).optional() }),
  truth: z.tuple([z.stringbool(), z.stringbool()]),
  refined: z.object({ from: z.int(), to: z.int().default(5) }).refine(({ from, to }) => from + to === 10),
  arkObject: type({ email: "string.email", count: "1 <= number.integer <= 9", "note?": "string < 4 | null" }),
  arkMorph: type("string.numeric.parse"),
  arkBeyondJson: type(["Date", "bigint", "undefined", type("number").narrow((n) => n > 5)]),
  arkTree: scope({ tree: { size: "number", "children?": "tree[]" } }).export().tree,
};

const names = Object.keys(inputs);
const seen = Object.fromEntries(names.map((name) => [name, new Set()]));
const commands = Object.fromEntries(names.map((name) => [name, () => undefined]));
const { warnings } = await simulate(defineMachine({ name: "all", initial: () => ({}), inputs, commands }), {
  runs: 1,
  members: 1,
  sometimes: Object.fromEntries(
    names.map((name) => [name, (_, step) => step?.name === name && seen[name].add(inspect(step.input)).size > 3]),
  ),
});
assert.deepEqual(warnings, []);

// A check that rejects must not end the process.
const known = z.string().refine(async (name) => name === "a" || Promise.reject(new Error("no such user")));
await simulate(defineMachine({ name: "users", initial: () => ({}), inputs: { add: known }, commands: { add() {} } }), {
  runs: 1,
  members: 1,
  faults: "none",
});
console.log("passed");
