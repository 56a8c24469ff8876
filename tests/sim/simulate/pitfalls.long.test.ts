/** Stuck and late timers, expired keys, changes before an error, and the state before a step. */

import { describe, expect, it } from "vitest";
import { defineMachine } from "../../../host/index.js";
import { type Random, simulate } from "../../../sim/index.js";
import { orders } from "./programs.js";
import { BRIEF, exampleOf, failureOf, none, warningsOf } from "./support.js";

const [MINUTE, DAY] = [6e4, 864e5];

describe("a timer", () => {
  const reminders = (sweep: (times: number[], now: number) => unknown) =>
    defineMachine({
      name: "reminders",
      initial: () => ({ times: [] as number[], sweeps: 0 }),
      commands: {
        add: ({ times }, count: number, { now }) => times.push(...Array<number>(count).fill(now + MINUTE)),
        sweep: (state, _: undefined, { now }) => void [state.sweeps++, sweep(state.times, now)],
      },
      due: { sweep: ({ times }) => times[0] },
    });
  const options = { ...BRIEF, generate: { add: (random: Random) => random.below(4) } };
  const oneByOne = (times: number[], now: number) => Number(times[0]) < now && times.shift();

  it("that stays due warns, although its command changes the state", async () => {
    const warnings = await warningsOf(
      simulate(
        reminders((times) => times.length > 1 && times.shift()),
        options,
      ),
    );
    expect(warnings).toEqual([expect.stringContaining('the timer "sweep" stays due')]);
  });

  it("that works through equal deadlines, a millisecond late, does not", async () => {
    expect(await warningsOf(simulate(reminders(oneByOne), options))).toEqual([]);
  });

  it("is named in a failure only if its lateness explains that", async () => {
    const sweep = (times: number[]) => times.shift();
    const run = (holds: (times: number[], now: number) => boolean) =>
      failureOf(
        simulate(reminders(sweep), {
          ...options,
          invariants: { it: ({ times }, step) => holds(times, step?.now ?? 0) },
        }),
      );
    const late = await run((times, now) => times.every((time) => now < time + MINUTE));
    expect(late.message).toMatch(/The timer "sweep" is \d+ min late.*With punctual timers, these calls pass/);
    expect((await run((times) => times.length < 5)).message).not.toContain("The timer");
  });
});

describe("a key", () => {
  const run = (pause: number, more: object = {}) =>
    simulate(orders, {
      ...BRIEF,
      faults: "clock",
      async program({ commands }, { sleep }) {
        await commands.place(undefined, { key: "order" });
        await sleep(pause);
        await commands.place(undefined, { key: "order" });
      },
      invariants: { once: ({ placed }) => placed <= 1 },
      ...more,
    });

  it("that is repeated after its lifetime warns", async () => {
    expect(await warningsOf(run(2 * DAY))).toEqual([expect.stringMatching(/repeats the key "order" of "place" after/)]);
    expect(await warningsOf(run(DAY / 2))).toEqual([]);
  });

  it("expires with the option keys", async () => {
    const faults = "none";
    expect((await failureOf(run(3000, { faults, keys: { lifetime: 1000 } }))).rule).toBe('invariant "once"');
    expect(await warningsOf(run(3000, { faults, keys: { lifetime: 9000 } }))).toEqual([]);
    await expect(run(1, { keys: { lifetime: 0 } })).rejects.toThrow("keys.lifetime");
  });
});

it("a command whose change stays after an error warns, also if that is rare among its errors", async () => {
  const till = (checksFirst: boolean, atomic = false) =>
    defineMachine({
      name: "till",
      atomic,
      initial: () => ({ total: 0 }),
      commands: {
        pay(state, amount: number) {
          if (amount % 50 === 1) throw new Error(`${amount} is refused`);
          if (!checksFirst || amount > 0) state.total++;
          if (amount === 0) throw new Error("nothing to pay");
        },
      },
    });
  const options = { ...BRIEF, runs: 2, generate: { pay: (random: Random) => random.next() % 10_000 } };
  expect(await warningsOf(simulate(till(false), options))).toEqual([
    expect.stringMatching(
      /^command "pay" changes the state, and then throws Error: nothing to pay.*\n {2}state\.total: /,
    ),
  ]);
  expect(await warningsOf(simulate(till(true), { ...options, runs: 1 }))).toEqual([]);
  expect(await warningsOf(simulate(till(false, true), { ...options, runs: 1 }))).toEqual([]);
});

describe("step.before", () => {
  let applied = 0;
  const counter = defineMachine({
    name: "counter",
    initial: () => ({ count: 0 }),
    commands: {
      add(state, amount: number) {
        applied++;
        state.count += amount;
      },
    },
    queries: { count: ({ count }) => count },
  });
  const generate = { add: (random: Random) => 5 - random.below(7), count: none };

  it("is the state before each call, in both kinds of runs", async () => {
    let isCluster = false;
    await simulate(counter, {
      ...BRIEF,
      generate,
      outside: () => (isCluster = true),
      invariants: {
        exact: ({ count }, step) => !step || step.before.count === count - (step.name === "add" ? step.input : 0),
      },
      sometimes: { "in a cluster": ({ count }, step) => isCluster && step && step.before.count < count },
    });
  });

  it("finds a step that goes back", async () => {
    const simulation = simulate(counter, {
      generate,
      invariants: { rises: ({ count }, step) => !step || count >= step.before.count },
    });
    expect(exampleOf(await failureOf(simulation))).toEqual([{ name: "add", input: -1 }]);
  });

  it("costs no command unless it is read", async () => {
    const count = async (holds: (step: unknown) => unknown) => {
      applied = 0;
      await simulate(counter, { ...BRIEF, generate, invariants: { it: (_, step) => holds({ ...step }) } });
      return applied;
    };
    expect(await count((step) => JSON.stringify(step))).toBe(await count(none));
  });
});

it("some runs stay with one earlier result", async () => {
  const machine = defineMachine({
    name: "orders",
    initial: () => ({ stages: [] as number[] }),
    commands: {
      open: ({ stages }) => stages.push(0) - 1,
      advance: ({ stages }, id: number) => stages.splice(id, 1, Number(stages[id]) + 1)[0],
    },
  });
  const isOldAndFar = (state: { stages: number[] }, step?: { input: unknown; result: unknown }) =>
    step?.input !== undefined && Number(step.result) >= 25 && state.stages.length > Number(step.input) + 20;
  const generate = { open: none, advance: (_: Random, past: { result(name: "open"): number }) => past.result("open") };
  await simulate(machine, { ...BRIEF, runs: 3, generate: generate as never, sometimes: { isOldAndFar } });
});
