/** Calls that stay open share the clients' memory. */

import { expect, test } from "vitest";
import { MemoryBudget } from "../../../../../host/base/memory-budget.js";
import { KVService, LeaseService, LockService, WatchService } from "../../../../../host/server/api/etcd/messages.js";
import { CALL_BYTES } from "../../../../../host/server/api/etcd/services/memory-guard.js";
import { Code } from "../../../../../host/server/grpc/status.js";
import { memoryStore } from "../../service/memory-store.js";
import { bytes, serveEtcd } from "./served.js";

test("open calls beyond the total are refused, while writes and renewals go on, and closed ones give their memory back", async () => {
  const budget = new MemoryBudget(40 * CALL_BYTES);
  const store = memoryStore({ budget });
  const { client } = await serveEtcd({ store });
  const { ID } = await client.call(LeaseService, "LeaseGrant", { TTL: 600 });
  const watches = Array.from({ length: 50 }, () => client.open(WatchService, "Watch"));
  const outcomes = new Set<unknown>();
  for (const watch of watches) {
    watch.send({ progressRequest: {} });
    const first = watch[Symbol.asyncIterator]().next();
    outcomes.add(await first.then(() => Code.OK).catch(({ code }) => code));
  }
  expect(outcomes).toEqual(new Set([Code.OK, Code.RESOURCE_EXHAUSTED]));
  await expect(client.call(LockService, "Lock", { name: bytes("l"), lease: ID })).rejects.toThrow("too many requests");
  await client.call(KVService, "Put", { key: bytes("k") });
  expect((await client.call(LeaseService, "LeaseKeepAlive", { ID })).TTL).toBe(600n);
  for (const watch of watches) watch.cancel();
  await expect.poll(() => budget.held, { timeout: 30_000 }).toBe(0);
  await client.call(LockService, "Lock", { name: bytes("l"), lease: ID });
  expect(budget.held).toBe(0);
});
