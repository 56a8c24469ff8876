/** A node that no longer hears from the others, although its clients reach it. */

import { expect, onTestFinished, test, vi } from "vitest";
import { SYSTEM_RUNTIME } from "../../../../host/port/runtime.js";
import { Context } from "../../../../host/server/api/etcd/services/context.js";
import type { Call } from "../../../../host/server/grpc/call.js";
import type { StoreBackend } from "../../../../host/server/service/backend.js";
import { Readiness } from "../../../../host/server/service/readiness.js";
import type { StoreService } from "../../../../host/server/service/store-service.js";
import { eventually } from "../../../support/processes/harness.js";
import { AN_HOUR, freeNodePorts, Nodes } from "./nodes.js";

test("a node without a leader soon sends clients of etcd to another one, also with writes", async () => {
  const nodes = new Nodes(await freeNodePorts(3), { requestTimeout: AN_HOUR });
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
  await vi.advanceTimersByTimeAsync(3000);
  const elsewhere = { status: 503, body: { message: "there is no address available" } };
  expect(await put()).toMatchObject(elsewhere);
  expect(await beforeTheLoss).toMatchObject(elsewhere);
  expect(await put()).toMatchObject(elsewhere);
  expect(await call("range", {})).toMatchObject(elsewhere);
  expect(await call("range", { serializable: true })).toMatchObject({ status: 200, body: { count: "1" } });
});

test("a node counts as cut off after 3 s without a leader, until it has one again", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  let leader = 2;
  const backend: StoreBackend = {
    take: () => Promise.resolve(),
    stamp: () => 0,
    leaseLeft: async (_, own) => own(),
    member: 1,
    term: 1,
    progress: () => ({ leader, applied: 1, committed: 1, isLearner: false }),
    propose: () => Promise.resolve(),
    read: () => Promise.resolve(),
    checkMember: () => undefined,
    checkVersion: () => undefined,
    isVersionPending: () => false,
  };
  const readiness = new Readiness(backend, SYSTEM_RUNTIME);
  await readiness.ready(true, AN_HOUR);
  const isCutOffAfter = (ms: number, following: number) => {
    leader = following;
    readiness.leaderChanged();
    vi.advanceTimersByTime(ms);
    return readiness.isCutOff;
  };
  expect([isCutOffAfter(10_000, 2), isCutOffAfter(2999, 0), isCutOffAfter(1, 0)]).toEqual([false, false, true]);
  expect([isCutOffAfter(0, 3), isCutOffAfter(2999, 0)]).toEqual([false, false]);
});

test("a call waits for a leader until the node is cut off, and for 0.3 s in any case", () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const store = { isCutOff: false, runtime: SYSTEM_RUNTIME };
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
