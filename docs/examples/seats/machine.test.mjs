import { test } from "node:test";
import { simulate } from "metalraft/sim";
import { SEATS, seats } from "./machine.mjs";

test("no seat is held twice, and every ticket is mailed", async () => {
  await simulate(seats, {
    caller: (random) => `buyer ${random.below(8)}`,
    generate: {
      hold: (random) => [SEATS[random.below(20)]],
      paid: (_, past) => past.result("hold") ?? 0,
      row: () => "A",
      mine: () => undefined,
    },
    outside: () => new Set(),
    program(replica, { outside: mailed, random }) {
      const send = (mail) => {
        if (random.oneIn(3)) throw new Error("the mail service is down");
        for (const seat of mail.seats) mailed.add(seat);
      };
      replica.outbox({ pending: "unsent", send, done: "mailed", failed: "notMailed" });
    },
    atEnd: { "every ticket is mailed": (state, mailed) => [...state.tickets.values()].flat().length === mailed.size },
    invariants: {
      "each held seat has one hold": (state) =>
        [...state.holds.values()].flatMap((hold) => hold.seats).length ===
        [...state.seats.values()].filter((status) => status === "held").length,
    },
    sometimes: { "a hold expires": (_, step) => step?.name === "expire" },
    runs: 3,
  });
});
