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

/** A client whose requests all succeed. `onRenewal` runs before a renewal's response. */
function healthyClient(ttl: number, onRenewal: () => void = () => undefined): ClusterClient {
  let requests = 0;
  const transport: NodeTransport = async () => {
    if (requests++ > 0) onRenewal();
    return Object.assign(Readable.from([Buffer.from(`{"id":"7","ttl":${ttl}}`)]), { statusCode: 200 });
  };
  return new ClusterClient([{ host: "node", port: 1 }], transport, { timeout: 60_000 });
}

test("a lease announces each renewal, and has no time left once its release has begun", async () => {
  const lease = await HeldLease.grant(healthyClient(12), 12);
  const announced: number[][] = [];
  lease.onRenewed = () => announced.push([lease.left, lease.untilOverdue]);
  await vi.advanceTimersByTimeAsync(4500);
  await vi.waitUntil(() => announced.length > 0, { interval: 1 });
  expect(announced).toEqual([[expect.closeTo(12_000, -3.1), expect.closeTo(9000, -3.1)]]);
  const released = lease.release();
  expect(lease.left).toBe(0);
  await released;
});

test("a renewal does not count if the process stalls until its lease is overdue", async () => {
  const { now } = performance;
  let stall = 0;
  const spy = vi.spyOn(performance, "now").mockImplementation(() => now.call(performance) + stall);
  onTestFinished(() => spy.mockRestore());
  const client = healthyClient(12, () => (stall = 5001));
  const lease = await HeldLease.grant(client, 12);
  lease.onRenewed = vi.fn();
  await vi.advanceTimersByTimeAsync(4000);
  expect(await lease.lost).toBe("this process could not renew it in time");
  expect(lease.onRenewed).not.toHaveBeenCalled();
});

test("a command's status does not count if its guard may have ended it", async () => {
  const lease = await HeldLease.grant(cutOffClient(12, "silent"), 12);
  const spy = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 9001);
  onTestFinished(() => spy.mockRestore());
  await expect(supervise("job", lease, { ended: Promise.resolve(0), kill() {} })).rejects.toThrow("was lost");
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
