/** Handlers that never settle, and slow ones. The watch gets little patience here. */

import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { defineDurableMachine } from "../../../host/index.js";
import { simulate } from "../../../sim/index.js";
import { stopWatchingForHangs, unlessHanging, watchForHangs } from "../../../sim/simulate/environment/hangs.js";
import { BRIEF, exampleOf, failureOf, none } from "./support.js";

const PATIENCE = 10;

it.each(["checkout", "preview"])("a call of %s that never settles is reported and shrunk", async (name) => {
  const handler = async (_: object, coupon: number) => {
    if (coupon === 0) return;
    watchForHangs(PATIENCE);
    await new Promise(none);
  };
  const machine = defineDurableMachine({
    name: "shop",
    open: () => ({}),
    appliedIndex: () => 0,
    transaction: (_, __, apply) => apply(),
    snapshot: () => [],
    restore: none,
    commands: { checkout: handler, idle: none },
    queries: { preview: handler },
  });
  const generate = { idle: none, [name]: (random: { below(bound: number): number }) => random.below(2) };
  const failure = await failureOf(simulate(machine, { ...BRIEF, generate }));
  expect(failure.message).toContain(`"${name}" never settles`);
  expect(exampleOf(failure)).toEqual([{ name, input: 1 }]);
});

it("a handler that waits for a timer is not aborted", async () => {
  watchForHangs(PATIENCE);
  onTestFinished(stopWatchingForHangs);
  expect(await unlessHanging("slow", sleep(10 * PATIENCE, "done"))).toBe("done");
});
