/** No request takes unbounded time or memory. */

import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryBudget } from "../../../../host/base/memory-budget.js";
import { TimeSlicer } from "../../../../host/base/time-slicer.js";
import { KeySpace } from "../../../../host/kv/key-space.js";
import { CLUSTER_VERSION, encodeRequest, NOBODY } from "../../../../host/kv/request.js";
import type { Compare, RangeRequest, TxnOperation, TxnRequest } from "../../../../host/kv/types.js";
import { SYSTEM_RUNTIME } from "../../../../host/port/runtime.js";
import { defaultQuota, effectiveQuota } from "../../../../host/server/service/limits.js";
import { checkTxn } from "../../../../host/server/service/write/checks.js";
import { checkCost } from "../../../../host/server/service/write/txn-cost.js";
import { memoryStore } from "./memory-store.js";
import { startingStore } from "./starting-store.js";

const [MIB, GIB] = [2 ** 20, 2 ** 30];
const ALL = { key: Buffer.from("k"), end: Buffer.from("l") };
const EXISTS: Compare = { ...ALL, target: "version", result: "greater", operand: 0 };
const keyAt = (at: number) => Buffer.from(`k${String(at).padStart(6, "0")}`);

function txnOf(success: readonly TxnOperation[], compare: readonly Compare[] = []): TxnRequest {
  return { compare, success, failure: [] };
}

function nested(outer: number, inner: TxnRequest): TxnRequest {
  return txnOf(Array(outer).fill({ kind: "txn", request: inner }));
}

function comparisons(outer: number, inner: number): TxnRequest {
  return nested(outer, txnOf([], Array(inner).fill(EXISTS)));
}

function spaceOf(keys: number): KeySpace {
  const space = new KeySpace();
  for (let at = 0; at < keys; at++) space.put({ key: keyAt(at), value: ALL.key, lease: 0n, index: 1, revision: 1 });
  return space;
}

test("a nested transaction has the operations that the ones around it leave", () => {
  expect(() => [...checkTxn(comparisons(100, 28))]).not.toThrow();
  expect(() => [...checkTxn(comparisons(100, 29))]).toThrow("together with those");
  expect(() => [...checkTxn(nested(40, comparisons(40, 40)))]).toThrow("parts in all");
});

test("a transaction is refused by the keys that it would visit or return, tombstones included", () => {
  const space = spaceOf(20_000);
  const check = (txn: TxnRequest) => () => [...checkCost(txn, space)];
  expect(check(comparisons(1, 127))).not.toThrow();
  expect(check(comparisons(64, 64))).toThrow("would visit more than");
  expect(check(txnOf(Array(128).fill({ kind: "range", request: ALL })))).toThrow("would return more than");
  expect(check(txnOf(Array(128).fill({ kind: "range", request: { ...ALL, limit: 10 } })))).not.toThrow();
  for (let at = 0; at < 20_000; at++) space.delete({ key: keyAt(at), index: 2, revision: 2 });
  expect(() => [...checkCost(comparisons(4, 4), space, 100_000)]).toThrow("with deleted ones");
  const elsewhere = { ...EXISTS, key: Buffer.from("m"), end: Buffer.from("n") };
  expect(check(nested(64, txnOf([], Array(64).fill(elsewhere))))).not.toThrow();
});

test("a transaction is refused by the bytes that it would return, sort or compare", () => {
  const space = spaceOf(0);
  space.raise(1);
  const [key, value] = [keyAt(0), new Uint8Array(MIB)];
  const check = (txn: TxnRequest) => () => [...checkCost(txn, space)];
  const reads = (request: RangeRequest) => nested(30, txnOf(Array(30).fill({ kind: "range", request })));
  const putFirst = ({ success }: TxnRequest) => txnOf([{ kind: "put", request: { key, value } }, ...success]);
  for (const read of [{ key }, ALL]) expect(check(putFirst(reads(read)))).toThrow(/return more than \d+ bytes/);
  expect(check(putFirst(reads({ key: keyAt(1) })))).not.toThrow();
  for (let at = 0; at < 8; at++) space.put({ key: keyAt(at), value, lease: 0n, index: 1, revision: 1 });
  space.history.complete();
  const sorted = { ...ALL, keysOnly: true, limit: 1, sort: { target: "value", descending: false } } as const;
  for (const read of [{ key }, { ...ALL, limit: 1 }, sorted]) expect(check(reads(read))).toThrow("bytes");
  for (const read of [{ key: keyAt(9) }, { ...ALL, keysOnly: true }, { ...ALL, countOnly: true }]) {
    expect(check(reads(read))).not.toThrow();
  }
  const equal: Compare = { ...ALL, target: "value", result: "equal", operand: value };
  expect(check(nested(30, txnOf([], Array(30).fill(equal))))).toThrow("would compare more than");
  const { revision } = space;
  space.delete({ key, index: 2, revision: 2 });
  space.history.complete();
  expect(check(reads({ key }))).not.toThrow();
  expect(check(reads({ key, revision }))).toThrow("bytes");
});

