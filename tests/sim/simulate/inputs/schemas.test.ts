/** Inputs and callers that are drawn from schemas. tests/runtimes/simulate.test.ts has those of zod and ArkType. */

import { inspect } from "node:util";
import * as v from "valibot";
import { describe, expect, expectTypeOf, it } from "vitest";
import { defineMachine, type Machine } from "../../../../host/index.js";
import type { InputSchema } from "../../../../host/machine/schema.js";
import { Random, simulate } from "../../../../sim/index.js";
import { Inputs } from "../../../../sim/simulate/inputs/inputs.js";
import { checkSimulation } from "../../../../sim/simulate/options.js";
import { BRIEF, exampleOf, failureOf, none, warningsOf } from "../support.js";

const whole = (min: number, max: number) => v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));
const taking = (schema: InputSchema<unknown, unknown>) =>
  defineMachine({ name: "taker", initial: () => ({}), inputs: { take: schema }, commands: { take: none } });

function drawn(schema: InputSchema<unknown, unknown>, count: number): unknown[] {
  const [inputs, random] = [new Inputs(checkSimulation(taking(schema) as Machine, {})), new Random(1)];
  return Array.from({ length: count }, () => inputs.draw("take", random, Date.UTC(2030, 0))?.input);
}

describe("draws", () => {
  const sum: v.GenericSchema = v.lazy(() => v.union([v.object({ left: sum, right: sum }), v.number()]));
  const text = (...actions: v.GenericValidation<string>[]) => v.pipe(v.string(), ...(actions as []));

  it.each<[string, v.GenericSchema]>([
    ["a narrow range", v.pipe(v.number(), v.gtValue(0.001), v.ltValue(0.002))],
    ["negative multiples", v.pipe(v.number(), v.multipleOf(25), v.maxValue(-100))],
    ["a variant", v.variant("is", [v.object({ is: v.literal("a") }), v.object({ is: v.literal(2), n: v.number() })])],
    ["a tuple with a rest", v.tupleWithRest([v.picklist(["a", "b"]), v.null()], v.boolean())],
    ["a record", v.record(text(v.uuid()), v.array(v.number()))],
    ["an intersection", v.intersect([v.object({ a: v.number() }), v.object({ b: v.string() })])],
    ["recursion", sum],
    ["formats", v.tuple([text(v.email()), text(v.url()), text(v.isoDateTime()), text(v.isoTime()), text(v.ipv4())])],
    ["a pattern", text(v.regex(/^(?<area>[A-Z]{2}|\u00e4)-[^\sa-z]\d{3,}(?:\.x)?$/))],
    ["a lookahead", text(v.regex(/^(?=.*\d)\w{6,}$/))],
    ["two patterns", text(v.startsWith("job."), v.endsWith("!"))],
    ["a transformation", v.pipe(v.string(), v.digits(), v.transform(Number), v.minValue(3))],
    [
      "a refinement",
      v.pipe(
        v.tuple([v.number(), v.number(), v.number()]),
        v.check(([a, b, c]) => a < b && b < c),
      ),
    ],
    [
      "data that JSON lacks",
      v.map(v.pipe(v.bigint(), v.minValue(99n)), v.set(v.pipe(v.date(), v.maxValue(new Date(0))))),
    ],
    ["bytes", v.instance(Uint8Array)],
  ])("meet %s, and vary", (_, schema) => {
    const values = drawn(schema, 50);
    expect(values.filter((value) => v.is(schema, value)).length).toBeGreaterThan(45);
    expect(new Set(values.map((value) => inspect(value))).size).toBeGreaterThan(9);
  });

  it("have bounds, empty and odd texts, and missing fields", () => {
    expect(drawn(whole(-7, 1e6), 300)).toEqual(expect.arrayContaining([-7, 0, 1e6]));
    const texts = ["", "__proto__", "x".repeat(300), undefined];
    expect(drawn(v.optional(text(v.maxLength(300))), 2000)).toEqual(expect.arrayContaining(texts));
    const notes = v.object({ note: v.nullish(v.literal("a")) });
    expect(drawn(notes, 50)).toEqual(expect.arrayContaining([{}, { note: null }, { note: "a" }]));
  });

  it("have times that are years away, and offsets", () => {
    const times = drawn(text(v.isoTimestamp()), 300) as string[];
    for (const kind of [/^19/, /^203[1-9]/, /Z$/, /\+02:00$/])
      expect(times).toContainEqual(expect.stringMatching(kind));
  });

  it("follow Standard JSON Schema of any library", () => {
    const input = () => ({
      $defs: { "a/b": { type: ["integer", "null"], minimum: 5, maximum: 5 } },
      type: "object",
      patternProperties: { "^x$": { $ref: "#/$defs/a~1b" } },
      minProperties: 1,
    });
    const validate = (value: unknown) => (value === undefined ? { issues: [] } : { value });
    const schema = { "~standard": { version: 1, vendor: "other", validate, jsonSchema: { input } } } as const;
    expect(new Set(drawn(schema, 20).map((value) => JSON.stringify(value)))).toEqual(
      new Set(['{"x":5}', '{"x":null}']),
    );
  });
});

