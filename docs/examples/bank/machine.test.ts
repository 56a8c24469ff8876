import { test } from "node:test";
import { simulate } from "metalraft/sim";
import { bank } from "./machine.ts";

const NAMES = ["treasury", "ada", "bob"];

test("no money is lost", async () => {
  await simulate(bank, {
    generate: {
      transfer: (random) => ({ from: random.pick(NAMES), to: random.pick(NAMES), amount: random.below(500) }),
      balance: (random) => random.pick(NAMES),
    },
    invariants: { "money is conserved": ({ accounts }) => [...accounts.values()].reduce((a, b) => a + b) === 1000 },
  });
});
