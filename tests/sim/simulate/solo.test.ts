/** Bugs of logic: solo runs, the past, conditions, upgrades, shrinking and examples. */

import fc from "fast-check";
import * as v from "valibot";
import { describe, expect, expectTypeOf, it, onTestFinished, vi } from "vitest";
import { defineMachine } from "../../../host/index.js";
import { type Random, simulate } from "../../../sim/index.js";
import { longTest } from "../../support/extent.js";
import { BRIEF, exampleOf, failureOf, keeper, none } from "./support.js";

/** With the bug, a voucher is still redeemed at the very moment of its expiry. */
function vouchers(hasBug: boolean) {
  return defineMachine({
    name: "vouchers",
    initial: () => ({ open: new Map<string, number>() }),
    commands: {
      issue({ open }, _: undefined, { now, random }) {
        const voucher = { code: random().toString(16).slice(2), until: now + 937_120 };
        open.set(voucher.code, voucher.until);
        return voucher;
      },
      redeem({ open }, { code }: { code: string; until: number }, { now }) {
        if (now >= (open.get(code) ?? 0) + Number(hasBug)) throw new Error("not valid");
        return open.delete(code);
      },
    },
  });
}

const list = defineMachine({
  name: "list",
  initial: () => ({ items: [] as number[] }),
  commands: {
    push: ({ items }, item: number) => items.push(item),
    pop: ({ items }) => items.pop(),
    set: (state, items: number[]) => void Object.assign(state, { items }),
  },
  queries: { max: ({ items }) => items.toSorted().at(-1) },
});

