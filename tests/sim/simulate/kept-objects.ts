/** Machines whose module keeps objects that are also in the state: constants, and an index. */

import { defineMachine } from "../../../host/index.js";
import { type Random, simulate } from "../../../sim/index.js";
import type { Subject } from "./machines.js";

export function billing(bug?: "identity"): Subject {
  const FREE = Object.freeze({ name: "free" });
  const PAID = Object.freeze({ name: "paid" });
  type User = { plan: { readonly name: string }; cents: number };
  const machine = defineMachine({
    name: "billing",
    initial: () => ({ users: new Map<number, User>(), bills: 0 }),
    commands: {
      join: ({ users }, id: number) => void users.set(id, { plan: FREE, cents: 0 }),
      upgrade: ({ users }, id: number) => void Object.assign(users.get(id) ?? {}, { plan: PAID }),
      bill(state, id: number) {
        // A refusal undoes this.
        state.bills++;
        const user = state.users.get(id);
        if (user === undefined) throw new Error("no such user");
        if (bug === "identity" ? user.plan === FREE : user.plan.name === FREE.name) throw new Error("the plan is free");
        // This lasts only until the command returns.
        Object.freeze(Object.assign(user, { cents: user.cents + 900 }));
      },
    },
  });
  const id = (random: Random) => random.below(5);
  return (options) => simulate(machine, { generate: { join: id, upgrade: id, bill: id }, ...options });
}

/** The correct machine has the positions of its rows in the index, and the faulty ones have the rows. */
export function accounts(bug?: "index of rows" | "index is not rebuilt", atomic = true): Subject {
  type Row = { id: number; cents: number };
  type State = { rows: Row[] };
  const indexes = new WeakMap<object, Map<number, { row: Row; at: number }>>();
  const indexOf = (state: State) => {
    const rows = bug === "index is not rebuilt" || indexes.has(state) ? [] : state.rows;
    const index = indexes.get(state) ?? new Map(rows.map((row, at) => [row.id, { row, at }]));
    indexes.set(state, index);
    return index;
  };
  const machine = defineMachine({
    name: "accounts",
    atomic,
    initial: (): State => ({ rows: [] }),
    commands: {
      open(state, id: number) {
        if (state.rows.some((row) => row.id === id)) return false;
        const row = { id, cents: 0 };
        indexOf(state).set(id, { row, at: state.rows.length });
        return state.rows.push(row);
      },
      pay(state, id: number) {
        const found = indexOf(state).get(id);
        const row = found && (bug === undefined ? state.rows[found.at] : found.row);
        if (row !== undefined) row.cents += 5;
      },
    },
  });
  const id = (random: Random) => random.below(20);
  return (options) => simulate(machine, { generate: { open: id, pay: id }, ...options });
}
