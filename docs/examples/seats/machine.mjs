// The rules of the box office. A seat is free, held for a while, or sold.
import { defineMachine } from "metalraft";
import * as v from "valibot";

export const SEATS = [..."ABCDEFGH"].flatMap((row) => Array.from({ length: 12 }, (_, at) => row + (at + 1)));
const HOLD_MS = 20_000;

export const seats = defineMachine({
  name: "seats",
  initial: () => ({
    seats: new Map(SEATS.map((seat) => [seat, "free"])),
    // By id. All holds last equally long, so the first one expires first.
    holds: new Map(),
    // The tickets that have not been mailed yet.
    outbox: new Map(),
  }),
  inputs: {
    hold: v.object({
      seats: v.pipe(
        v.array(v.picklist(SEATS, "There is no such seat.")),
        v.nonEmpty(),
        v.maxLength(6, "Choose at most six seats."),
      ),
      email: v.pipe(v.string(), v.maxLength(254), v.email("Enter an email address for the tickets.")),
    }),
    paid: v.number(),
    mailed: v.number(),
  },
  commands: {
    hold(state, { email, seats }, { index, now }) {
      const taken = seats.find((seat) => state.seats.get(seat) !== "free");
      if (taken) throw Object.assign(new Error(`Seat ${taken} has just been taken.`), { code: "taken" });
      for (const seat of seats) state.seats.set(seat, "held");
      state.holds.set(index, { seats: [...new Set(seats)], email, until: now + HOLD_MS });
      return { id: index, ms: HOLD_MS };
    },
    paid(state, id) {
      const hold = state.holds.get(id);
      if (!hold) return "expired";
      state.holds.delete(id);
      for (const seat of hold.seats) state.seats.set(seat, "sold");
      state.outbox.set(id, { id, to: hold.email, seats: hold.seats });
      return "sold";
    },
    expire(state, _, { now }) {
      for (const [id, hold] of state.holds) {
        if (hold.until > now) break;
        state.holds.delete(id);
        for (const seat of hold.seats) state.seats.set(seat, "free");
      }
    },
    mailed: (state, id) => state.outbox.delete(id),
  },
  queries: {
    map: (state) => state.seats,
    nextMail: (state) => state.outbox.values().next().value,
  },
  due: { expire: (state) => state.holds.values().next().value?.until },
});
