/** `simulate` on machines with and without bugs. simulate.long.test.ts tries more seeds. */

import { readFileSync } from "node:fs";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { defineMachine } from "../../../host/index.js";
import { type Generator, Random, type SimulateOptions, simulate } from "../../../sim/index.js";
import { MACHINE_FAULTS } from "../../../sim/simulate/options.js";
import { INCLUDES_ALL_TIER, INCLUDES_LONG_TIER, longTest } from "../../support/extent.js";
import { BUGGY, CORRECT, MORE_RUNS } from "./catalog.js";
import { bank, queue } from "./machines.js";
import { BRIEF, exampleOf, failureOf, none } from "./support.js";

/** These bugs need a compiler, files, or many cluster runs. */
const SLOW = /^a (store|restoration|digest|program|constant|\.wasm)/;
/** The model of any cluster run finds these, so the smallest one does. */
const IN_MODEL = /^a cache/;
/** The others take seconds each. */
const QUICK_CORRECT = ["bank", "upgrade", "retries"];

const counter = defineMachine({
  name: "counter",
  initial: () => ({ count: 0, notes: [] as unknown[] }),
  commands: {
    add: (state, amount: number) => (state.count += amount),
    note: (state, note: { text: string; big: bigint }) => void state.notes.splice(0, 1, note),
  },
});

describe("a bug", () => {
  it.each(BUGGY.filter(([name]) => INCLUDES_LONG_TIER || !SLOW.test(name)))(
    "is found and explained: %s",
    async (name, subject, message) => {
      const failure = await failureOf(
        subject()(!INCLUDES_ALL_TIER && IN_MODEL.test(name) ? BRIEF : { ...MORE_RUNS[name] }),
      );
      expect(failure.message).toMatch(message);
      const example = exampleOf(failure);
      if (Array.isArray(example)) return;
      // The entry of a cluster run needs no generator.
      const onlyExample = { runs: 1, generate: {}, examples: [example] };
      const again = await failureOf(subject()(onlyExample));
      expect(again).toMatchObject({ rule: failure.rule, message: expect.stringContaining("in examples[0]") });
    },
  );

  it("that needs no fault is shown without one, and its last line repeats it", async () => {
    const { message, seed } = await failureOf(bank("throws halfway")({ seed: 5 }));
    expect(message).toMatch(/It takes \d commands? and no fault/);
    expect(message).toMatch(new RegExp(`seed: ${seed}, runs: 1 }\\)$`));
    expect((await failureOf(bank("throws halfway")({ seed, runs: 1 }))).message).toBe(message);
  });

  longTest("of a polling program is shown without the calls that only keep it busy", async () => {
    const queue = defineMachine({
      name: "queue",
      initial: () => ({ added: 0, sent: 0 }),
      commands: {
        add: (state) => ++state.added,
        done: (state, mail: number) => (state.sent = Math.max(state.sent, mail)),
      },
      queries: { next: ({ added, sent }) => (sent < added ? sent + 1 : undefined) },
    });
    const run = simulate(queue, {
      seed: 2,
      runs: 1,
      generate: { add: () => undefined },
      outside: (): number[] => [],
      program: (replica, { outside, sleep }) =>
        replica.whileLeader(async (signal) => {
          for (; !signal.aborted; await sleep(50)) {
            const mail = await replica.queries.next();
            if (mail === undefined) continue;
            outside.push(mail);
            await replica.commands.done(mail);
          }
        }),
      atEnd: { "no mail is sent twice": (_, mails) => new Set(mails).size === mails.length },
    });
    expect((await failureOf(run)).message).toContain("outside: [ 1, 1 ]");
  });

  it("is listed with the results of its queries", async () => {
    const { message } = await failureOf(bank("query inserts")());
    expect(message).toMatch(/ms {2}member \d: balance\('\w+'\) → 0\n/);
  });

  it("in memory is found beyond the view, and a view that throws does not hide it", async () => {
    const invariants = { "it is small": ({ count }: { count: number }) => count < 1 };
    const failure = (view: () => unknown) =>
      failureOf(simulate(counter, { generate: { add: () => 1 }, invariants, view }));
    expect((await failure(() => "a constant")).message).toContain("state: 'a constant'");
    expect((await failure(() => expect.unreachable("oops"))).message).toMatch(/state: .view\(\) throws: .*oops/);
  });

  it("has its bytes in rows for the explorer", async () => {
    const view = () => ({ bytes: Uint8Array.from({ length: 10 }, (_, at) => at * 17) });
    const options = { generate: { add: () => 1 }, invariants: { never: () => false }, view };
    const { message } = await failureOf(simulate(counter, options));
    const { states } = JSON.parse(readFileSync(/--failure (\S+)/.exec(message)?.[1] ?? "", "utf8"));
    expect(states).toEqual(["{\n  bytes: Uint8Array(10) [\n       0: 0011223344556677\n       8: 8899\n  ]\n}"]);
  });

  it("in an invariant that is async is not blamed on a command", async () => {
    const invariants = { later: async () => true };
    const { message } = await failureOf(simulate(counter, { generate: { add: () => 1 }, invariants, runs: 1 }));
    expect(message).toContain('the invariant "later" returns a promise');
  });

  it("in a query that only reorders a map is not blamed on a command", async () => {
    const touch = (cache: Map<number, boolean>, key: number) => cache.delete(key) && cache.set(key, true).has(key);
    const machine = defineMachine({
      name: "lru",
      initial: () => ({ cache: new Map([1, 2, 3].map((key) => [key, true])) }),
      commands: { oldest: ({ cache }) => [...cache.keys()][0] },
      queries: { has: ({ cache }, key: number) => touch(cache, key) },
    });
    const generate = { oldest: () => undefined, has: () => 1 };
    const { message } = await failureOf(simulate(machine, { generate, faults: "none", runs: 1 }));
    expect(message).toMatch(/query "has" changes the state.*\n {2}state\.cache\.keys\(\)\[0\]: 1 before, 2 after/);
  });

  it("leaves the process's clocks and randomness as they were", async () => {
    const sources = () => [
      Date,
      Math.random,
      performance.now,
      process.hrtime,
      crypto.randomUUID,
      Object.getOwnPropertyDescriptor(process, "pid"),
    ];
    const before = sources();
    await failureOf(queue("random token")());
    expect(sources()).toEqual(before);
  });
});

