/** A holder whose network goes silent, on a virtual clock. */

import { Readable } from "node:stream";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import * as connect from "../../../../host/cli/keys/connect.js";
import * as entries from "../../../../host/cli/keys/entries.js";
import * as queue from "../../../../host/cli/keys/wait-queue.js";
import * as child from "../../../../host/cli/process/child.js";
import { ClusterClient } from "../../../../host/client/cluster-client.js";
import { type NodeTransport, SilenceError } from "../../../../host/client/node-transport.js";
import { complaintOf } from "../complaint.js";

function deferred() {
  let resolve: (value: number) => void = () => undefined;
  const promise = new Promise<number>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => {
    vi.useRealTimers();
    vi.restoreAllMocks();
  });
});

/**
 * Runs a command whose first request gets a lease. Later ones meet silence, or a response that never ends.
 * @returns its complaint, and when it asked for the lease
 */
async function cutOff(args: string[], ttl: number, network: "silent" | "trickling" = "silent") {
  const granted = deferred();
  let requests = 0;
  const transport: NodeTransport = async (_, { method, timeout }) => {
    if (requests++ > 0 && (network === "silent" || method === "DELETE"))
      await new Promise((_, reject) => setTimeout(reject, timeout, new SilenceError("no answer")));
    granted.resolve(performance.now());
    const body = requests > 1 ? new Readable({ read() {} }) : Readable.from([Buffer.from(`{"id":"7","ttl":${ttl}}`)]);
    return Object.assign(body, { statusCode: 200 });
  };
  const nodes = [1, 2, 3].map((port) => ({ host: "node", port }));
  const client = new ClusterClient(nodes, transport, { timeout: 60_000, onRetry() {} });
  vi.spyOn(connect, "lastingClientOf").mockResolvedValue(client as never);
  const complaint = complaintOf(args);
  const askedAt = await granted.promise;
  await vi.advanceTimersByTimeAsync(3 * ttl * 1000 + 60_000);
  return { askedAt, complaint: await complaint };
}

test.each([
  [2, "silent", 1333, 1800],
  [2, "trickling", 1333, 1800],
  [15, "silent", 10_000, 14_000],
] as const)(
  "with --ttl %i and a %s network, lock kills a stubborn job before the lock expires",
  async (ttl, network, term, kill) => {
    const signalledAt = new Map<string, number>();
    const ended = deferred();
    vi.spyOn(queue, "acquire").mockResolvedValue({ key: "job/7", revision: 2 });
    vi.spyOn(child, "runProgram").mockReturnValue({
      ended: ended.promise,
      kill(signal) {
        signalledAt.set(signal, performance.now());
        if (signal === "SIGKILL") ended.resolve(137);
      },
    });
    const { askedAt, complaint } = await cutOff(["lock", "job", "--ttl", `${ttl}`, "--", "job"], ttl, network);
    expect(complaint).toContain("the lock job was lost");
    expect((signalledAt.get("SIGTERM") ?? Number.POSITIVE_INFINITY) - askedAt).toBeLessThanOrEqual(term + 1);
    expect((signalledAt.get("SIGKILL") ?? 0) - askedAt).toBeCloseTo(kill, -1);
  },
);

test("lease keep-alive says when its lease may have expired, and keeps trying", async () => {
  vi.spyOn(entries, "write").mockResolvedValue(true);
  const { complaint } = await cutOff(["lease", "keep-alive", "7"], 3);
  expect(complaint).toMatch(/lease 7 may have expired.*\n.*no node answers/);
});
