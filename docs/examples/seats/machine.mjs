// The rules of the box office. A seat is free, held for a while, or sold.
import { defineMachine } from "metalraft";
import * as v from "valibot";

export const SEATS = [..."ABCDEFGH"].flatMap((row) => Array.from({ length: 12 }, (_, at) => row + (at + 1)));
const HOLD_MS = 20_000;
const MAX_RETRY_MS = 60_000;
const holdOf = (state, buyer) => [...state.holds.values()].find((hold) => hold.buyer === buyer);
const tagsOf = ({ buyer, seats }) => [`buyer/${buyer}`, ...seats.map((seat) => `row/${seat[0]}`)];
// Without `expose`, an error's message would not reach the page.
const refusal = (code, message) => Object.assign(new Error(message), { code, expose: true });

export const seats = defineMachine({
  name: "seats",
  // The buyer's name. It comes from `authorize` in member.mjs, never from the request's body.
  caller: v.string(),
  initial: () => ({
    seats: new Map(SEATS.map((seat) => [seat, "free"])),
    // By id. All holds last equally long, so the first one expires first.
    holds: new Map(),
    // The sold seats, by buyer.
    tickets: new Map(),
    // The mails that have not been sent yet.
    outbox: new Map(),
  }),
  inputs: {
    hold: v.pipe(v.array(v.picklist(SEATS)), v.nonEmpty(), v.maxLength(6, "Choose at most six seats.")),
    paid: v.number(),
    row: v.string(),
  },
  commands: {
    hold(state, seats, { caller: buyer, index: id, now }) {
      const taken = seats.find((seat) => state.seats.get(seat) !== "free");
      if (taken) throw refusal("taken", `Seat ${taken} has just been taken.`);
      if (holdOf(state, buyer)) throw refusal("holding", "Pay for your held seats first.");
      for (const seat of seats) state.seats.set(seat, "held");
      state.holds.set(id, { id, buyer, seats: [...new Set(seats)], until: now + HOLD_MS });
      return id;
    },
    paid(state, id, { now }) {
      if (!state.holds.has(id)) return { status: "expired" };
      const { buyer, seats } = state.holds.get(id);
      state.holds.delete(id);
      for (const seat of seats) state.seats.set(seat, "sold");
      state.tickets.set(buyer, [...(state.tickets.get(buyer) ?? []), ...seats]);
      state.outbox.set(id, { id, to: buyer, seats, created: now, due: now, retryMs: 1000 });
      return { status: "sold", buyer, seats };
    },
    expire(state, _, { now }) {
      const expired = [];
      for (const [id, hold] of state.holds) {
        if (hold.until > now) break;
        state.holds.delete(id);
        for (const seat of hold.seats) state.seats.set(seat, "free");
        expired.push(hold);
      }
      return expired;
    },
    mailed: (state, { id }) => state.outbox.delete(id),
    notMailed(state, { id }, { now }) {
      const mail = state.outbox.get(id);
      if (mail === undefined) return;
      mail.due = now + mail.retryMs;
      mail.retryMs = Math.min(2 * mail.retryMs, MAX_RETRY_MS);
    },
  },
  queries: {
    row: (state, letter) => [...state.seats].filter(([seat]) => seat[0] === letter),
    free: (state) => [...state.seats.values()].filter((status) => status === "free").length,
    mine: (state, _, { caller }) => ({ caller, hold: holdOf(state, caller), tickets: state.tickets.get(caller) ?? [] }),
    unsent: (state, { limit, now }) => [...state.outbox.values()].filter(({ due }) => due <= now).slice(0, limit),
  },
  // A command reruns only the live queries that share a tag with it, and `free`, which has no entry.
  tags: {
    row: (letter) => [`row/${letter}`],
    mine: (_, { caller }) => [`buyer/${caller}`],
    hold: (seats, { caller }) => tagsOf({ buyer: caller, seats }),
    paid: (_, { result }) => (result.status === "sold" ? tagsOf(result) : []),
    expire: (_, { result }) => result.flatMap(tagsOf),
    mailed: () => [],
    notMailed: () => [],
  },
  due: { expire: (state) => state.holds.values().next().value?.until },
});
