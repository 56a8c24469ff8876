/** A node that no longer hears from the others, although its clients reach it. */

import { expect, onTestFinished, test, vi } from "vitest";
import { Context } from "../../../../host/server/etcd/api/context.js";
import type { Call } from "../../../../host/server/etcd/rpc/call.js";
import type { StoreService } from "../../../../host/server/service/types.js";
import { eventually } from "../../../integration/harness.js";
import { Nodes, places } from "./nodes.js";

/** No test waits so long. */
const AN_HOUR = 3_600_000;

test("a node without a leader soon sends clients of etcd to another one, also with writes", async () => {
  const nodes = new Nodes(await places(3), { requestTimeout: AN_HOUR });
  for (const { id } of nodes.members) await nodes.start(id);
  const leader = await nodes.leader();
  const asked = nodes.members.find(({ id }) => id === leader);
  const call = async (method: string, request: object) => {
    const url = `http://127.0.0.1:${asked?.http}/v3/kv/${method}`;
    const response = await fetch(url, { method: "POST", body: JSON.stringify({ key: btoa("k"), ...request }) });
    return { status: response.status, body: await response.json() };
  };
  const put = () => call("put", { value: btoa("v") });
  await eventually("the first write", async () => (await put()).status === 200 || undefined);
  await Promise.all(nodes.members.filter(({ id }) => id !== leader).map(({ id }) => nodes.stop(id)));
  const beforeTheLoss = call("range", {});
  await eventually("the loss of the leader", () => nodes.running.get(leader)?.status.leader === 0 || undefined);
  const elsewhere = { status: 503, body: { message: "there is no address available" } };
  expect(await put()).toMatchObject(elsewhere);
  expect(await beforeTheLoss).toMatchObject(elsewhere);
  expect(await put()).toMatchObject(elsewhere);
  expect(await call("range", {})).toMatchObject(elsewhere);
  expect(await call("range", { serializable: true })).toMatchObject({ status: 200, body: { count: "1" } });
});

test("a call waits for a leader until the node is cut off, and for 0.3 s in any case", () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const store = { isCutOff: false };
  const context = new Context({ store: store as StoreService, cluster: 1n, requestTimeout: AN_HOUR });
  const early = context.limits({} as Call);
  const { origin } = context.asked({} as Call, "GET", "/");
  vi.advanceTimersByTime(10_000);
  expect([early.givesUp(), origin.isGone]).toEqual([false, false]);
  store.isCutOff = true;
  const late = context.limits({} as Call);
  vi.advanceTimersByTime(299);
  expect([early.givesUp(), origin.isGone, late.givesUp()]).toEqual([true, true, false]);
  vi.advanceTimersByTime(1);
  expect(late.givesUp()).toBe(true);
});
