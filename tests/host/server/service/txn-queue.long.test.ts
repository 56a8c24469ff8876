/** The bound on a transaction's work also counts keys that the node has not applied when the transaction arrives. */

import { expect, test } from "vitest";
import type { Compare, TxnOperation, TxnRequest } from "../../../../host/kv/types.js";
import { SYSTEM_RUNTIME } from "../../../../host/port/runtime.js";
import { TxnQueue } from "../../../../host/server/service/write/txn-queue.js";
import { freeNodePorts, Nodes } from "./nodes.js";

/** It fails at the first key, so it is cheap although its estimate is not. */
const IS_EMPTY: Compare = {
  key: Buffer.from("k"),
  end: Buffer.from("l"),
  target: "version",
  result: "equal",
  operand: 0,
};

function txnOf(success: readonly TxnOperation[], compare: readonly Compare[] = []): TxnRequest {
  return { compare, success, failure: [] };
}

function puts(name: string, count: number): TxnOperation[] {
  return Array.from({ length: count }, (_, at) => ({
    kind: "put",
    request: { key: Buffer.from(`k${name}/${at}`), value: new Uint8Array(0) },
  }));
}

function nested(count: number, inner: (at: number) => TxnRequest): TxnOperation[] {
  return Array.from({ length: count }, (_, at) => ({ kind: "txn", request: inner(at) }));
}

test("concurrent transactions are estimated with the keys that the earlier ones put", async () => {
  const { store } = await new Nodes(await freeNodePorts(1)).start(1);
  const options = { deadline: performance.now() + 60_000 };
  await store.txn(txnOf(puts("first", 1)), options);
  // Each puts 2,048 keys and has as many ranges: the third would visit 12.6 million keys.
  const ranges = nested(32, () => txnOf([], Array(64).fill(IS_EMPTY)));
  const txns = [1, 2, 3, 4].map((id) => txnOf([...ranges, ...nested(32, (at) => txnOf(puts(`${id}/${at}`, 64)))]));
  const results = await Promise.allSettled(txns.map((txn) => store.txn(txn, options)));
  const outcomes = results.map((one) => (one.status === "fulfilled" ? "done" : one.reason.code));
  expect(outcomes.sort()).toEqual(["ErrTooManyOps", "ErrTooManyOps", "done", "done"]);
});

test.each(["put", "txn"])("concurrent calls of %s that keep a long value stop at the quota", async (method) => {
  const { store } = await new Nodes(await freeNodePorts(1)).start(1, { quotaBytes: 16 << 20, historyBytes: 1 << 30 });
  const options = { deadline: performance.now() + 60_000 };
  const key = Buffer.from("long");
  await store.put({ key, value: new Uint8Array(1_000_000) }, options);
  const request = { key, value: new Uint8Array(0), ignoreValue: true };
  const write = () =>
    method === "put" ? store.put(request, options) : store.txn(txnOf([{ kind: "put", request }]), options);
  const results = await Promise.allSettled(Array.from({ length: 100 }, write));
  const errors = results.flatMap((one) => (one.status === "rejected" ? one.reason.code : []));
  expect(new Set(errors)).toEqual(new Set(["ErrNoSpace"]));
  expect(errors.length).toBeGreaterThan(50);
  expect(errors.length).toBeLessThanOrEqual(80);
});

test("one transaction that keeps many long values cannot double a store near its quota", async () => {
  const { store } = await new Nodes(await freeNodePorts(1)).start(1, { quotaBytes: 16 << 20 });
  const options = { deadline: performance.now() + 60_000 };
  const keysOf = (name: string, length: number) => Array.from({ length }, (_, at) => Buffer.from(`${name}/${at}`));
  const keep = (keys: Buffer[]) => {
    const requests = keys.map((key) => ({ key, value: new Uint8Array(0), ignoreValue: true }));
    return store.txn(txnOf(requests.map((request) => ({ kind: "put", request }))), options);
  };
  for (const key of keysOf("long", 15)) await store.put({ key, value: new Uint8Array(1_000_000) }, options);
  await expect(keep(keysOf("long", 15))).rejects.toMatchObject({ code: "ErrNoSpace" });
  await expect(keep(keysOf("missing", 15))).rejects.toMatchObject({ code: "ErrKeyNotFound" });
  await expect(keep(keysOf("long", 4))).resolves.toMatchObject({ succeeded: true });
});