test("long transactions in flight share the memory budget, and give it back", async () => {
  const budget = new MemoryBudget(4 * MIB);
  const store = memoryStore({ budget });
  onTestFinished(() => store.close());
  const txn = nested(40, txnOf(Array(50).fill({ kind: "range", request: { key: ALL.key } })));
  const results = await Promise.allSettled(Array.from({ length: 8 }, () => store.txn(txn)));
  const outcomes = results.map((one) => (one.status === "fulfilled" ? "done" : one.reason.code));
  expect(new Set(outcomes)).toEqual(new Set(["done", "ErrTooManyRequests"]));
  expect(budget.held).toBe(0);
});

test("a transaction whose client has timed out pins no history", async () => {
  const { catchUp, findLeader, store } = startingStore();
  findLeader();
  await catchUp();
  for (let at = 0; at < 2000; at++) await store.put({ key: keyAt(at), value: ALL.key });
  // This backend takes one step of an entry, and the others only before the next entry: the deadline passes in between.
  const txn = txnOf([{ kind: "range", request: ALL }], [EXISTS]);
  await expect(store.txn(txn, { deadline: performance.now() + 20 })).rejects.toMatchObject({ code: "ErrTimeout" });
  for (let at = 0; at < 20; at++) await store.put({ key: ALL.key, value: new Uint8Array(MIB) });
  await store.compact(store.status().header.revision, { physical: true });
  expect(store.status().sizeInUseBytes).toBeLessThan(3 * MIB);
});

test("long reads share the memory budget, and give it back", async () => {
  const budget = new MemoryBudget(MIB);
  const store = memoryStore({ budget, runtime: { ...SYSTEM_RUNTIME, turns: new TimeSlicer(setImmediate, clock()) } });
  onTestFinished(() => store.close());
  for (let at = 0; at < 8000; at++) await store.put({ key: keyAt(at), value: ALL.key });
  const reads = await Promise.allSettled(Array.from({ length: 20 }, () => store.range(ALL)));
  const outcomes = reads.map((read) => (read.status === "fulfilled" ? read.value.kvs.length : read.reason.code));
  expect(new Set(outcomes)).toEqual(new Set([8000, "ErrTooManyRequests"]));
  expect(budget.held).toBe(0);
});

/** A clock by which a time slice has one step. */
function clock(): () => number {
  let looks = 0;
  return () => looks++ / 2;
}

test("leases count against the quota", async () => {
  const store = memoryStore({ quotaBytes: 10_000 });
  onTestFinished(() => store.close());
  const grantMany = async () => {
    for (let at = 0; at < 100; at++) await store.leaseGrant({ ttl: 60 });
  };
  await expect(grantMany()).rejects.toMatchObject({ code: "ErrNoSpace" });
});

test("a full store refuses writes for good only once it has caught up, and raises no alarm during a replay", async () => {
  const { backend, catchUp, findLeader, store } = startingStore(
    { checkVersion: () => undefined },
    { quotaBytes: 1000 },
  );
  const put = { key: ALL.key, value: new Uint8Array(2000) };
  await backend.take(encodeRequest({ kind: "clusterVersion", version: CLUSTER_VERSION }, NOBODY));
  await store.put(put);
  const state = async () => [store.checkSpace()?.code, await store.put(put).catch(({ code }) => code)];
  expect(await state()).toEqual(["ErrNoSpace", "ErrUnhealthy"]);
  const { progress } = backend;
  backend.progress = () => ({ ...progress(), committed: 500 });
  findLeader();
  expect(await state()).toEqual([undefined, "ErrUnhealthy"]);
  await catchUp();
  await vi.waitUntil(() => store.isReady);
  expect(await state()).toEqual(["ErrNoSpace", "ErrNoSpace"]);
});

test("the quota follows from the memory, and one that does not fit is lowered", () => {
  expect([512 * MIB, 2 * GIB, 64 * GIB].map((memory) => Math.floor(defaultQuota(memory) / MIB))).toEqual([
    85, 597, 8192,
  ]);
  expect(effectiveQuota(GIB, 2 * GIB)).toEqual({ bytes: GIB });
  expect(effectiveQuota(8 * GIB, 2 * GIB)).toEqual({
    bytes: 1252698794,
    warning: expect.stringContaining("in the 2048 MiB that this process may use: give at most 1252698794"),
  });
});

test("a node whose apply loop is stuck is not ready, until it has caught up", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { backend, catchUp, findLeader, store } = startingStore();
  findLeader();
  await catchUp();
  const progress = { leader: 2, applied: 10, committed: 500, isLearner: false };
  let resume: () => void = () => undefined;
  backend.progress = () => progress;
  backend.read = () =>
    new Promise((resolve) => {
      resume = resolve;
    });
  for (; progress.applied < 30; progress.applied++) await vi.advanceTimersByTimeAsync(1000);
  expect(store.isReady).toBe(true);
  await vi.advanceTimersByTimeAsync(6000);
  expect(store.isReady).toBe(false);
  progress.applied = 500;
  resume();
  await vi.advanceTimersByTimeAsync(1000);
  expect(store.isReady).toBe(true);
});
