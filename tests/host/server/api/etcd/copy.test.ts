/** The renewals of `metalraft import`, between two scripted servers. */

import { expect, it, onTestFinished, vi } from "vitest";
import { copyKeys } from "../../../../../host/server/api/etcd/copy.js";
import type { GrpcClient } from "../../../../../host/server/api/etcd/grpc-client.js";

it("goes on copying leases if one round of renewals takes a third of the shortest lease", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const leases = Array.from({ length: 500 }, (_, at) => ({ ID: BigInt(at + 1) }));
  const callMany = vi.fn(async () => vi.advanceTimersByTime(1200));
  const call = async () => {
    vi.advanceTimersByTime(5);
    return { leases, kvs: [], TTL: 3, grantedTTL: 3 };
  };
  const server = { call, callMany } as unknown as GrpcClient;
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
  expect(await copyKeys({ from: server, to: server, ...all, revision: 1, onProgress() {} })).toMatchObject({
    leases: 500,
  });
  expect(callMany).toHaveBeenCalledTimes(5);
});