describe("solo runs", () => {
  it("follow ids, hit a deadline exactly, and print an example that fails until the fix", async () => {
    const run = (hasBug: boolean, more: object) =>
      simulate(vouchers(hasBug), {
        generate: { issue: none, redeem: (_, past) => past.result("issue") },
        invariants: { "in time": (_, step) => step?.name !== "redeem" || !step.result || step.now < step.input.until },
        ...more,
      });
    const failure = await failureOf(run(true, {}));
    expect(failure.message).toMatch(/It takes 2 commands.*jumps ahead by 937 s.*changed:\n {2}state\.open\.get/s);
    expect((await failureOf(run(true, { seed: failure.seed, runs: 1 }))).message).toBe(failure.message);
    const onlyExample = { ...BRIEF, generate: {}, examples: [exampleOf(failure)] };
    expect((await failureOf(run(true, onlyExample))).message).toContain("in examples[0]");
    await run(false, onlyExample);
  });

  it("have uneven mixes, which fill a list", async () => {
    const { message } = await failureOf(
      simulate(list, {
        generate: { push: () => 1, pop: none },
        invariants: { short: ({ items }) => items.length < 200 },
      }),
    );
    expect(message).toMatch(/It takes 200 commands.*150 more steps/s);
    expect(message).not.toContain("budget");
  });

  longTest("say so if the budget of shrinking ends", async () => {
    const machine = defineMachine({ name: "n", initial: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });
    const failure = failureOf(simulate(machine, { generate: { add: none }, invariants: { few: ({ n }) => n < 2048 } }));
    expect((await failure).message).toContain("The budget of shrinking has ended");
  });

  it("have hot keys", async () => {
    const simulation = simulate(list, {
      generate: { push: (random) => random.below(5) },
      invariants: { varied: ({ items }) => items.length < 20 || new Set(items.slice(-20)).size > 1 },
    });
    expect((await failureOf(simulation)).message).toContain("It takes 20 commands");
  });

  it("take the ends of a wide range", async () => {
    const generate = { push: (random: Random) => random.between(1, 1e9) };
    const simulation = simulate(list, { generate, invariants: { below: ({ items }) => items.at(-1) !== 1e9 } });
    expect(exampleOf(await failureOf(simulation))).toEqual([{ name: "push", input: 1e9 }]);
  });

  it("keep random ids unique", async () => {
    await simulate(list, {
      ...BRIEF,
      generate: { push: (random) => Number(Array.from({ length: 14 }, () => random.below(10)).join("")) },
      invariants: { unique: ({ items }) => items.length < 2 || items.at(-1) !== items.at(-2) },
    });
  });

  it("hit a deadline in seconds that is set late in a run", async () => {
    const machine = defineMachine({
      name: "auction",
      initial: () => ({ round: 0, end: 0 }),
      commands: {
        bid(state, seconds: number, { now }) {
          if (now > state.end * 1000)
            Object.assign(state, { round: state.round + 1, end: Math.floor(now / 1000) + seconds });
        },
      },
    });
    const simulation = simulate(machine, {
      generate: { bid: (random) => random.between(1e6, 1e7) },
      invariants: { open: ({ end, round }, step) => round < 3 || step?.now !== end * 1000 },
    });
    expect((await failureOf(simulation)).message).toContain("It takes 4 commands");
  });

  it.each([
    ["queries change nothing", "query"],
    ["plain data", "command"],
  ])("check the rule %s in rare states", async (rule, culprit) => {
    const machine = defineMachine({
      name: "rare",
      initial: () => ({ mark: undefined as unknown }),
      commands: {
        draw(state, _: undefined, { random }) {
          if (random() < 1e-4) state.mark = culprit === "command" ? /no data/ : [1, 2];
        },
      },
      queries: { peek: ({ mark }) => Array.isArray(mark) && mark.reverse().length },
    });
    expect(await failureOf(simulate(machine, { generate: { draw: none, peek: none } }))).toMatchObject({ rule });
  });

  it("meet a leap day", async () => {
    const machine = keeper(({ now }) => new Date(now).toISOString().slice(5, 10));
    const failure = failureOf(
      simulate(machine, { generate: { keep: none }, invariants: { usual: ({ value }) => value !== "02-29" } }),
    );
    expect((await failure).message).toMatch(/It takes 1 command.*from 20\d\d-02-29/);
  });

  it("show a query's result to the invariants", async () => {
    const { message } = await failureOf(
      simulate(list, {
        generate: { push: (random) => random.below(99), max: none },
        invariants: {
          max: ({ items }, step) => step?.name !== "max" || items.every((item) => item <= Number(step.result)),
        },
      }),
    );
    expect(message).toMatch(/after query "max".*It takes 2 commands, 1 query/s);
  });

  it("compare an error as it was thrown, although it holds a part of the state", async () => {
    const machine = defineMachine({
      name: "pin",
      initial: () => ({ tries: 0 }),
      commands: {
        enter(state) {
          if (++state.tries % 50 === 0) throw Object.assign(new Error("locked"), { state });
        },
      },
    });
    await simulate(machine, { ...BRIEF, generate: { enter: none } });
  });

  it("do not blame the machine for an invariant that changes the state", async () => {
    await simulate(list, {
      ...BRIEF,
      generate: { set: () => [1, 2], max: none },
      invariants: { drains: ({ items }) => items.pop() !== 1 },
    });
  });
});

describe("shrinking", () => {
  it.each([
    ["a function", (random: Random) => Array.from({ length: random.below(9) }, () => random.between(5, 9999))],
    ["an arbitrary", fc.array(fc.integer({ min: 5, max: 9999 }))],
  ])("reduces the input of %s", async (_, set) => {
    const invariants = { small: ({ items }: { items: number[] }) => items.every((item) => item < 777) };
    const example = exampleOf(await failureOf(simulate(list, { generate: { set }, invariants })));
    expect(example).toEqual([{ name: "set", input: [777] }]);
  });

  it("keeps an input within its generator's range", async () => {
    const simulation = simulate(list, {
      generate: { push: (random) => random.between(5, 99) },
      invariants: { empty: ({ items }) => items.length === 0 },
    });
    expect(exampleOf(await failureOf(simulation))).toEqual([{ name: "push", input: 5 }]);
  });

  it("prints any plain data as JavaScript", async () => {
    const input = {
      "a b": new Map([[1n, new Set([-0, "\n"])]]),
      at: new Date(5),
      bytes: Uint8Array.of(1),
      no: undefined,
    };
    const simulation = simulate(keeper(none), {
      generate: { keep: () => input as never },
      invariants: { first: (_, step) => !step },
    });
    expect(exampleOf(await failureOf(simulation))).toStrictEqual([{ name: "keep", input }]);
  });
});

