/** Machines for the tests of `simulate`: correct ones, and for each a variant with one realistic bug. */

import { randomUUID } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { defineDurableMachine, defineMachine } from "../../../host/index.js";
import { type Random, type SimulationSummary, simulate } from "../../../sim/index.js";

export interface RunOptions {
  readonly seed?: number;
  readonly runs?: number;
  readonly faults?: string;
  readonly members?: number;
}
export type Subject = (options?: RunOptions) => Promise<SimulationSummary>;

const NAMES = ["treasury", "ada", "bob"];
// A correct machine shares its commands' text with its faulty twins, so that text must not have these calls.
const clock = () => Date.now();
const today = () => new Date();
const draw = () => Math.random();
const newId = () => randomUUID();
const sum = (values: Iterable<number>) => [...values].reduce((one, other) => one + other, 0);

export function bank(
  bug?: "self-transfer" | "throws halfway" | "shared initial" | "date in result" | "query inserts",
): Subject {
  const shared = new Map([["treasury", 1000]]);
  const machine = defineMachine({
    name: "bank",
    atomic: bug !== "throws halfway",
    initial: () => ({ accounts: bug === "shared initial" ? shared : new Map(shared) }),
    commands: {
      transfer({ accounts }, { amount, from, to }: { from: string; to: string; amount: number }, context) {
        const [source, before] = [accounts.get(from) ?? 0, accounts.get(to) ?? 0];
        if (source < amount) return { ok: false };
        if (bug !== "throws halfway" && amount > 450) throw new RangeError("above the limit");
        accounts.set(from, source - amount);
        if (amount > 450) throw new RangeError("above the limit");
        accounts.set(to, (bug === "self-transfer" ? before : (accounts.get(to) ?? 0)) + amount);
        return { ok: true, at: bug === "date in result" ? today() : new Date(context.now) };
      },
    },
    queries: {
      balance({ accounts }, name: string) {
        if (bug === "query inserts" && !accounts.has(name)) accounts.set(name, 0);
        return accounts.get(name) ?? 0;
      },
    },
  });
  return (options) =>
    simulate(machine, {
      generate: {
        transfer: (random) => ({ from: random.pick(NAMES), to: random.pick(NAMES), amount: random.below(500) }),
        balance: (random) => random.pick([...NAMES, "nobody"]),
      },
      invariants: { "money is conserved": ({ accounts }) => sum(accounts.values()) === 1000 },
      ...options,
    });
}

interface Job {
  readonly id: number | string;
  status: { readonly name: string };
  token?: number;
}

export function queue(
  bug?: "random token" | "module counter" | "uuid" | "identity" | "query sorts" | "class instance",
): Subject {
  const WAITING = Object.freeze({ name: "waiting" });
  let lastId = 0;
  class Claimed {
    readonly name = "claimed";
  }
  const machine = defineMachine({
    name: "queue",
    // kept-objects.ts has this bug with views.
    atomic: bug !== "identity",
    initial: () => ({ jobs: [] as Job[], lastId: 0 }),
    commands: {
      push(state) {
        const id = bug === "module counter" ? ++lastId : bug === "uuid" ? newId() : ++state.lastId;
        state.jobs.push({ id, status: WAITING });
      },
      claim({ jobs }, _: undefined, context) {
        const job = jobs.find(({ status }) => (bug === "identity" ? status === WAITING : status.name === WAITING.name));
        if (job === undefined) return null;
        job.status = bug === "class instance" ? new Claimed() : { name: "claimed" };
        job.token = bug === "random token" ? draw() : context.random();
        return job.id;
      },
      purge(state) {
        state.jobs = state.jobs.filter(({ token }) => token === undefined);
      },
    },
    queries: {
      newest: ({ jobs }) =>
        (bug === "query sorts" ? jobs : [...jobs]).sort((one, other) => Number(other.id) - Number(one.id))[0]?.id,
    },
  });
  const none = () => undefined;
  return (options) =>
    simulate(machine, { generate: { push: none, claim: none, purge: none, newest: none }, ...options });
}

