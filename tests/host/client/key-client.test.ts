/** The retries of the commands for keys. */

import { createServer } from "node:http";
import { type AddressInfo, Socket } from "node:net";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { runAfter } from "../../../host/base/next-tick.js";
import { KeyClient } from "../../../host/client/key-client.js";
import { TIMEOUT_HEADER } from "../../../host/server/cluster/forwarder.js";
import { ignorePauses } from "../../support/clocks.js";
import { complaintOf } from "../cli/complaint.js";

beforeEach(ignorePauses);

// The timeout of a socket would run in real time.
beforeEach(() => {
  const cancels = new WeakMap<Socket, () => void>();
  const timeouts = vi.spyOn(Socket.prototype, "setTimeout").mockImplementation(function (this: Socket, ms, onTimeout) {
    if (onTimeout !== undefined) this.once("timeout", onTimeout);
    cancels.get(this)?.();
    if (ms > 0)
      cancels.set(
        this,
        runAfter(ms, () => this.destroyed || this.emit("timeout")),
      );
    return this;
  });
  return () => timeouts.mockRestore();
});

test("a large write may use the whole time limit", async () => {
  const slow = createServer((request, response) => {
    request.resume();
    setTimeout(() => response.end("stored"), 600);
  });
  await new Promise<void>((resolve) => slow.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void slow.close());
  const client = new KeyClient([{ host: "127.0.0.1", port: (slow.address() as AddressInfo).port }], 1);
  expect(String(await client.bytes({ method: "PUT", path: "/", body: new Uint8Array(100_000) }))).toBe("stored");
});

test("a write is not tried again when there is no time for a response", async () => {
  const granted: number[] = [];
  const leaderless = createServer((request, response) => {
    const isWrite = request.method === "POST";
    const time = Number(request.headers[TIMEOUT_HEADER]);
    if (isWrite) granted.push(time);
    const error = JSON.stringify({ error: "no leader", message: "no leader is known", definite: true });
    // It waits for a leader, as nodes do, and does not tell the members.
    setTimeout(() => response.writeHead(isWrite ? 503 : 403).end(error), isWrite ? time / 2 : 0);
  });
  await new Promise<void>((resolve) => leaderless.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void leaderless.close());
  const { port } = leaderless.address() as AddressInfo;
  const complaint = await complaintOf(["put", "a", "b", "--node", `127.0.0.1:${port}`, "--timeout", "1"]);
  expect(complaint).toMatch(/\nmetalraft: no leader is known\n$/);
  expect(granted.length).toBeGreaterThan(1);
  expect(Math.min(...granted)).toBeGreaterThanOrEqual(100);
});