/** With the bug, a claim that has been given back still finishes its job. */
function jobs(hasBug: boolean) {
  const claim = v.object({ id: v.number(), token: v.string() });
  return defineMachine({
    name: "jobs",
    initial: () => ({ tokens: new Map<number, string>(), returned: new Set<string>() }),
    inputs: { giveBack: claim, finish: claim },
    commands: {
      take({ tokens }, _: undefined, { index, random }) {
        const [id, token] = [1e9 + index, random().toString(36)];
        tokens.set(id, token);
        return { id, token };
      },
      giveBack({ returned, tokens }, { id, token }) {
        if (tokens.get(id) === token) returned.add(token);
      },
      finish: ({ returned, tokens }, { id, token }) =>
        tokens.get(id) === token && (hasBug || !returned.has(token)) && tokens.delete(id),
    },
  });
}

it("ids and their tokens come from earlier results, also in a cluster, and shrink with them", async () => {
  let isCluster = false;
  const run = (hasBug: boolean, more: object = {}) =>
    simulate(jobs(hasBug), {
      ...BRIEF,
      outside: () => (isCluster = true),
      invariants: {
        held: ({ returned }, step) => step?.name !== "finish" || !step.result || !returned.has(step.input.token),
      },
      sometimes: { finished: (_, step) => isCluster && step?.name === "finish" && step.result },
      ...more,
    });
  const failure = await failureOf(run(true));
  expect(exampleOf(failure)).toMatchObject([{ name: "take" }, { name: "giveBack" }, { name: "finish" }]);
  expect((await failureOf(run(true, { seed: failure.seed }))).message).toBe(failure.message);
  await run(false, { examples: [exampleOf(failure)] });
});

it.each<[string, (names: string[]) => unknown]>([
  ["a list", (names) => names.map((name) => ({ name }))],
  ["a map", (names) => new Map(names.map((name) => [name, 1]))],
  ["a record", (names) => Object.fromEntries(names.map((name) => [name, 1]))],
])("ids come from every item of %s", async (_, catalogOf) => {
  const names = ["lamp", "desk", "sofa", "shelf", "rug"];
  const shop = defineMachine({
    name: "shop",
    initial: () => new Set(names),
    inputs: { buy: v.object({ name: v.string() }) },
    commands: { buy: (stock, { name }) => stock.delete(name) },
    queries: { catalog: () => catalogOf(names) },
  });
  const failure = await failureOf(simulate(shop, { invariants: { stocked: (stock) => stock.size > 0 } }));
  expect(exampleOf(failure)).toHaveLength(names.length);
});

it("an input shrinks to the simplest that fails, and conditions get the schema's output", async () => {
  const schema = v.object({
    item: v.picklist(["lamp", "desk"]),
    count: v.optional(whole(1, 999), 1),
    note: v.string(),
  });
  const machine = defineMachine({
    name: "stock",
    initial: () => ({}),
    inputs: { add: schema },
    commands: { add: none },
  });
  const simulation = simulate(machine, {
    generate: { add: (random) => ({ item: random.pick(["lamp", "desk"]), note: "" }) },
    fromSchemas: true,
    invariants: {
      few(_, step) {
        if (step !== undefined) expectTypeOf(step.input.count).toBeNumber();
        return !step || step.input.count < 77;
      },
    },
  });
  expect(exampleOf(await failureOf(simulation))).toEqual([
    { name: "add", input: { item: "lamp", count: 77, note: "a" } },
  ]);
});

it("a text that reaches a built-in object fails, and leaves that as it was", async () => {
  const machine = defineMachine({
    name: "visits",
    initial: () => ({}) as Record<string, { count: number }>,
    inputs: { visit: v.string() },
    commands: {
      visit(users, name) {
        users[name] ??= { count: 0 };
        users[name].count++;
      },
    },
  });
  expect((await failureOf(simulate(machine, BRIEF))).message).toMatch(
    /"visit" sets Object(\.prototype)?\.count.*It takes 1 command/s,
  );
  expect(Object).not.toHaveProperty("count");
});