describe("a correct machine", () => {
  it.each(Object.entries(CORRECT).filter(([name]) => INCLUDES_LONG_TIER || QUICK_CORRECT.includes(name)))(
    "raises no alarm: %s",
    async (_, subject) => {
      expect((await subject()({ runs: 2 })).commands).toBeGreaterThan(15);
    },
  );

  longTest("meets every kind of fault by default, if it has a program", async () => {
    const { counts } = await simulate(counter, { generate: { add: () => 1 }, program: none });
    const rare = ["torn-sector", "torn-page", "reorder", "members replaced"];
    expect(Object.keys(counts)).toEqual(expect.arrayContaining([...MACHINE_FAULTS, ...rare]));
  });

  it("is not blamed for a disk that rots before the cluster has begun", async () => {
    const options = { generate: { add: () => 1 }, program: none, seed: 44858578346738, runs: 1 };
    expect(await simulate(counter, options)).toMatchObject({ runs: 1 });
  });

  longTest("does not wait for a fault that cannot occur", async () => {
    const summary = await simulate(counter, {
      generate: { add: () => 1 },
      program: none,
      members: 1,
      faults: "torn-page,drop",
    });
    expect(summary).toMatchObject({ runs: 20, counts: {} });
  });

  it("gets two cluster runs by default, and is told if the time limit cuts its solo runs short", async () => {
    const options = { generate: { add: () => 1 }, members: 1, faults: "none" };
    expect(await simulate(counter, options)).toMatchObject({ runs: 2 });
    expect(await simulate(counter, { ...options, seconds: 0.001 })).toMatchObject({ runs: 1, isSoloCutShort: true });
  });

  it.each(INCLUDES_LONG_TIER ? (["bank", "ledger", "retries"] as const) : (["bank"] as const))(
    "has the same run for the same seed: %s",
    async (name) => {
      const run = (seed: number) => CORRECT[name]()({ seed, runs: 1, members: 3 });
      const [one, again, other] = await Promise.all([run(7), run(7), run(8)]);
      expect(again).toEqual(one);
      expect(other.digest).not.toBe(one.digest);
    },
  );

  it("runs alone, without faults, and with long inputs", async () => {
    const generate = { note: () => ({ text: "x".repeat(20_000), big: 1n }) };
    const { commands, counts } = await simulate(counter, { generate, members: 1, faults: "none", runs: 1 });
    expect(commands).toBeGreaterThanOrEqual(30);
    expect(counts).toEqual({});
  });

  it("may recognize a date by its constructor", async () => {
    const machine = defineMachine({
      name: "dates",
      initial: () => ({ isDate: true }),
      commands: { look: (state, date: Date) => (state.isDate = date.constructor === Date) },
    });
    const invariants = { "it is a date": ({ isDate }: { isDate: boolean }) => isDate };
    await simulate(machine, { generate: { look: () => new Date(0) }, invariants, ...BRIEF });
    expect(new Date().constructor).toBe(Date);
  });

  it("takes inputs from fast-check's arbitraries", async () => {
    const generate = {
      add: fc.integer({ min: 1, max: 9 }),
      note: fc.record({ text: fc.string(), big: fc.bigInt(), id: fc.uuid(), at: fc.date({ noInvalidDate: true }) }),
    };
    await simulate(counter, { generate, invariants: { "it only rises": ({ count }) => count >= 0 }, ...BRIEF });
    const small = simulate(counter, {
      generate,
      invariants: { "it is small": ({ count }) => expect(count).toBeLessThan(9) },
    });
    expect((await failureOf(small)).message).toMatch(/expected \d+ to be less than 9/);
  });
});

