/** The user's program in simulated processes. catalog.ts lists the bugs of programs that must be found. */

import { expect, expectTypeOf, it } from "vitest";
import { simulate } from "../../../sim/index.js";
import { orders } from "./programs.js";
import { BRIEF, exampleOf, failureOf } from "./support.js";

it("has virtual clocks and timers, and a run waits for a long sleep", async () => {
  const waits: number[] = [];
  await simulate(orders, {
    ...BRIEF,
    async program() {
      clearTimeout(setTimeout(() => waits.push(-1), 5));
      const start = Date.now();
      await new Promise((resolve) => setTimeout(resolve, 7000));
      waits.push(Date.now() - start);
    },
  });
  expect(waits).toEqual([7000]);
});

it("skips the time in which it sleeps, on all its clocks", async () => {
  const hours = new Set<number>();
  const { virtualSeconds } = await simulate(orders, {
    ...BRIEF,
    faults: "clock",
    async program(_, { sleep }) {
      for (;;) {
        const [day, monotonic] = [Date.now(), performance.now()];
        await sleep(5 * 36e5);
        expect(performance.now() - monotonic).toBeCloseTo(5 * 36e5, -1);
        hours.add(Math.round((Date.now() - day) / 36e5));
      }
    },
  });
  expect(hours).toContain(5);
  expect(virtualSeconds).toBeLessThan(6);
});

it("gets time at the end for a rare job beside a frequent one", async () => {
  await simulate(orders, {
    ...BRIEF,
    program({ commands }) {
      setInterval(() => undefined, 500);
      setTimeout(() => commands.place(), 30_000);
    },
    atEnd: { placed: ({ placed }) => placed === 1 },
  });
});

it("sees the inputs of generated calls in its events", async () => {
  await simulate(orders, {
    ...BRIEF,
    generate: { ship: () => 7 },
    outside: () => new Set<unknown>(),
    program(replica, { outside }) {
      expectTypeOf(replica.commands.ship).returns.resolves.toBeNumber();
      replica.on("change", ({ command, input }) => command && outside.add(input));
    },
    atEnd: { seen: (_, outside) => void expect([...outside]).toEqual([7]) },
  });
});

it("fails for an error of work that it does not wait for, and its example repeats that", async () => {
  const run = (more: object) =>
    failureOf(
      simulate(orders, { ...BRIEF, program: (replica) => void replica.whileLeader(() => JSON.parse("")), ...more }),
    );
  const failure = await run({ members: 2 });
  expect(failure.message).toMatch(/the program of member 1 throws: .*\n {2}at .*program\.test\.ts.*on 1 member/s);
  expect((await run({ examples: [exampleOf(failure)] })).message).toContain("in examples[0]");
});

it("comes to an end although it never sleeps", async () => {
  const { queries } = await simulate(orders, {
    ...BRIEF,
    async program(replica) {
      for (;;) await replica.queries.all(undefined, { consistency: "local" });
    },
  });
  expect(queries).toBeGreaterThan(100);
});
