/** A holder whose network goes silent, on a virtual clock. */

import { Readable } from "node:stream";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { reasonOf } from "../../../../host/base/fs-errors.js";
import { HeldLease } from "../../../../host/cli/keys/held-lease.js";
import { keepRenewing } from "../../../../host/cli/keys/lease.js";
import { supervise } from "../../../../host/cli/keys/lock.js";
import { ClusterClient } from "../../../../host/client/cluster-client.js";
import { type NodeTransport, SilenceError } from "../../../../host/client/node-transport.js";

/** The lines on standard error, with their times. */
let told: [text: string, at: number][] = [];

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  told = [];
  const write = vi
    .spyOn(process.stderr, "write")
    .mockImplementation((text) => told.push([`${text}`, performance.now()]) > 0);
  onTestFinished(() => {
    vi.useRealTimers();
    write.mockRestore();
  });
});

/** A client whose first request gets a lease. Later ones meet silence, or a response that never ends. */
function cutOffClient(ttl: number, network: "silent" | "trickling"): ClusterClient {
  let requests = 0;
  const transport: NodeTransport = async (_, { timeout }) => {
    if (requests++ > 0 && network === "silent")
      await new Promise((_, reject) => setTimeout(reject, timeout, new SilenceError("no answer")));
    const body = requests > 1 ? new Readable({ read() {} }) : Readable.from([Buffer.from(`{"id":"7","ttl":${ttl}}`)]);
    return Object.assign(body, { statusCode: 200 });
  };
  const nodes = [1, 2, 3].map((port) => ({ host: "node", port }));
  return new ClusterClient(nodes, transport, { timeout: 60_000, onRetry() {} });
}

test.each([
  [2, "silent", 1333, 1800],
  [2, "trickling", 1333, 1800],
  [15, "silent", 10_000, 14_000],
] as const)("with --ttl %i and a %s network, a stubborn job ends before its lock", async (ttl, network, term, kill) => {
  const askedAt = performance.now();
  const lease = await HeldLease.grant(cutOffClient(ttl, network), ttl);
  const signalledAt = { SIGTERM: Number.NaN, SIGKILL: Number.NaN };
  let end: (status: number) => void = () => undefined;
  const failure = supervise("job", lease, {
    ended: new Promise((resolve) => {
      end = resolve;
    }),
    kill(signal) {
      signalledAt[signal] = performance.now() - askedAt;
      if (signal === "SIGKILL") end(137);
    },
  }).catch(reasonOf);
  await vi.advanceTimersByTimeAsync(2 * ttl * 1000);
  expect(signalledAt.SIGTERM).toBeLessThanOrEqual(term + 1);
  expect(signalledAt.SIGKILL).toBeCloseTo(kill, -1);
  expect(await failure).toContain("the lock job was lost");
});

test("lease keep-alive says when its lease may have expired, and keeps trying", async () => {
  const askedAt = performance.now();
  const onRenewed = vi.fn(async () => true);
  const failure = keepRenewing(cutOffClient(3, "silent"), "7", onRenewed).catch((error: unknown) => [
    reasonOf(error),
    performance.now() - askedAt,
  ]);
  while (onRenewed.mock.calls.length === 0) await vi.advanceTimersByTimeAsync(0);
  await vi.advanceTimersByTimeAsync(70_000);
  expect(told).toEqual([[expect.stringContaining("lease 7 may have expired"), askedAt + 3000]]);
  expect(await failure).toEqual([expect.stringContaining("no node answers"), expect.toSatisfy((ms) => ms > 60_000)]);
});
