import { test } from "node:test";
import { simulate } from "metalraft/sim";
import { SEATS, seats } from "./machine.mjs";

test("no seat is held twice", async () => {
  await simulate(seats, {
    caller: (random) => `buyer ${random.below(8)}`,
    generate: {
      hold: (random) => [SEATS[random.below(20)]],
      paid: (_, past) => past.result("hold") ?? 0,
      mailed: (_, past) => past.result("hold") ?? 0,
      row: () => "A",
      mine: () => undefined,
      nextMail: () => undefined,
    },
    invariants: {
      "each held seat has one hold": (state) =>
        [...state.holds.values()].flatMap((hold) => hold.seats).length ===
        [...state.seats.values()].filter((status) => status === "held").length,
    },
    sometimes: { "a hold expires": (_, step) => step?.name === "expire" },
    runs: 3,
  });
});
