/** What the search reaches without generators, and what a passing simulation says about the rest. */

import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { defineDurableMachine, defineMachine, type Machine, sqliteStore } from "../../../host/index.js";
import type { InputSchema } from "../../../host/machine/schema.js";
import { type Past, type Random, simulate } from "../../../sim/index.js";
import { warningsOf as listWarnings } from "../../../sim/simulate/checks/warnings.js";
import { checkSimulation } from "../../../sim/simulate/options.js";
import { Search } from "../../../sim/simulate/search.js";
import { addSummary, emptySummary } from "../../../sim/simulate/summary.js";
import { IN_MEMORY } from "../../bench/simulate/bugs/in-memory.js";
import { snippet } from "../../e2e/guide/snippets.js";
import { longTest } from "../../support/extent.js";
import { openDatabase, WITHOUT_SQLITE } from "../../support/sqlite.js";
import { BRIEF, failureOf, none, warningsOf } from "./support.js";

const taking = <Input>(schema: InputSchema<unknown, Input>, take: (input: Input) => unknown = none, state = {}) =>
  defineMachine({
    name: "taker",
    initial: () => structuredClone(state),
    inputs: { take: schema as InputSchema<unknown, unknown> },
    commands: { take: (_, input) => take(input as Input) },
  });

describe("warnings", () => {
  it.each([false, { ok: false }, { success: false }, { error: "no" }])("%o is a refusal", async (result) => {
    const { commands, outcomes, soloCommands, warnings } = await simulate(
      taking(v.null(), () => result),
      BRIEF,
    );
    expect(outcomes).toMatchObject({ take: { succeeded: 0, refused: soloCommands + commands } });
    expect(warnings).toEqual([expect.stringMatching(/^"take" never succeeded.* returns .*generate: \{ take/s)]);
  });

  it("refused calls are counted by reason, without the values that a reason quotes", async () => {
    const rooms = taking(v.object({ room: v.string(), size: v.number() }), ({ room, size }) => {
      if (size < 3) throw new RangeError(`${room} is not a room for ${size + 0.5} guests`);
      return size < 6 ? { ok: false, error: { code: "FULL" } } : size < 9;
    });
    const take = (random: Random) => ({ room: `${random.pick(["attic", "no", "the hall"])}`, size: random.below(10) });
    const { outcomes } = await simulate(rooms, { ...BRIEF, generate: { take } });
    const { reasons = {}, refused } = outcomes["take"] ?? {};
    expect(Object.keys(reasons).sort()).toEqual([
      "returns false",
      "returns { error: { code: FULL } }",
      "throws RangeError: … is not a room for … guests",
    ]);
    expect(Object.values(reasons).reduce((sum, count) => sum + count)).toBe(refused);
    const twice = [1, 2].reduce((sum) => addSummary(sum, { ...emptySummary(), outcomes }), emptySummary());
    expect(twice.outcomes["take"]?.reasons?.["returns false"]).toBe(2 * Number(reasons["returns false"]));
  });

  it("name the first call of each example that a schema refuses, unless that is meant", async () => {
    const machine = { ...taking(v.number()), caller: v.string() };
    const [good, bad] = [
      { name: "take", input: 1 },
      { name: "take", input: "1" },
    ];
    const cluster = {
      members: 1,
      duration: 600,
      faults: "none",
      chaos: 0,
      snapshotEntries: 0,
      keepEntries: 0,
      maxMessage: 4096,
      padding: 0,
    };
    const examples = [
      [good, bad, bad],
      [{ ...bad, invalid: true }, good],
      [{ ...good, caller: 7 }],
      { seed: 1, cluster, steps: [{ ...bad, kind: "command", at: 500, member: 0, id: 1 }] },
    ];
    expect(await warningsOf(simulate(machine, { ...BRIEF, examples }))).toEqual([
      expect.stringMatching(/^examples\[0\]\[1\] does not run command "take": the input of "take" is not valid/),
      expect.stringMatching(/^examples\[2\]\[0\] .*the caller is not valid/),
      expect.stringMatching(/^examples\[3\]\.steps\[0\] /),
    ]);
  });

  it("name the fields that the deployed schemas drop", () => {
    const withFields = (more: v.ObjectEntries) => {
      const item = v.object({ name: v.string(), ...more });
      const tree: v.GenericSchema = v.object({ ...more, children: v.array(v.lazy(() => tree)) });
      const open = v.objectWithRest(more, v.string());
      const input = v.object({
        ...more,
        open,
        list: v.nullable(v.array(item)),
        byKey: v.record(v.string(), item),
        tree,
      });
      return { ...taking(input), caller: item };
    };
    const warningsFor = (machine: Machine, upgradeFrom: Machine) =>
      [...checkSimulation(machine, { upgradeFrom }).coverage.warnings.values()].map(({ text }) => text.split("\n")[0]);
    const [deployed, next] = [withFields({}), withFields({ shop: v.optional(v.string()) })];
    expect(warningsFor(next, deployed)).toEqual([
      expect.stringContaining('"take" drops input.shop, input.list[].shop, input.byKey[*].shop, input.tree.shop, '),
      "the deployed schema of the caller drops caller.shop.",
    ]);
    expect(warningsFor(deployed, next)).toEqual([]);
    expect(warningsFor(next, next)).toEqual([]);
  });

  it("name a command that hardly ever succeeds, unless it can succeed only once", async () => {
    const lottery = taking(v.number(), (ticket) => ticket === 0);
    const rare = await warningsOf(
      simulate(lottery, { ...BRIEF, generate: { take: () => 1 }, examples: [[{ name: "take", input: 0 }]] }),
    );
    expect(rare).toEqual([expect.stringMatching(/^"take" succeeded in none of \d+ calls/)]);
    const once = defineMachine({
      name: "once",
      initial: () => ({ calls: 0 }),
      commands: { open: (state) => ++state.calls === 1 },
    });
    expect(await warningsOf(simulate(once, BRIEF))).toEqual([]);
  });

  const zone = v.pipe(
    v.string(),
    v.check((text) => text === "Europe/Berlin", "unknown zone"),
  );
  const daily = v.object({ kind: v.literal("daily"), zone });
  it.each<[string, InputSchema<unknown, unknown>]>([
    ["input", v.optional(zone)],
    ["input.zone", v.object({ zone: v.optional(zone), note: v.optional(v.string()) })],
    ["input.zones[]", v.object({ zones: v.array(zone) })],
    ["input.later", v.objectAsync({ later: v.optional(zone) })],
    ["input (alternative 2, kind = daily)", v.variant("kind", [v.object({ kind: v.literal("once") }), daily])],
    ["input = b", v.pipe(v.picklist(["a", "b"]), v.notValue("b", "unknown zone"))],
  ])("name %s, which the schema never accepts", async (path, schema) => {
    const [warning = ""] = await warningsOf(simulate(taking(schema), BRIEF));
    expect(warning.match(/(?<=\n {2})input[^:]*/g)).toEqual([path]);
    expect(warning).toContain("unknown zone");
  });

  it("name a field that the command always refuses, but no constant, until a generator is added", async () => {
    const schema = v.object({ coupon: v.optional(v.string()), status: v.picklist(["new", "paid"]) });
    const machine = taking(schema, ({ coupon = "SPRING", status }) => coupon === "SPRING" && status === "paid");
    expect(await warningsOf(simulate(machine, BRIEF))).toEqual([
      expect.stringContaining("input:\n  input.coupon: the call returns false\n  Add the options"),
    ]);
    const generate = { take: () => ({ coupon: "SPRING", status: "paid" }) };
    expect(await warningsOf(simulate(machine, { ...BRIEF, generate, fromSchemas: true }))).toEqual([]);
  });

  it("name a field that is accepted only when it is blank", async () => {
    const machine = taking(v.object({ coupon: v.optional(v.string()) }), ({ coupon }) => !coupon?.trim());
    expect(await warningsOf(simulate(machine, BRIEF))).toEqual([expect.stringContaining("input.coupon (not blank)")]);
  });

  it.each([null, 0])("name a command that only returns %o, unless it changes the state", async (result) => {
    const machine = defineMachine({
      name: "quiet",
      initial: () => ({ count: 0 }),
      commands: { miss: () => result, add: (state) => ++state.count && result },
    });
    expect(await warningsOf(simulate(machine, BRIEF))).toEqual([expect.stringMatching(/^"miss" never.*null or 0/)]);
  });

  it("name each parameter that never got a value", async () => {
    const commands = {
      add: (_: object, amount = 1) => amount,
      list: (_: object, { limit = 5 }: { limit?: number } = {}) => limit,
      wrapped: (...args: unknown[]) => args.length,
      plain: (state: object) => Math.max(1, Object.keys(state).length),
    };
    const warnings = await warningsOf(simulate(defineMachine({ name: "bare", initial: () => ({}), commands }), BRIEF));
    expect(warnings.map((text) => /parameter of "(\w+)" never/.exec(text)?.[1])).toEqual(["add", "list", "wrapped"]);
  });

  it("say that a search was far too short", async () => {
    const warnings = await warningsOf(simulate(taking(v.null()), { members: 1, faults: "none", seconds: 0.001 }));
    expect(warnings).toEqual([expect.stringMatching(/too short.*runs or seconds/)]);
  });

  it("say so of a SQLite search that is cut short at 1,000 commands", async ({ skip }) => {
    skip(...WITHOUT_SQLITE);
    const machine = defineDurableMachine({ name: "slow", ...sqliteStore(openDatabase), commands: { run() {} } });
    const simulation = checkSimulation(machine as Machine, {});
    const summary = emptySummary(machine.commands);
    await (await Search.start(simulation, { runs: undefined, deadline: 0 })).runEarlySolos(1, summary);
    const warnings = listWarnings(simulation.coverage, { ...summary, soloCommands: 1000 });
    expect(warnings.map(({ code }) => code)).toContain("short-search");
  });
});

describe("an honest pass", () => {
  const rooms = defineMachine({
    name: "rooms",
    caller: v.object({ session: v.number() }),
    initial: () => ({ sessions: 0, bookings: 0 }),
    commands: {
      login: (state) => ({ session: ++state.sessions }),
      book: (state, _, { caller }) => caller !== undefined && ++state.bookings,
    },
    queries: { count: ({ bookings }) => bookings },
  });

  it("takes callers from earlier logins, in both kinds of runs", async () => {
    let isCluster = false;
    const { warnings } = await simulate(rooms, {
      ...BRIEF,
      caller: (_, past) => past.result("login"),
      outside: () => (isCluster = true),
      sometimes: { alone: ({ bookings }) => bookings > 0, together: ({ bookings }) => isCluster && bookings > 0 },
    });
    expect(warnings).toEqual([]);
  });

  it("takes callers from the inputs of earlier logins, as the guide does", async () => {
    const Session = v.object({ tokenHash: v.string() });
    const hashed = defineMachine({
      name: "hashed",
      caller: Session,
      inputs: { login: Session },
      initial: () => ({ sessions: new Set<string>(), bookings: 0 }),
      commands: {
        login: (state, { tokenHash }) => void state.sessions.add(tokenHash),
        book: (state, _, { caller }) => caller && state.sessions.has(caller.tokenHash) && ++state.bookings,
      },
    });
    const guide = new Function("simulate", "rooms", snippet("simulate", "tokenHash").replace("await", "return"));
    const { outcomes } = await guide((_: Machine, options: object) => simulate(hashed, { ...BRIEF, ...options }));
    expect(outcomes.book.succeeded).toBeGreaterThan(outcomes.book.refused);
  });

  it("keeps a generator's callers as long as it has any", async () => {
    await simulate(rooms, {
      ...BRIEF,
      caller: (random, past) => (random.oneIn(2) ? { session: 0 } : past.result("login")),
      invariants: { known: (_, step) => step === undefined || step.caller !== undefined },
    });
  });

  it.each<[object, RegExp]>([
    [{ generate: { count: none, book: (_: Random, past: Past) => past.input("book") } }, /"book": no earlier call/],
    [{ caller: () => "ada" }, /"login": a schema throws .*Expected Object/s],
  ])("fails if no command has run, and names the cause", async (options, cause) => {
    const failure = await failureOf(simulate(rooms, { ...BRIEF, ...options }));
    expect(failure).toMatchObject({ rule: "calls are made", message: expect.stringMatching(cause) });
  });

  it.each([1, 1000])("warns of a rare command after a search of %i times the length", (times) => {
    const { coverage } = checkSimulation(rooms as Machine, {});
    coverage.calls.clear();
    coverage.refusals.set("book", "returns false");
    const outcomes = { book: { succeeded: 20 * times, refused: 50_000 * times } };
    const warnings = listWarnings(coverage, { ...emptySummary(), outcomes, soloRuns: 500 * times });
    expect(warnings.map(({ code }) => code)).toEqual(["rarely-succeeded"]);
  });
});

describe("the search", () => {
  longTest("lets a few users take turns on one thing", async () => {
    const { holds, machine } = IN_MEMORY["blocked friend"](true);
    const { message, seed } = await failureOf(simulate(machine, { invariants: { holds } }));
    expect(message).toContain("It takes 5 commands");
    expect((await failureOf(simulate(machine, { invariants: { holds }, seed, runs: 1 }))).message).toBe(message);
  });

  longTest("mostly takes recent results, so a long series of versions succeeds", async () => {
    const machine = defineMachine({
      name: "versions",
      initial: () => ({ version: 1 }),
      commands: {
        get: ({ version }) => version,
        put: (state, version: number) => version === state.version && ++state.version,
      },
    });
    const simulation = simulate(machine, {
      ...BRIEF,
      runs: 2,
      generate: { get: none, put: (_, past) => past.result("get") },
      sometimes: { isOld: ({ version }) => version > 200 },
    });
    await expect(simulation).resolves.toBeDefined();
  });

  longTest("sometimes lets months pass after a burst of calls", async () => {
    const machine = defineMachine({
      name: "logins",
      initial: () => ({ since: 0, failures: 0 }),
      commands: {
        fail(state, _, { now }) {
          if (state.failures < 40 && now - state.since > 60_000) Object.assign(state, { since: now, failures: 0 });
          state.failures++;
        },
      },
    });
    const simulation = simulate(machine, {
      ...BRIEF,
      runs: 2,
      seed: 4,
      generate: { fail: none },
      sometimes: {
        isLongLocked: ({ failures, since }, step) => failures > 40 && Number(step?.now) - since > 60 * 864e5,
      },
    });
    await expect(simulation).resolves.toBeDefined();
  });

  it.each([
    { accounts: new Map([["treasury", 1000]]) },
    { accounts: { treasury: { balance: 1000 } }, next: 1 },
    { rows: [{ id: 1, name: "treasury" }] },
    { admins: new Set(["treasury"]) },
  ])("draws names from the initial state %o", async (state) => {
    const schema = v.object({ from: v.string(), to: v.string() });
    const machine = taking(schema, ({ from, to }) => from === "treasury" && to === from, state);
    const { message } = await failureOf(simulate(machine, { invariants: { never: (_, step) => !step?.result } }));
    expect(message).toContain('examples: [{ name: "take", input: { from: "treasury", to: "treasury" } }]');
  });

  it("repeats a few texts of a pattern, also if no call succeeds with them", async () => {
    const code = v.pipe(v.string(), v.regex(/^[A-Z]{3}-\d{6}$/));
    const machine = taking(v.tuple([code, code]), ([one, other]) => one === other);
    const { message } = await failureOf(simulate(machine, { invariants: { differ: (_, step) => !step?.result } }));
    expect(message).toContain('input: ["AAA-000000", "AAA-000000"]');
  });

  it("mostly lets the creator of an id use it, and sometimes a stranger", async () => {
    const machine = defineMachine({
      name: "notes",
      caller: v.object({ team: v.string(), user: v.string() }),
      initial: () => ({ owners: new Map<string, string>() }),
      inputs: { edit: v.object({ id: v.string() }) },
      commands: {
        create: ({ owners }, _, { caller, index }) =>
          owners.set(`note ${index}`, JSON.stringify(caller)) && `note ${index}`,
        edit: ({ owners }, { id }, { caller }) =>
          owners.has(id) && { isOwn: owners.get(id) === JSON.stringify(caller) },
      },
    });
    const edits: boolean[] = [];
    await simulate(machine, {
      ...BRIEF,
      invariants: { counts: (_, step) => void (step?.name === "edit" && step.result && edits.push(step.result.isOwn)) },
    });
    const share = edits.filter(Boolean).length / edits.length;
    expect(share).toBeGreaterThan(0.5);
    expect(share).toBeLessThan(0.95);
  });

  it("is longer with more runs", async () => {
    const machine = defineMachine({ name: "idle", initial: () => ({}), commands: { idle: none } });
    let checks = 0;
    const beforeClusters: number[] = [];
    await simulate(machine, {
      ...BRIEF,
      runs: 3,
      invariants: { counts: () => ++checks },
      outside: () => beforeClusters.push(checks),
    });
    const [, second = 0, third = 0] = beforeClusters;
    expect(third - second).toBeGreaterThan(2000);
  });
});
