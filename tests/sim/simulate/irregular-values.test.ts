import { expect, it } from "vitest";
import { defineMachine } from "../../../host/index.js";
import { simulate } from "../../../sim/index.js";

it("passes a machine with holes and a Buffer, and gives its invariants the same values", async () => {
  const hall = defineMachine({
    name: "hall",
    initial: () => ({ seats: new Array<number>(3), last: Buffer.of(0), bits: Uint8Array.of(7) }),
    commands: {
      book(state, seat: number) {
        state.seats[seat + 1] = seat;
        state.last = Buffer.of(seat);
      },
    },
  });
  const { commands } = await simulate(hall, {
    seed: 1,
    runs: 2,
    generate: { book: (random) => random.below(9) },
    invariants: {
      "the values are exact": ({ last, seats }) => !(0 in seats) && last.toString("hex").length === 2,
      "bytes begin where their ArrayBuffer does": ({ bits }) => new DataView(bits.buffer).getUint8(0) === 7,
    },
  });
  expect(commands).toBeGreaterThan(0);
});
