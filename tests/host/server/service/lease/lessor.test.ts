/** The expiry of leases. */

import { expect, test } from "vitest";
import { TimeSlicer } from "../../../../../host/base/time-slicer.js";
import { KeySpace } from "../../../../../host/kv/key-space.js";
import { GRACE_MS, LEASE_TICK_MS, Lessor } from "../../../../../host/server/service/lease/lessor.js";

test("leases that expire together end one after the other, and an entry deletes only so many keys", async () => {
  const space = new KeySpace();
  const { leases } = space;
  let now = 0;
  const entries: { readonly ids: number; readonly keys: number }[] = [];
  const lessor = new Lessor({
    space: () => space,
    now: () => now,
    hasLeader: () => true,
    leaderTerm: () => 1,
    slicer: new TimeSlicer(),
    propose: async (request) => {
      if (request.kind !== "expire") throw new Error(`a request to ${request.kind}`);
      const ids = request.leases.map(({ id }) => id);
      entries.push({ ids: ids.length, keys: ids.reduce((sum, id) => sum + leases.countKeys(id), 0) });
      for (const id of ids) leases.remove(id);
      lessor.changed();
    },
  });
  await lessor.tick();
  for (let id = 1n; id <= 300n; id++) {
    leases.set({ id, ttl: 40, renewal: 40_000 });
    // The first hundred have 30 keys each, and the others none.
    for (let key = 0; key < (id <= 100n ? 30 : 0); key++) leases.attach(id, Buffer.from(`${id}/${key}`));
  }
  lessor.changed();
  await lessor.tick();
  expect(entries).toEqual([]);
  now = 41_000;
  await lessor.tick();
  expect(leases.size).toBe(0);
  expect(Math.max(...entries.map(({ keys }) => keys))).toBeLessThanOrEqual(1000);
  expect(entries.length).toBeLessThan(8);
});

/** A lessor on a clock that the test moves, and the times at which it ended leases. */
function lessorFixture() {
  const space = new KeySpace();
  const state = { now: 0, hasLeader: true, term: 0 };
  const ended = new Map<bigint, number>();
  const lessor = new Lessor({
    space: () => space,
    now: () => state.now,
    hasLeader: () => state.hasLeader,
    leaderTerm: () => state.term,
    slicer: new TimeSlicer(),
    propose: async (request) => {
      if (request.kind !== "expire") throw new Error(`a request to ${request.kind}`);
      for (const { id } of request.leases) {
        ended.set(id, state.now);
        space.leases.remove(id);
      }
      lessor.changed();
    },
  });
  const renew = (id: bigint, ttl: number) => {
    space.leases.set({ id, ttl, renewal: state.now + 1 });
    lessor.changed();
  };
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= LEASE_TICK_MS) {
      state.now += LEASE_TICK_MS;
      await lessor.tick();
    }
  };
  return { lessor, leases: space.leases, state, ended, renew, pass };
}

test("a lease that the present leader granted ends when its time is over, without a grace", async () => {
  const { ended, pass, renew, state } = lessorFixture();
  state.term = 1;
  renew(1n, 2);
  await pass(10_000);
  expect(ended.get(1n)).toBe(2000);
});

test("after a time without a leader, clients have the grace to renew", async () => {
  const { ended, pass, renew, state } = lessorFixture();
  renew(1n, 10);
  renew(2n, 60);
  await pass(8000);
  state.hasLeader = false;
  await pass(92_000);
  Object.assign(state, { hasLeader: true, term: 2 });
  await pass(GRACE_MS - LEASE_TICK_MS);
  expect(ended.size).toBe(0);
  renew(2n, 60);
  await pass(2000);
  expect([...ended.keys()]).toEqual([1n]);
});

test("an election every second prolongs a lease by the grace, and no more", async () => {
  const { ended, pass, renew, state } = lessorFixture();
  renew(1n, 60);
  for (let second = 0; second < 100; second++) {
    state.term++;
    await pass(1000);
  }
  expect(ended.get(1n)).toBeGreaterThanOrEqual(60_000);
  expect(ended.get(1n)).toBeLessThanOrEqual(60_000 + GRACE_MS + 1000);
});

test("a lease from a snapshot gets its whole time, whatever the snapshot says", async () => {
  const { ended, leases, lessor, pass, state } = lessorFixture();
  Object.assign(state, { now: 500_000, term: 1 });
  leases.restore({ id: 1n, ttl: 100, renewal: 1 });
  lessor.restored();
  await pass(101_000);
  expect(ended.get(1n)).toBe(600_000);
});

test("the leases of a snapshot are loaded in several ticks, and a renewal meanwhile counts", async () => {
  const { leases, lessor, renew, state } = lessorFixture();
  for (let id = 1n; id <= 1000n; id++) leases.restore({ id, ttl: 10, renewal: 10_000 });
  lessor.restored();
  expect([lessor.left(1n), lessor.left(1000n)]).toEqual([10, undefined]);
  state.now = 5000;
  renew(1000n, 10);
  await expect.poll(() => lessor.left(999n)).toBe(5);
  expect(lessor.left(1000n)).toBe(10);
});