export function locks(bug?: "wall clock" | "expiry forgets" | "rare jitter" | "query reads clock"): Subject {
  const TTL = 30_000;
  const machine = defineMachine({
    name: "locks",
    initial: () => ({ locks: new Map<string, { owner: string; until: number }>(), held: 0 }),
    commands: {
      acquire(state, { name, owner }: { name: string; owner: string }, context) {
        const lock = state.locks.get(name);
        if (lock !== undefined && lock.until > (bug === "wall clock" ? clock() : context.now)) return false;
        if (lock === undefined || bug === "expiry forgets") state.held++;
        const jitter = bug === "rare jitter" && context.random() < 0.03 ? Math.floor(draw() * 2) : 0;
        state.locks.set(name, { owner, until: context.now + TTL + jitter });
        return true;
      },
      release(state, name: string) {
        if (state.locks.delete(name)) state.held--;
      },
    },
    queries: {
      owner: (state, name: string) =>
        bug === "query reads clock" && (state.locks.get(name)?.until ?? 0) < Date.now()
          ? undefined
          : state.locks.get(name)?.owner,
    },
  });
  const name = (random: Random) => random.pick(["a", "b", "c", "d"]);
  return (options) =>
    simulate(machine, {
      generate: {
        acquire: (random) => ({ name: name(random), owner: random.pick(NAMES) }),
        release: name,
        owner: name,
      },
      invariants: { "the count is right": (state) => state.held === state.locks.size },
      ...options,
    });
}

/** Its state holds one object twice, and its correct cache lives outside the state. */
export function tally(bug?: "cache is not rebuilt"): Subject {
  const totals = new WeakMap<object, number>();
  const machine = defineMachine({
    name: "tally",
    initial: () => {
      const recent: number[] = [];
      return { recent, same: recent };
    },
    commands: {
      add(state, value: number) {
        const before = totals.get(state) ?? (bug === undefined ? sum(state.recent) : 0);
        const dropped = state.same.push(value) > 8 ? (state.recent.shift() ?? 0) : 0;
        return totals.set(state, before + value - dropped).get(state);
      },
    },
  });
  return (options) => simulate(machine, { generate: { add: (random) => random.between(1, 9) }, ...options });
}

interface Ledger {
  readonly file: string;
  data: { index: number; balance: number; changed?: number };
}

/** A durable machine in a file. */
export function ledger(
  bug?: "index is not stored" | "writes before its index" | "restore keeps old data" | "hidden time",
): Subject {
  const save = async ({ data, file }: Ledger) => {
    await writeFile(`${file}.new`, JSON.stringify(bug === "index is not stored" ? { ...data, index: 0 } : data));
    await rename(`${file}.new`, file);
  };
  const machine = defineDurableMachine({
    name: "ledger",
    async open({ directory = "" }): Promise<Ledger> {
      const file = join(directory, "ledger.json");
      return { file, data: existsSync(file) ? JSON.parse(await readFile(file, "utf8")) : { index: 0, balance: 0 } };
    },
    appliedIndex: (store) => store.data.index,
    async transaction(store, index, apply) {
      await apply();
      store.data.index = index;
      await save(store);
    },
    snapshot: ({ data }) => [Buffer.from(JSON.stringify(data))],
    async restore(store, snapshot) {
      const data = JSON.parse(String(await buffer(snapshot)));
      store.data = bug === "restore keeps old data" ? { ...store.data, index: data.index } : data;
      await save(store);
    },
    commands: {
      deposit({ data, file }, amount: number) {
        data.balance += amount;
        if (bug === "hidden time") data.changed = clock();
        if (bug === "writes before its index") writeFileSync(file, JSON.stringify(data));
      },
    },
    queries: { balance: ({ data }) => data.balance },
  });
  return (options) =>
    simulate(machine, {
      generate: { deposit: (random) => random.between(1, 99), balance: () => undefined },
      ...options,
    });
}

/** Version 2 keeps cents, and migrates the euros of version 1. */
export function upgrade(bug?: "migration forgets a field" | "changed without previous"): Subject {
  const first = defineMachine({
    name: "till",
    initial: () => ({ total: 0, sales: [] as number[] }),
    commands: {
      sell(state, euros: number) {
        state.total += euros;
        state.sales.push(euros);
        return state.total;
      },
    },
  });
  const second = defineMachine({
    name: "till",
    version: 2,
    ...(bug !== "changed without previous" && { previous: first }),
    initial: () => ({ total: 0, sales: [] as number[] }),
    migrate(old) {
      const { sales, total } = old as { total: number; sales: number[] };
      return {
        total: total * 100,
        sales: bug === "migration forgets a field" ? sales : sales.map((euros) => euros * 100),
      };
    },
    commands: {
      sell(state, euros: number) {
        state.total += euros * 100;
        state.sales.push(euros * 100);
        return state.total;
      },
      clear: (state) => void Object.assign(state, { total: 0, sales: [] }),
    },
  });
  return (options) =>
    simulate(second, {
      upgradeFrom: first,
      generate: { sell: (random) => random.between(1, 9), clear: () => undefined },
      invariants: { "the total is the sum": ({ sales, total }) => total === sum(sales) },
      ...options,
    });
}
