/** The types of a definition. The build checks them. */

import * as v from "valibot";
import { expect, expectTypeOf, it } from "vitest";
import { type Commands, defineMachine, type Machine, type Replica } from "../../../host/index.js";
import { callHandler } from "../../../host/replica.js";
import { serveReplica } from "../../../host/server/index.js";

type StateOf<M extends Machine> = Awaited<ReturnType<M["openStore"]>>["state"];

interface Bank {
  total: number;
  owner: string | null;
  notes: string[];
  accounts: Map<string, { balance: number }>;
  bytes: Uint8Array;
  tills: Record<string, { cash: number }>;
}
const empty = () => ({
  total: 0,
  owner: null,
  notes: [],
  bytes: new Uint8Array() as Buffer,
  tills: { front: { cash: 0 } },
});
const deposit = (state: Bank, amount: number) => (state.total += amount);
const v1 = defineMachine({
  name: "bank",
  initial: () => ({ ...empty(), accounts: new Map<string, { balance: number }>() }),
  commands: { deposit, note: (state, text: string) => state.notes.push(text) },
});

it("a declared state counts where initial tells less", () => {
  expectTypeOf<StateOf<typeof v1>>().toEqualTypeOf<Bank>();
  type Door = { kind: "shut"; since: number } | { kind: "open"; by: string };
  const door = defineMachine({
    name: "door",
    initial: (): Door => ({ kind: "shut", since: 0 }),
    commands: { kind: (state: Door) => state.kind },
  });
  expectTypeOf<StateOf<typeof door>>().toEqualTypeOf<Door>();
});

it("a reused command does not hide the new fields", () => {
  const accounts = () => new Map<string, { balance: number; isFrozen: boolean }>();
  const v2 = defineMachine({
    name: "bank",
    version: 2,
    previous: v1,
    initial: () => ({ ...empty(), accounts: accounts(), fees: 0 }),
    migrate: (old) => ({ ...old, accounts: accounts(), fees: 0 }),
    commands: { ...v1.commands, charge: (state, amount: number) => state.notes.push(`${state.fees + amount}`) },
    queries: { isFrozen: (state, name: string) => state.accounts.get(name)?.isFrozen },
    due: { charge: (state) => state.fees },
  });
  expectTypeOf<StateOf<typeof v2>["fees"]>().toEqualTypeOf<number>();
  expectTypeOf(v2.queries.isFrozen).returns.toEqualTypeOf<boolean | undefined>();
  defineMachine({
    name: "bank",
    version: 2,
    previous: v1,
    initial: () => ({ ...empty(), accounts: new Map<string, { balance: number }>(), fees: 0 }),
    // @ts-expect-error: it forgets the new field
    migrate: (old) => old,
    commands: { deposit },
  });
});

it("misspelt names in due and inputs do not compile", () => {
  const initial = () => ({ at: 0 });
  expect(() =>
    defineMachine({
      name: "clock",
      initial,
      commands: { tick: (state) => ++state.at },
      // @ts-expect-error: there is no such command
      due: { tick: (state) => state.at, tock: () => 0 },
    }),
  ).toThrow("due.tock");
  expect(() =>
    defineMachine({
      name: "clock",
      initial,
      // @ts-expect-error: there is no such command or query
      inputs: { set: v.number(), after: v.number(), sett: v.number() },
      commands: { set: (state, at) => (state.at = at) },
      queries: { after: (state, ms) => state.at + ms },
    }),
  ).toThrow("inputs.sett");
});

it("misspelt names in calls do not compile", () => {
  const listen = "127.0.0.1:0";
  const serve = <M extends typeof v1>(bank: Replica<typeof v1>, generic: Replica<M>, any: Replica, calls: string[]) => [
    serveReplica(bank, { listen, calls: ["deposit", "note"] }),
    serveReplica(bank, { listen, calls }),
    serveReplica(generic, { listen, calls: ["deposit"] }),
    serveReplica(any, { listen, calls: ["whatever"] }),
    callHandler(bank, { calls, authorize: () => true }),
    // @ts-expect-error: authorize is required
    callHandler(bank, { calls }),
    // @ts-expect-error: there is no such call
    serveReplica(bank, { listen, calls: ["deposit", "noet"] }),
    // @ts-expect-error: there is no such call
    callHandler(bank, { calls: ["noet"], authorize: () => true }),
  ];
  expectTypeOf(serve).toBeFunction();
});

it("authorize may return a literal of the caller's schema", () => {
  const caller = v.object({ role: v.picklist(["admin", "user"]) });
  const machine = defineMachine({ name: "roles", caller, initial: () => ({}), commands: { touch: () => 0 } });
  const serve = (replica: Replica<typeof machine>) => [
    callHandler(replica, { calls: true, authorize: async ({ url }) => (url ? { role: "admin" } : undefined) }),
    // @ts-expect-error: there is no such role
    callHandler(replica, { calls: true, authorize: () => ({ role: "guest" }) }),
  ];
  expectTypeOf(serve).toBeFunction();
});

it("generic definitions, and names that only the running program knows, compile", () => {
  const holding = <State extends object>(initial: () => State, next: (old: unknown) => State): Machine<State> =>
    defineMachine({ name: "any", initial, migrate: next, commands: { get: (state): State => state } });
  const listOf = <Item>(first: Item) =>
    defineMachine({
      name: "list",
      initial: () => ({ items: [first] }),
      migrate: () => ({ items: [first] }),
      commands: { push: (state, item: Item) => state.items.push(item) },
    });
  const timed = <C extends Commands<{ at: number }>>(commands: C) =>
    defineMachine({
      name: "timed",
      initial: () => ({ at: 0 }),
      commands: { ...commands, tick: () => 0 },
      due: { tick: (state) => state.at },
    });
  const due: Record<string, () => number> = { tick: () => 0 };
  const machines = [
    holding(Object, Object),
    listOf("a"),
    timed({}),
    defineMachine({ name: "loose", initial: () => ({}), commands: { tick: () => 0 }, due }),
  ];
  expect(machines.map(({ name }) => name)).toEqual(["any", "list", "timed", "loose"]);
});
