/** Requests that meet a full store, a hanging disk, a revocation, or the edge of a prefix. */

import { PassThrough } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryBudget } from "../../../../../host/base/memory-budget.js";
import { Http1Response } from "../../../../../host/http/node-messages.js";
import { DiskMonitor } from "../../../../../host/node/monitors/disk-monitor.js";
import { sendBackup } from "../../../../../host/port/routes/backup.js";
import { SYSTEM_RUNTIME } from "../../../../../host/port/runtime.js";
import { freeNodePorts, Nodes } from "../../service/nodes.js";
import { startingStore } from "../../service/starting-store.js";

async function start(count: number) {
  const nodes = new Nodes(await freeNodePorts(count));
  for (const { id } of nodes.members) await nodes.start(id, { quotaBytes: 10_000 });
  await nodes.until(() => [...nodes.running.values()].every(({ store }) => store.isReady));
  return nodes.members.map(({ http }) => `http://127.0.0.1:${http}/v1`);
}

test("a list stays within its prefix wherever its cursor lies", async () => {
  const [url] = await start(1);
  for (const key of ["a1", "b", "b1", "c1"]) await fetch(`${url}/kv/${key}`, { method: "PUT", body: "v" });
  for (const [after, keys] of Object.entries({ "": ["b", "b1"], a: ["b", "b1"], b: ["b1"], c: [] })) {
    const page = await (await fetch(`${url}/keys?prefix=b&after=${after}`)).json();
    expect(page).toMatchObject({ keys: keys.map((key) => ({ key })), more: false });
  }
});

test("a full store repeats the response to an applied write at every node, and refuses new ones", async () => {
  const urls = await start(3);
  const put = async (url: string | undefined, key: string) => {
    const init = { method: "PUT", body: "x".repeat(20_000), headers: { "idempotency-key": key } };
    const { headers, status } = await fetch(`${url}/kv/${key}`, init);
    return [status, headers.get("metalraft-replayed")];
  };
  expect(await put(urls[0], "first")).toEqual([200, null]);
  for (const url of urls) {
    expect(await put(url, "second")).toEqual([507, null]);
    expect(await put(url, "first")).toEqual([200, "true"]);
  }
});

test("a watch ends at a node that has a leader, but whose disk hangs", async () => {
  const [url] = await start(1);
  const watch = await fetch(`${url}/watch`);
  const hanging = vi.spyOn(DiskMonitor.prototype, "hangs", "get").mockReturnValue(true);
  onTestFinished(() => hanging.mockRestore());
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await watch.text()).toMatch(/^: from revision/);
  expect(await (await fetch(`${url}/status`)).json()).toMatchObject({ leader: 1, diskHangs: true });
});

test("a lease that is revoked while the leader is asked has no time left", async () => {
  const { backend, catchUp, findLeader, store } = startingStore();
  findLeader();
  await catchUp();
  const { id } = await store.leaseGrant({ ttl: 60 });
  backend.leaseLeft = (_, own) => store.leaseRevoke(id).then(own);
  expect(await store.leaseTimeToLive(id)).toMatchObject({ ttl: -1, grantedTtl: 0 });
});

test.each([
  [4, true],
  [6, false],
])("a backup whose client reads every %d minutes completes: %s", async (minutes, completes) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const client = new PassThrough();
  const response = new Http1Response(client as never, { budget: new MemoryBudget(), runtime: SYSTEM_RUNTIME });
  const pieces = Array.from({ length: 3 }, () => new Uint8Array(256 << 10));
  const sent = sendBackup({ response, begin: () => true } as never, { index: 1, term: 1 }, pieces);
  while (!client.destroyed && !client.writableEnded) {
    await vi.advanceTimersByTimeAsync(minutes * 60_000);
    client.read();
  }
  await sent;
  expect(client.writableEnded).toBe(completes);
});