it("cluster runs have the past and the steps too, and both are typed", async () => {
  let isCluster = false;
  await simulate(vouchers(false), {
    ...BRIEF,
    outside() {
      isCluster = true;
    },
    generate: {
      issue: none,
      redeem(_, past) {
        expectTypeOf(past.result("issue")).toEqualTypeOf<{ code: string; until: number }>();
        return { code: past.result("issue").code, until: past.now };
      },
    },
    sometimes: {
      redeemed(_, step) {
        if (step?.name !== "redeem") return false;
        expectTypeOf(step.result).toEqualTypeOf<boolean | undefined>();
        return isCluster && step.result === true && Math.abs(step.now - step.input.until) < 100;
      },
    },
  });
});

describe("a green test", () => {
  it.each<[string, () => unknown]>([
    ["TypeError", () => JSON.parse("{}").owner.name],
    ["ReferenceError", () => new Function("return missing")()],
    ["RangeError", () => new Date(Number.NaN).toISOString()],
  ])("has no %s of the engine", async (name, slip) => {
    const { message } = await failureOf(simulate(keeper(slip), { generate: { keep: none } }));
    expect(message).toMatch(new RegExp(`"keep" throws ${name}: .*\\n {2}at .*solo\\.test\\.ts:\\d+`));
  });

  it("may have deliberate errors in the engine's words, and warns if nothing else happens", async () => {
    const emitWarning = vi.spyOn(process, "emitWarning").mockImplementation(none);
    onTestFinished(() => emitWarning.mockRestore());
    const prepared = new TypeError("Invalid amount");
    const machine = keeper(({ index }) => {
      throw index % 2 === 0 ? prepared : new TypeError("the callback is not a function");
    });
    const { warnings } = await simulate(machine, { ...BRIEF, generate: { keep: none } });
    expect(warnings).toEqual([expect.stringMatching(/^"keep" never succeeded.*throws TypeError/)]);
    expect(emitWarning).toHaveBeenCalledOnce();
  });

  it("has met every condition of sometimes", async () => {
    const simulation = simulate(list, {
      ...BRIEF,
      generate: { set: () => [1] },
      sometimes: { one: ({ items }) => items.length === 1, two: ({ items }) => items.length === 2 },
    });
    expect(await failureOf(simulation)).toMatchObject({ rule: 'sometimes "two"' });
  });
});

describe("an upgrade", () => {
  const tags = (first: string[], suffix: string, more: object = {}) =>
    defineMachine({
      name: "tags",
      initial: () => ({ tags: new Set(first) }),
      commands: { tag: (state, tag: string) => void state.tags.add(tag + suffix) },
      ...more,
    });
  const options = { ...BRIEF, generate: { tag: () => "a" }, upgradeFrom: tags([], "") };

  it("fails if only the order of a Set differs from that of a replay", async () => {
    const migrate = (state: { tags: Set<string> }) => ({ tags: state.tags.add("new") });
    const { message } = await failureOf(simulate(tags(["new"], "", { version: 2, migrate }), options));
    expect(message).toMatch(/order of a Map or a Set.*1 command, no fault and 1 upgrade.*upgrade to version 2/s);
  });

  it("to edited code of the same version must keep the old log's effects", async () => {
    const failure = await failureOf(simulate(tags([], "!"), options));
    expect(failure.message).toContain("the edited code treats it differently");
    expect(exampleOf(failure)).toEqual([{ name: "tag", input: "a" }, "upgrade"]);
    await simulate(tags([], ""), options);
  });

  it("fails with the error of its migration", async () => {
    const migrate = (state: { tags: Set<string> }) => (state.tags.size > 0 ? JSON.parse("") : state);
    const { message } = await failureOf(simulate(tags([], "", { version: 2, migrate }), options));
    expect(message).toMatch(/the migration throws.*It takes 1 command/s);
  });

  longTest("may add a field, also after a snapshot from before the first command", async () => {
    const more = {
      version: 2,
      initial: () => ({ tags: new Set(), n: 0 }),
      migrate: (state: object) => ({ ...state, n: 0 }),
    };
    await simulate(tags([], "", more), {
      ...options,
      members: 3,
      faults: "snapshot:10,kill,slow:10,drop:10",
    });
  });
});