it("a test can call the functions of its options without past and step", () => {
  const options: SimulateOptions<{ count: number }, typeof counter.commands, object> = {
    generate: { add: (random) => random.below(1) },
    invariants: { "it is zero": ({ count }) => count === 0 },
  };
  const add = options.generate.add satisfies Generator<number> | undefined;
  const count = typeof add === "function" ? add(new Random(1)) : 1;
  expect(options.invariants?.["it is zero"]?.({ count })).toBe(true);
});

it("a helper keeps the default of its second parameter, unless that stands for the step", async () => {
  const amount = (random: Random, most = 10) => random.below(most);
  const isAtLeast = ({ count }: { count: number }, least = 0) => count >= least;
  const isFirst = (_: unknown, last = {}) => !("name" in last);
  const options = { ...BRIEF, generate: { add: amount }, invariants: { isAtLeast, isFirst } };
  expect((await failureOf(simulate(counter, options as never))).rule).toBe('invariant "isFirst"');
});

it.each<[object, string]>([
  [{ generate: { ad: () => 1 } }, 'generate.ad is no command or query of "counter": there are add, note'],
  [{ generate: {} }, "generate names no command"],
  [{ generate: { add: 1 } }, "generate.add is 1"],
  [{ generate: { add: () => () => 1 } }, "generate.add: input is a function"],
  [
    { generate: { add: () => Math.random() } },
    "generate.add reads Math.random(), so the same seed would give another run",
  ],
  [{ generate: { add: fc.nat().map((ms) => Date.now() + ms) } }, "generate.add reads Date.now()"],
  [{ generate: { note: () => crypto.randomUUID() } }, "generate.note reads crypto.randomUUID()"],
  [{ generate: { add: () => 1 }, invariant: {} }, "has no field invariant"],
  [{ generate: { add: () => 1 }, faults: ["crash"] }, 'there is no fault "crash": choose among'],
  [{ generate: { add: () => 1 }, upgradeFrom: { ...counter, version: 2 } }, "in a version up to 1"],
])("bad options are refused: %#", async (options, message) => {
  await expect(simulate(counter, options as never)).rejects.toThrow(message);
});
