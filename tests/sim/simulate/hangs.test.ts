/** Handlers that never settle, and slow ones. The watch gets little patience here. */

import { expect, it } from "vitest";
import { defineDurableMachine } from "../../../host/index.js";
import { type Random, simulate } from "../../../sim/index.js";
import { watchForHangs } from "../../../sim/simulate/environment/hangs.js";
import { BRIEF, exampleOf, failureOf, none } from "./support.js";

const PATIENCE = 10;

function shop(wait: () => Promise<unknown>) {
  const handler = async (_: object, coupon: number) => {
    if (coupon === 0) return;
    watchForHangs(PATIENCE);
    await wait();
  };
  return defineDurableMachine({
    name: "shop",
    open: () => ({}),
    appliedIndex: () => 0,
    transaction: (_, __, apply) => apply(),
    snapshot: () => [],
    restore: none,
    commands: { checkout: handler, idle: none },
    queries: { preview: handler },
  });
}

it.each(["checkout", "preview"])("a call of %s that never settles is reported and shrunk", async (name) => {
  const machine = shop(() => new Promise(none));
  const generate = { idle: none, [name]: (random: Random) => random.below(2) };
  const failure = await failureOf(simulate(machine, { ...BRIEF, generate }));
  expect(failure.message).toContain(`"${name}" never settles`);
  expect(exampleOf(failure)).toEqual([{ name, input: 1 }]);
});

it.each([0, 20 * PATIENCE])("a handler's timer is awaited, while the process pauses for %i ms", async (pause) => {
  const machine = shop(() => {
    setTimeout(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pause), 3 * PATIENCE);
    return new Promise((resolve) => setTimeout(resolve, 10 * PATIENCE));
  });
  const simulation = simulate(machine, {
    generate: {},
    examples: [[{ name: "checkout", input: 1 }]],
    invariants: { unfinished: (_, step) => step === undefined },
  });
  expect((await failureOf(simulation)).rule).toBe('invariant "unfinished"');
});