describe("a call needs a generator", () => {
  const bare = defineMachine({
    name: "bare",
    initial: () => ({ count: 0, at: 0 }),
    commands: {
      add: (state, amount: number) => (state.count += amount),
      tick: ({ at, count }, _: undefined, { now }) => now + at + count,
    },
  });

  it("if it takes an input and has no schema", async () => {
    await expect(simulate(bare)).rejects.toThrow(
      /^"add" needs a generator: it takes an input[^\n]*fromSchemas: true }$/,
    );
    const sometimes = { ticks: (_: unknown, step?: { name: string }) => step?.name === "tick" };
    await simulate(bare, { ...BRIEF, generate: { add: () => 1 }, fromSchemas: true, sometimes });
  });

  it("which is only a warning beside examples", async () => {
    const warnings = await warningsOf(simulate(bare, { ...BRIEF, examples: [[{ name: "tick" }]] }));
    expect(warnings).toEqual([expect.stringMatching(/^"add" never succeeded.*has no schema/)]);
  });

  it("if its schema cannot be read", async () => {
    const schema = { "~standard": { version: 1, vendor: "old", validate: (value: unknown) => ({ value }) } } as const;
    await expect(simulate(taking(schema))).rejects.toThrow('"take" needs a generator: its schema cannot be read');
  });

  it("if its schema refuses every draw", async () => {
    const schema = v.pipeAsync(
      v.string(),
      v.checkAsync(async (word) => word === "sesame", "wrong word"),
    );
    const { message } = await failureOf(simulate(taking(schema), BRIEF));
    expect(message).toMatch(/"take" needs a generator: its schema has refused every draw.*generate: { take:/s);
  });
});

it("a program is the only caller, unless it asks for the schemas' inputs", async () => {
  const options = { ...BRIEF, program: none };
  expect(await simulate(taking(v.null()), options)).toMatchObject({ soloCommands: 0, commands: 0 });
  const untested = simulate(taking(v.null()), { ...options, invariants: { holds: () => true } });
  expect(await failureOf(untested)).toMatchObject({ rule: "calls are made" });
  expect((await simulate(taking(v.null()), { ...options, fromSchemas: true })).commands).toBeGreaterThan(0);
});

describe("callers", () => {
  const notes = (isPrivate: boolean) =>
    defineMachine({
      name: "notes",
      caller: v.object({ user: v.pipe(v.string(), v.toUpperCase()) }),
      initial: () => ({ authors: new Set<string | undefined>() }),
      commands: { write: ({ authors }, _: undefined, { caller }) => void authors.add(caller?.user) },
      queries: {
        mine: ({ authors }, _: undefined, { caller }) => [...authors].filter((by) => !isPrivate || by === caller?.user),
      },
    });
  const run = (isPrivate: boolean, more: object) =>
    simulate(notes(isPrivate), {
      ...BRIEF,
      invariants: { own: (_, step) => step?.name !== "mine" || step.result?.every((by) => by === step.caller?.user) },
      ...more,
    });

  it("come from their schema, and are part of a failure and its example", async () => {
    const failure = await failureOf(run(false, {}));
    expect(failure.message).toMatch(/It takes 1 command, 1 query.* by { user: '.*' } →/s);
    const again = await failureOf(run(false, { generate: {}, examples: [exampleOf(failure)] }));
    expect(again.message).toContain("in examples[0]");
  });

  it("come from a generator, and reach the members of a cluster through the schema", async () => {
    let isCluster = false;
    await run(true, {
      members: 3,
      caller: (random: Random) => ({ user: random.pick(["ada", "bob"]) }),
      outside: () => (isCluster = true),
      sometimes: { found: (_: unknown, step?: { result: string[] }) => isCluster && step?.result?.[0] === "BOB" },
    });
  });

  it("begin with the version that declares them", async () => {
    const { caller: _, ...old } = notes(true);
    const machine = { ...notes(true), version: 2, previous: old as Machine };
    const { commands } = await simulate(machine, { ...BRIEF, members: 3, upgradeFrom: old });
    expect(commands).toBeGreaterThan(0);
  });

  it("are refused for a machine without them", async () => {
    await expect(simulate(taking(v.null()), { caller: none })).rejects.toThrow("has no schema caller");
  });
});
