/** A lock has one holder, also when a client repeats its call at another node. */

import { expect, onTestFinished, test } from "vitest";
import { Context } from "../../../../../host/server/api/etcd/services/context.js";
import { WaitQueue } from "../../../../../host/server/api/etcd/services/wait-queue.js";
import type { Call } from "../../../../../host/server/grpc/call.js";
import { memoryStore } from "../../service/memory-store.js";

const [A, B] = [10n, 11n];

async function openQueue() {
  const store = memoryStore();
  onTestFinished(() => store.close());
  for (const id of [A, B]) await store.leaseGrant({ id, ttl: 600 });
  const queue = new WaitQueue(new Context({ store, cluster: 1n, requestTimeout: 60_000 }), Buffer.from("job"));
  /** A call that has joined. */
  const join = async (lease: bigint) => {
    const client = new AbortController();
    const call = { signal: client.signal, caller: {} } as Call;
    const entry = await queue.join(lease, new Uint8Array(0), call);
    const fail = async () => {
      client.abort();
      await expect(queue.wait(entry, call)).rejects.toThrow("context canceled");
      await new Promise((resolve) => setTimeout(resolve, 10));
    };
    return { key: entry.key, wait: () => queue.wait(entry, call), fail };
  };
  const keys = async () => (await store.range(queue.range)).kvs.map(({ key }) => Buffer.from(key).toString());
  return { store, join, keys };
}

test("a call that fails late leaves the key that its retry holds", async () => {
  const { join, keys, store } = await openQueue();
  const holder = await join(A);
  const stalled = await join(B);
  const retry = (await join(B)).wait();
  await store.deleteRange({ key: holder.key });
  await retry;
  await stalled.fail();
  expect(await keys()).toEqual(["job/b"]);
});

test("so does one that joins only after its retry has the lock", async () => {
  const { join, keys } = await openQueue();
  await (await join(B)).wait();
  await (await join(B)).fail();
  expect(await keys()).toEqual(["job/b"]);
});

test("a client that gives up leaves the queue, also after a retry, and also as the first", async () => {
  const { join, keys } = await openQueue();
  const first = await join(A);
  await join(B);
  await (await join(B)).fail();
  expect(await keys()).toEqual(["job/a"]);
  await first.fail();
  expect(await keys()).toEqual([]);
});

test("a call whose key is gone does not get the lock", async () => {
  const { join, store } = await openQueue();
  const call = await join(A);
  await store.leaseRevoke(A);
  await expect(call.wait()).rejects.toThrow("session is expired");
});