describe("timers and schemas", () => {
  const lamp = defineMachine({
    name: "lamp",
    initial: () => ({ until: undefined as number | undefined }),
    inputs: { light: v.pipe(v.string(), v.digits(), v.transform(Number)) },
    commands: {
      light: (state, ms, { now }) => (state.until = now + ms),
      darken(state, _: undefined, { now }) {
        const lateness = now - Number(state.until);
        state.until = undefined;
        return lateness;
      },
    },
    due: { darken: ({ until }) => until },
  });
  const generate = { light: (random: Random) => random.pick(["20", "soon"]) };

  it("run unasked in both kinds of runs", async () => {
    let isCluster = false;
    await simulate(lamp, {
      ...BRIEF,
      generate,
      outside() {
        isCluster = true;
      },
      invariants: {
        validated: (_, step) => step?.name !== "light" || step.result === step.now + 20,
        "never early": (_, step) => step?.name !== "darken" || Number(step.result) >= 0,
      },
      sometimes: {
        punctual: (_, step) => !isCluster && step?.result === 0,
        "in a cluster": (_, step) => isCluster && step?.name === "darken",
      },
      atEnd: { dark: ({ until }) => until === undefined },
    });
  });

  it("are steps of a failure", async () => {
    const simulation = simulate(lamp, { generate, invariants: { lit: (_, step) => step?.name !== "darken" } });
    expect((await failureOf(simulation)).message).toMatch(/It takes 2 commands.*timer darken\(\).*kind: "timer"/s);
  });
});

it.each<[object, string]>([
  [{ examples: [{ name: "pop" }] }, "examples[0] is"],
  [{ examples: [[{ name: "pup" }]] }, "examples[0][0].name"],
  [{ examples: [[{ name: "pop", now: "noon" }]] }, "examples[0][0].now"],
  [{ examples: [{ seed: 1, steps: [], cluster: { members: 9 } }] }, "examples[0].cluster.members"],
  [{ examples: [["upgrade"]] }, "give upgradeFrom"],
  [{ harmlessReads: "pino" }, "harmlessReads is"],
  [{ harmlessReads: ["pino"] }, "harmlessReads[0] is"],
  [{ machineFile: 7 }, "machineFile is"],
  [{ alike: ["clock"] }, "timeZone, locale, rowOrder"],
  [{ sometimes: { a: true } }, '"a" of sometimes'],
  [{ generate: { pop: (_: Random, past: { input(name: string): unknown }) => past.input("pup") } }, "names no call"],
])("bad options are refused: %j", async (options, message) => {
  await expect(simulate(list, { generate: { pop: none }, ...options })).rejects.toThrow(message);
});

it("an object of the module is named although the state holds it at many paths", async () => {
  const defaults = { tags: [] as number[] };
  const machine = defineMachine({
    name: "tags",
    initial: () => ({}) as Record<number, typeof defaults>,
    commands: {
      tag(items, key: number) {
        items[key] ??= { ...defaults };
        items[key].tags.push(key);
      },
    },
  });
  const { rule } = await failureOf(simulate(machine, { generate: { tag: (random) => random.below(20) } }));
  expect(rule).toBe("members share nothing");
});

describe("a report also names the failure before shrinking", () => {
  const messageWith = async (atZero: (state: { zeros: number }) => unknown) => {
    const machine = defineMachine({
      name: "two bugs",
      initial: () => ({ zeros: 0, calls: 0 }),
      commands: {
        put(state, value: number) {
          if (value === 0) atZero(state);
          if (++state.calls === 3) Reflect.get(state, "missing").first();
        },
      },
    });
    const generate = { put: (random: Random) => random.below(1e9) };
    const invariants = { "no zero": ({ zeros }: { zeros: number }) => zeros === 0 };
    return (await failureOf(simulate(machine, { ...BRIEF, generate, invariants, seed: 1 }))).message;
  };

  it("if shrinking arrives at another rule, or at another error", async () => {
    expect(await messageWith((state) => state.zeros++)).toMatch(/"no zero".*Before shrinking.*'first'/s);
    expect(await messageWith((state) => Reflect.get(state, "missing").second())).toMatch(
      /'second'.*Before shrinking.*'first'/s,
    );
  });

  it("but not if the failure stays the same", async () => {
    expect(await messageWith(none)).not.toContain("Before shrinking");
  });
});