test("a small write passes a burst of transactions that each have few ranges, but visit many keys together", async () => {
  const { store } = await new Nodes(await freeNodePorts(1)).start(1);
  const options = { deadline: performance.now() + 60_000 };
  for (let id = 0; id < 5; id++) await store.txn(txnOf(nested(64, (at) => txnOf(puts(`${id}/${at}`, 64)))), options);
  // Each may visit 327,680 keys, so 30 fit into the log at once.
  const txn = { compare: Array(16).fill(IS_EMPTY), success: [], failure: puts("burst", 1) };
  const burst = Array.from({ length: 60 }, () => store.txn(txn, options));
  await burst[0];
  const { header } = await store.put({ key: Buffer.from("small"), value: new Uint8Array(0) }, options);
  const revisions = (await Promise.all(burst)).map((result) => result.header.revision);
  expect(header.revision).toBeLessThan(Math.max(...revisions));
});

function openQueue() {
  const events: string[] = [];
  const ends = new Map<string, { resolve: () => void; reject: (error: Error) => void }>();
  const queue = new TxnQueue({ read: async () => void events.push("catch up") }, SYSTEM_RUNTIME);
  const run = (name: string, txn: TxnRequest, timeout = 60_000, copiedBytes = 0) =>
    queue.run({ txn, copiedBytes, visits: 0 }, { deadline: performance.now() + timeout, signal: undefined }, () => {
      events.push(name);
      return new Promise<void>((resolve, reject) => ends.set(name, { resolve, reject }));
    });
  const started = async () => {
    await new Promise(setImmediate);
    return events.splice(0);
  };
  return { ends, run, started };
}

const MANY_RANGES = txnOf([], Array(17).fill(IS_EMPTY));
const MANY_PUTS = txnOf(puts("", 17));

test("a transaction with many ranges runs alone, after the node has caught up, and small ones pass it", async () => {
  const { ends, run, started } = openQueue();
  void run("puts 1", MANY_PUTS);
  void run("puts 2", MANY_PUTS);
  expect(await started()).toEqual(["puts 1", "puts 2"]);
  const ranges = run("ranges", MANY_RANGES);
  void run("puts 3", MANY_PUTS);
  void run("small", txnOf(puts("", 16), Array(16).fill(IS_EMPTY)));
  ends.get("puts 2")?.resolve();
  expect(await started()).toEqual(["small"]);
  ends.get("puts 1")?.resolve();
  expect(await started()).toEqual(["catch up", "ranges"]);
  ends.get("ranges")?.reject(new Error("refused"));
  await expect(ranges).rejects.toThrow("refused");
  expect(await started()).toEqual(["puts 3"]);
});

test("a transaction whose deadline passes in the queue is never proposed, and lets no later one overtake", async () => {
  const { ends, run, started } = openQueue();
  void run("first", MANY_RANGES);
  const late = run("late", MANY_RANGES, 1);
  void run("last", MANY_RANGES);
  await expect(late).rejects.toMatchObject({ code: "ErrTooManyRequests", definite: true });
  expect(await started()).toEqual(["catch up", "first"]);
  ends.get("first")?.resolve();
  expect(await started()).toEqual(["catch up", "last"]);
});

test("writes that keep values pass while those in flight copy little", async () => {
  const { ends, run, started } = openQueue();
  const copy = (name: string) => void run(name, txnOf(puts("", 1)), 60_000, 8 << 20);
  for (const name of ["first", "second", "third", "fourth"]) copy(name);
  expect(await started()).toEqual(["first", "second", "catch up", "third"]);
  ends.get("first")?.resolve();
  expect(await started()).toEqual([]);
  copy("fifth");
  ends.get("third")?.resolve();
  expect(await started()).toEqual(["fifth", "catch up", "fourth"]);
});
