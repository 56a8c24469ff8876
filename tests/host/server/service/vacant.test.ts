/** A node whose store has given up its keys for a snapshot. Nothing may look as if these keys were deleted. */

import { expect, onTestFinished, test } from "vitest";
import { NO_END } from "../../../../host/kv/key-range.js";
import { KvMachine, LARGE_BYTES } from "../../../../host/kv/machine.js";
import type { Allocator } from "../../../../host/kv/mvcc/allocator.js";
import { Slabs } from "../../../../host/kv/mvcc/slabs.js";
import { CLUSTER_VERSION, encodeRequest, type StoreRequest } from "../../../../host/kv/request.js";
import type { StoreBackend } from "../../../../host/server/service/backend.js";
import { StoreService } from "../../../../host/server/service/store-service.js";
import { encodeEnvelope } from "../../../../host/session/envelope.js";
import { SESSION_LIMITS } from "../../../../host/session/limits.js";
import { untilCollected } from "../../../support/garbage.js";
import { eventually } from "../../../support/processes/harness.js";

const KEY = Buffer.from("k");
const ALL = { key: NO_END, end: NO_END };
const SERIALIZABLE = { freshness: "serializable" } as const;
const ELSEWHERE = expect.objectContaining({ code: "ErrUnhealthy", definite: true }) as Error;

/** A follower's service, and the machine of its leader. */
async function following(allocator?: Allocator) {
  const [machine, leader] = [new KvMachine(SESSION_LIMITS, allocator), new KvMachine()];
  let index = 0;
  const apply = (command: Uint8Array, machines = [machine, leader]) => {
    index++;
    for (const one of machines) one.apply(encodeEnvelope({ kind: "plain", time: 0, command }), { index, term: 1 });
  };
  const ask = (request: StoreRequest, machines?: KvMachine[]) =>
    apply(encodeRequest(request, { node: 0, number: 0 }), machines);
  ask({ kind: "clusterVersion", version: CLUSTER_VERSION });
  const backend: StoreBackend = {
    take: () => Promise.resolve(),
    stamp: () => 0,
    leaseLeft: async (_, own) => own(),
    member: 1,
    term: 1,
    propose: async (command) => apply(command),
    progress: () => ({ leader: 2, applied: index, committed: index, isLearner: false }),
    read: () => eventually("the state", () => !machine.space.isVacant || undefined).then(() => undefined),
    checkMember: () => undefined,
    checkVersion: () => undefined,
    isVersionPending: () => false,
  };
  const store = new StoreService({ machine, backend });
  onTestFinished(() => store.close());
  await store.ready(true);
  return {
    leader,
    machine,
    store,
    /** A put that the follower does not get. */
    miss: (value: string) => ask({ kind: "put", request: { key: KEY, value: Buffer.from(value) } }, [leader]),
    load: () => machine.restore(Buffer.concat([...leader.snapshot()])),
  };
}

test("a client that needs keys or leases is sent to another node, until the snapshot is loaded", async () => {
  const { load, machine, miss, store } = await following();
  const { id } = await store.leaseGrant({ ttl: 60 });
  const { header } = await store.put({ key: KEY, value: Buffer.from("old"), lease: id });
  miss("new");
  machine.vacate();
  expect(store.isReady).toBe(false);
  expect(store.status().header.revision).toBe(header.revision);
  await expect(store.range(ALL, SERIALIZABLE)).rejects.toEqual(ELSEWHERE);
  await expect(store.rangeStream(ALL, SERIALIZABLE).next()).rejects.toEqual(ELSEWHERE);
  await expect(store.hash()).rejects.toEqual(ELSEWHERE);
  for (const read of [
    () => machine.get("k"),
    () => machine.entries(),
    () => machine.snapshot(),
    () => machine.digest(),
  ]) {
    expect(read).toThrow("this node is loading a snapshot from the leader: ask another");
  }
  const linearizable = store.range(ALL);
  load();
  expect((await linearizable).kvs.map(({ value }) => String(Buffer.from(value)))).toEqual(["new"]);
  await eventually("the node to be ready", () => store.isReady || undefined);
});

test("users stay in force, and nobody may end a lease because its keys seem to be gone", async () => {
  const { load, machine, store } = await following();
  const { id } = await store.leaseGrant({ ttl: 60 });
  await store.put({ key: KEY, value: KEY, lease: id });
  for (const user of ["root", "ann"]) await store.users.change({ kind: "addUser", user, password: user });
  await store.users.change({ kind: "grantRole", user: "root", role: "root" });
  await store.users.change({ kind: "enable" });
  machine.vacate();
  const caller = { certified: { kind: "user", name: "ann", since: undefined } } as const;
  expect(machine.space.authStore.isEnabled).toBe(true);
  await expect(store.leaseRevoke(id, { caller })).rejects.toEqual(ELSEWHERE);
  const renewal = store.leaseKeepAlive(id, { caller });
  load();
  await expect(renewal).rejects.toEqual(ELSEWHERE);
});

test("watches miss nothing, whether they began before or meanwhile", async () => {
  const { load, machine, miss, store } = await following();
  const [early, late] = [store.watch(), store.watch()];
  early.create({ key: KEY });
  await early.next();
  const { header } = await store.put({ key: KEY, value: Buffer.from("1") });
  miss("2");
  machine.vacate();
  late.create({ key: KEY, startRevision: header.revision });
  await late.next();
  late.requestProgress();
  const messages = Promise.all([early.next(), late.next()]);
  for (let tick = 0; tick < 5; tick++) await new Promise((resolve) => setImmediate(resolve));
  load();
  const values = (await messages).map((message) =>
    message?.kind === "events" ? message.events.map(({ kv }) => String(Buffer.from(kv.value))) : message,
  );
  expect(values).toEqual([
    ["1", "2"],
    ["1", "2"],
  ]);
});

test("the new state takes the memory of the old one, also while that is watched", async () => {
  const slabs = new Slabs(() => undefined);
  const { leader, load, machine, store } = await following(slabs);
  const watch = store.watch();
  watch.create({ ...ALL, startRevision: 1 });
  const value = new Uint8Array(1 << 19);
  for (let i = 0; !machine.isLarge; i++) await store.put({ key: Buffer.from(String(i)), value });
  const { bytes, used } = slabs;
  expect(used).toBeGreaterThan(LARGE_BYTES);
  machine.vacate();
  await untilCollected(() => slabs.used === 0);
  load();
  expect(slabs.used).toBeGreaterThan(LARGE_BYTES);
  expect(slabs.bytes).toBe(bytes);
  expect(machine.digest()).toBe(leader.digest());
});
