/** Programs around a correct machine, as subjects of `simulate`: each has one of the usual bugs, or its fix. */

import { setInterval } from "node:timers/promises";
import { defineMachine, RaftError } from "../../../host/index.js";
import { simulate } from "../../../sim/index.js";
import type { Subject } from "./machines.js";
import { none } from "./support.js";

export const orders = defineMachine({
  name: "orders",
  initial: () => ({ placed: 0, shipped: 0 }),
  commands: {
    place: (state) => ++state.placed,
    overwrite: (state, placed: number) => (state.placed = placed),
    ship: (state, order: number) => (state.shipped = Math.max(state.shipped, order)),
  },
  queries: { all: (state) => state },
});

export function increments(bug?: "reads, then writes"): Subject {
  return (options) =>
    simulate(orders, {
      outside: () => ({ confirmed: 0 }),
      async program({ commands, queries }, { outside, random, sleep }) {
        for (let count = 0; count < 5; count++) {
          await sleep(random.below(300));
          await (bug === undefined ? commands.place() : commands.overwrite((await queries.all()).placed + 1));
          outside.confirmed++;
        }
      },
      atEnd: { "no order is lost": ({ placed }, { confirmed }) => placed >= confirmed },
      ...options,
    });
}

export function retries(bug?: "without a key"): Subject {
  return (options) =>
    simulate(orders, {
      outside: () => ({ wanted: 0 }),
      async program({ commands }, { outside, sleep }) {
        const place = (key: string): Promise<number> =>
          commands
            .place(undefined, bug === undefined ? { key } : {})
            .catch((error) => (error instanceof RaftError ? place(key) : Promise.reject(error)));
        for (;;) {
          outside.wanted++;
          await place(crypto.randomUUID());
          await sleep(300);
        }
      },
      atEnd: { "no order is placed twice": ({ placed }, { wanted }) => placed <= wanted },
      ...options,
    });
}

export function outbox(bug?: "the receiver takes repeats"): Subject {
  return (options) =>
    simulate(orders, {
      generate: { place: none },
      outside: () => ({ parcels: [] as number[] }),
      program: (replica, { outside: { parcels }, sleep }) =>
        replica.whileLeader(async (signal) => {
          for await (const { placed, shipped } of replica.watch.all(undefined, { signal })) {
            if (shipped === placed) continue;
            await sleep(100, { signal });
            if (bug !== undefined || !parcels.includes(shipped + 1)) parcels.push(shipped + 1);
            await replica.commands.ship(shipped + 1);
          }
        }),
      atEnd: { "each order has one parcel": ({ placed }, { parcels }) => parcels.length === placed },
      ...options,
    });
}

export function reports(bug?: "without fencing"): Subject {
  return (options) =>
    simulate(orders, {
      outside: () => ({ token: 0, stale: 0 }),
      program: (replica, { outside }) =>
        replica.whileLeader(async (signal, token) => {
          for await (const _ of setInterval(200, undefined, { signal })) {
            if (token >= outside.token) outside.token = token;
            else if (bug !== undefined) outside.stale++;
          }
        }),
      atEnd: { "no former leader writes": (_, { stale }) => stale === 0 },
      ...options,
    });
}

/** Each member claims the next number a few times a day. */
export function sparseClaims(bug?: "reads, then writes"): Subject {
  return (options) =>
    simulate(orders, {
      outside: () => ({ numbers: [] as number[] }),
      async program({ commands, queries }, { outside, random, sleep }) {
        for (;;) {
          await sleep(random.between(36e5, 36e6));
          outside.numbers.push(
            await (bug === undefined ? commands.place() : commands.overwrite((await queries.all()).placed + 1)),
          );
        }
      },
      atEnd: { "no number is claimed twice": (_, { numbers }) => new Set(numbers).size === numbers.length },
      ...options,
    });
}

export function leases(bug?: "without fencing"): Subject {
  const machine = defineMachine({
    name: "lease",
    initial: () => ({ until: 0, token: 0 }),
    commands: {
      acquire(state, _: undefined, { now }) {
        if (now < state.until) return undefined;
        state.until = now + 30_000;
        return ++state.token;
      },
      release(state, token: number) {
        if (token === state.token) state.until = 0;
      },
    },
  });
  return (options) =>
    simulate(machine, {
      outside: () => ({ token: 0, stale: 0 }),
      async program({ commands }, { outside, sleep }) {
        for (; ; await sleep(300)) {
          const token = await commands.acquire();
          if (token === undefined) continue;
          if (token >= outside.token) outside.token = token;
          else if (bug !== undefined) outside.stale++;
          await commands.release(token);
        }
      },
      atEnd: { "no former holder writes": (_, { stale }) => stale === 0 },
      ...options,
    });
}
