/** How leases end when there are many at once. */

import { expect, test } from "vitest";
import { TimeSlicer } from "../../../../../host/base/time-slicer.js";
import { KeySpace } from "../../../../../host/kv/key-space.js";
import { Lessor } from "../../../../../host/server/service/lease/lessor.js";

test("leases that expire together end one after the other, and an entry deletes only so many keys", async () => {
  const space = new KeySpace();
  const { leases } = space;
  let now = 0;
  const entries: { readonly ids: number; readonly keys: number }[] = [];
  const keeper = new Lessor({
    space: () => space,
    logTime: () => 0,
    now: () => now,
    leads: () => true,
    turns: new TimeSlicer(),
    propose: async (request) => {
      if (request.kind !== "expire") throw new Error(`a request to ${request.kind}`);
      const ids = request.leases.map(({ id }) => id);
      entries.push({ ids: ids.length, keys: ids.reduce((sum, id) => sum + leases.countKeys(id), 0) });
      for (const id of ids) leases.remove(id);
      keeper.changed();
    },
  });
  await keeper.tick();
  for (let id = 1n; id <= 300n; id++) {
    leases.set({ id, ttl: 40, deadline: 40_000 });
    // The first hundred have 30 keys each, and the others none.
    for (let key = 0; key < (id <= 100n ? 30 : 0); key++) leases.attach(id, Buffer.from(`${id}/${key}`));
  }
  keeper.changed();
  await keeper.tick();
  expect(entries).toEqual([]);
  now = 41_000;
  await keeper.tick();
  expect(leases.size).toBe(0);
  expect(Math.max(...entries.map(({ keys }) => keys))).toBeLessThanOrEqual(1000);
  expect(entries.length).toBeLessThan(8);
});

/** A keeper whose node leads or not, and the leases that it has asked to end. */
function keeping() {
  const space = new KeySpace();
  const state = { now: 0, logTime: 0, leads: false, ended: [] as bigint[], isSlow: false };
  let answer: () => void = () => undefined;
  const keeper = new Lessor({
    space: () => space,
    logTime: () => state.logTime,
    now: () => state.now,
    leads: () => state.leads,
    turns: new TimeSlicer(),
    propose: async (request) => {
      if (request.kind !== "expire") throw new Error(`a request to ${request.kind}`);
      for (const { id } of request.leases) {
        state.ended.push(id);
        space.leases.remove(id);
      }
      keeper.changed();
      await new Promise<void>((resolve) => {
        answer = resolve;
        if (!state.isSlow) resolve();
      });
    },
  });
  return { keeper, leases: space.leases, state, answer: () => answer() };
}

test("a new leader gives clients as much time as they had, and no more than half a minute", async () => {
  const { keeper, leases, state } = keeping();
  leases.set({ id: 1n, ttl: 10, deadline: 10_000 });
  leases.set({ id: 2n, ttl: 60, deadline: 60_000 });
  keeper.changed();
  // Nobody leads for longer than that.
  state.now = 100_000;
  await keeper.tick();
  state.leads = true;
  await keeper.tick();
  expect([keeper.left(1n), keeper.left(2n)]).toEqual([10, 30]);
  for (const [now, ended] of [
    [109_900, []],
    [110_000, [1n]],
    [129_900, [1n]],
    [130_000, [1n, 2n]],
  ] as const) {
    state.now = now;
    await keeper.tick();
    expect(state.ended).toEqual(ended);
  }
});

test("so does one that leads again while an entry of an earlier time is under way", async () => {
  const { answer, keeper, leases, state } = keeping();
  state.leads = true;
  await keeper.tick();
  for (const id of [1n, 2n]) leases.set({ id, ttl: id === 1n ? 10 : 20, deadline: 10_000 });
  keeper.changed();
  state.isSlow = true;
  state.now = 10_000;
  const ending = keeper.tick();
  state.leads = false;
  await keeper.tick();
  state.now = 25_000;
  state.leads = true;
  await keeper.tick();
  answer();
  await ending;
  await keeper.tick();
  expect(state.ended).toEqual([1n]);
});

test("the leases of a snapshot are taken over in several turns, and a renewal meanwhile counts", async () => {
  const { keeper, leases, state } = keeping();
  for (let id = 1n; id <= 1000n; id++) leases.restore({ id, ttl: 10, deadline: 10_000 });
  state.logTime = 5000;
  state.leads = true;
  keeper.restored();
  expect([keeper.left(1n), keeper.left(1000n)]).toEqual([5, undefined]);
  leases.set({ id: 1000n, ttl: 10, deadline: 15_000 });
  keeper.changed();
  await expect.poll(() => keeper.left(999n)).toBe(5);
  expect(keeper.left(1000n)).toBe(10);
});
