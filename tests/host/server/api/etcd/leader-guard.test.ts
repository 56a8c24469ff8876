/** Calls that wait, on a node that has lost the leader. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SYSTEM_RUNTIME } from "../../../../../host/port/runtime.js";
import { LeaderGuard } from "../../../../../host/server/api/etcd/services/leader-guard.js";
import type { Call } from "../../../../../host/server/grpc/call.js";
import type { Method } from "../../../../../host/server/grpc/method.js";
import type { StoreService } from "../../../../../host/server/service/store-service.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([
  { requiresLeader: true, seconds: 3, message: "etcdserver: no leader" },
  // Clients of etcd open such a watch again at another node, and miss nothing.
  { requiresLeader: false, seconds: 10, message: "there is no address available" },
])("a watch ends $seconds s after the leader was lost if hasleader is $requiresLeader", async (expected) => {
  const { message, requiresLeader, seconds } = expected;
  const status = { leader: 2 };
  const guard = new LeaderGuard({ status: () => status, runtime: SYSTEM_RUNTIME } as unknown as StoreService);
  const end = vi.fn();
  const run = async function* () {
    yield "created";
    await new Promise(() => undefined);
  };
  const method = { path: "/etcdserverpb.Watch/Watch", kind: "streaming", run } as unknown as Method;
  const watch = guard.guard(method);
  if (watch.kind !== "streaming") throw new Error("a watch is a stream");
  const responses = watch.run([] as never, { requiresLeader, end } as unknown as Call)[Symbol.asyncIterator]();
  await responses.next();
  await vi.advanceTimersByTimeAsync(20_000);
  status.leader = 0;
  await vi.advanceTimersByTimeAsync(seconds * 1000 - 500);
  expect(end).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1000);
  expect(end).toHaveBeenCalledWith(expect.objectContaining({ message }));
});

test.each([
  ["/v3lockpb.Lock/Lock", { leader: 0 }],
  ["/v3electionpb.Election/Campaign", { leader: 0 }],
  ["/v3lockpb.Lock/Lock", { leader: 2, diskHangs: true }],
])("%s ends like a watch at a node with %j", async (path, status) => {
  const guard = new LeaderGuard({ status: () => status, runtime: SYSTEM_RUNTIME } as unknown as StoreService);
  const method = guard.guard({ path, kind: "unary", run: () => new Promise(() => undefined) } as unknown as Method);
  if (method.kind !== "unary") throw new Error("it has one response");
  const end = vi.fn();
  void method.run({} as never, { requiresLeader: false, end } as unknown as Call);
  await vi.advanceTimersByTimeAsync(10_500);
  expect(end).toHaveBeenCalledWith(expect.objectContaining({ message: "there is no address available" }));
});
