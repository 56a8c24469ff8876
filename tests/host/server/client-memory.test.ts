/** Bursts of large requests and responses stay within the total for clients, and none of them is refused. */

import { expect, onTestFinished, test, vi } from "vitest";
import { GrpcClient } from "../../../host/server/api/etcd/grpc-client.js";
import { KVService } from "../../../host/server/api/etcd/messages.js";
import { longTest } from "../../support/extent.js";
import { freeNodePorts, Nodes } from "./service/nodes.js";

const CLIENT_BYTES = 16 << 20;
const VALUE = Buffer.alloc(512 << 10, "v");
const KEY = Buffer.from("k");
/** Together they are more than the total. */
const CLIENTS = 48;

async function serve() {
  const server = await new Nodes(await freeNodePorts(1), { clientBytes: CLIENT_BYTES }).start(1);
  await vi.waitFor(() => expect(server.store.isReady).toBe(true), 60_000);
  const url = `http://127.0.0.1:${server.port}`;
  const client = new GrpcClient(url);
  onTestFinished(() => client.close());
  const burst = async <Result>(request: () => Promise<Result>) => {
    const results = await Promise.all(Array.from({ length: CLIENTS }, request));
    await vi.waitFor(() => expect(server.store.budget.held).toBe(0), 60_000);
    return new Set(results);
  };
  const statusOf = async (path: string, method: string, body: BodyInit) => {
    const response = await fetch(`${url}${path}`, { method, body });
    return await response.arrayBuffer().then(() => response.status);
  };
  return { burst, client, server, statusOf, url };
}

longTest("large puts take turns while the log is slow, over each protocol", async () => {
  const { burst, client, server, statusOf } = await serve();
  const { budget } = server.store;
  const propose = server.node.propose.bind(server.node);
  let resumed = Promise.resolve();
  const proposals = vi
    .spyOn(server.node, "propose")
    .mockImplementation((...args) => resumed.then(() => propose(...args)));
  const json = JSON.stringify({ key: KEY.toString("base64"), value: VALUE.toString("base64") });
  for (const put of [
    () => client.call(KVService, "Put", { key: KEY, value: VALUE }).then(() => 200),
    () => statusOf("/v1/kv/k", "PUT", VALUE),
    () => statusOf("/v3/kv/put", "POST", json),
  ]) {
    proposals.mockClear();
    const large = () => proposals.mock.calls.filter(([command]) => command.length >= VALUE.length).length;
    resumed = vi.waitFor(() => expect(large() + budget.waiting).toBe(CLIENTS), 60_000);
    const statuses = burst(put);
    await resumed.then(() => expect(budget.held).toBeGreaterThanOrEqual(large() * VALUE.length));
    expect(await statuses).toEqual(new Set([200]));
  }
});

test("large values reach all their readers, over each protocol", async () => {
  const { burst, client, url } = await serve();
  await client.call(KVService, "Put", { key: KEY, value: VALUE });
  const base64 = VALUE.toString("base64");
  const has = async (text: string, path: string, init?: RequestInit) =>
    (await (await fetch(`${url}${path}`, init)).text()).includes(text);
  for (const read of [
    async () => VALUE.equals((await client.call(KVService, "Range", { key: KEY })).kvs[0]?.value ?? KEY),
    () => has(VALUE.toString(), "/v1/kv/k"),
    () => has(base64, "/v3/kv/range", { method: "POST", body: JSON.stringify({ key: KEY.toString("base64") }) }),
  ]) {
    expect(await burst(read)).toEqual(new Set([true]));
  }
});
