/** Clients of a node that cannot serve them: they wait, or go to another one, and lose nothing. */

import { describe, expect, test } from "vitest";
import {
  HealthService,
  KVService,
  LeaseService,
  MaintenanceService,
  ServingStatus,
  WatchService,
} from "../../../../../host/server/api/etcd/messages.js";
import { Code } from "../../../../../host/server/grpc/status.js";
import { startingStore } from "../../service/starting-store.js";
import { bytes, serveEtcd } from "./served.js";

/** After this text alone, clients of etcd also send a write to another node. */
const ASK_ANOTHER = { code: Code.UNAVAILABLE, message: "there is no address available" };
const STOPPED = { code: Code.UNAVAILABLE, message: "etcdserver: server stopped" };
const key = bytes("a");

describe("a node that has just started", () => {
  test.each([{}, { hasleader: "true" }])(
    "begins watches once it has caught up, with the headers %o",
    async (headers) => {
      const { catchUp, findLeader, store } = startingStore();
      const { client } = await serveEtcd({ store });
      const watch = client.open(WatchService, "Watch", headers);
      watch.send({ createRequest: { key } });
      const first = watch[Symbol.asyncIterator]().next();
      const put = client.call(KVService, "Put", { key, value: key });
      expect(await client.call(MaintenanceService, "Status", {})).toMatchObject({ leader: 0n });
      findLeader();
      expect(await client.call(MaintenanceService, "Status", {})).toMatchObject({ leader: 2n });
      await catchUp();
      expect((await first).value).toMatchObject({ created: true, canceled: false });
      expect(await put).toMatchObject({ header: { revision: 2n } });
    },
  );

  test("sends clients to another one if that takes too long", async () => {
    const { client } = await serveEtcd({ store: startingStore().store, requestTimeout: 20 });
    const headers = { hasleader: "true" };
    const put = client.open(KVService, "Put", headers);
    put.send({ key });
    put.end();
    const watch = client.open(WatchService, "Watch", headers);
    const responses = [put, watch].map((call) => call[Symbol.asyncIterator]().next());
    await Promise.all(responses.map((response) => expect(response).rejects.toMatchObject(ASK_ANOTHER)));
  });
});

test("a node that applies its log while another one leads lets no client in", async () => {
  const behind = { applied: 1, committed: 9, isLearner: false };
  const { backend, catchUp, findLeader, store } = startingStore({ progress: () => ({ ...behind, leader: 2 }) });
  expect(await store.admits()).toBe(false);
  // Nobody else could serve them.
  backend.progress = () => ({ ...behind, leader: 1 });
  expect(await store.admits()).toBe(true);
  backend.progress = () => ({ ...behind, leader: 0 });
  expect(await store.admits()).toBe(true);
  backend.progress = () => ({ ...behind, leader: 2 });
  findLeader();
  const admitted = store.admits();
  await catchUp();
  expect(await admitted).toBe(true);
  expect(store.admits()).toBe(true);
});

test("a witness sends clients to another node, and says how it is", async () => {
  const checkMember = (needsState: boolean) => (needsState ? "this is a witness" : undefined);
  const { findLeader, store } = startingStore({ checkMember });
  const { client } = await serveEtcd({ store });
  findLeader();
  await expect(client.call(KVService, "Put", { key })).rejects.toMatchObject(ASK_ANOTHER);
  await expect(client.call(WatchService, "Watch", { createRequest: { key } })).rejects.toMatchObject(ASK_ANOTHER);
  await expect(client.call(MaintenanceService, "HashKV", {})).rejects.toMatchObject({
    code: Code.FAILED_PRECONDITION,
    message: "etcdserver: rpc not supported for learner",
  });
  expect((await client.call(MaintenanceService, "Alarm", {})).alarms).toEqual([]);
  // etcdctl divides by the size.
  expect((await client.call(MaintenanceService, "Status", {})).dbSize).toBeGreaterThan(0);
});

test("a node that was removed ends what lasts, and sends clients to another one", async () => {
  let isRemoved = false;
  const { catchUp, findLeader, store } = startingStore({
    checkMember: () => (isRemoved ? "this node was removed" : undefined),
    propose: () => Promise.resolve(),
  });
  const { client } = await serveEtcd({ store });
  findLeader();
  await catchUp();
  const watch = client.open(WatchService, "Watch");
  watch.send({ createRequest: { key } });
  const watched = watch[Symbol.asyncIterator]();
  await watched.next();
  const renewing = client.open(LeaseService, "LeaseKeepAlive")[Symbol.asyncIterator]().next();
  // Its entry will never come here.
  const put = client.call(KVService, "Put", { key });
  await client.call(MaintenanceService, "Status", {});
  isRemoved = true;
  store.removed();
  await Promise.all([
    expect(watched.next()).rejects.toMatchObject(STOPPED),
    expect(renewing).rejects.toMatchObject(STOPPED),
    expect(put).rejects.toMatchObject(STOPPED),
  ]);
  await expect(client.call(KVService, "Range", { key })).rejects.toMatchObject(ASK_ANOTHER);
});

test("gRPC's health check says whether this node serves clients", async () => {
  const { catchUp, findLeader, store } = startingStore();
  const { client } = await serveEtcd({ store });
  const watch = client.open(HealthService, "Watch");
  watch.send({});
  const told = watch[Symbol.asyncIterator]();
  expect((await told.next()).value).toMatchObject({ status: ServingStatus.NOT_SERVING });
  expect(await client.call(HealthService, "Check", {})).toMatchObject({ status: ServingStatus.NOT_SERVING });
  findLeader();
  await catchUp();
  expect((await told.next()).value).toMatchObject({ status: ServingStatus.SERVING });
  expect(await client.call(HealthService, "Check", {})).toMatchObject({ status: ServingStatus.SERVING });
  store.removed();
  await expect(told.next()).rejects.toMatchObject(STOPPED);
  expect(await client.call(HealthService, "Check", {})).toMatchObject({ status: ServingStatus.NOT_SERVING });

  const service = "no.such.Service";
  await expect(client.call(HealthService, "Check", { service })).rejects.toMatchObject({ code: Code.NOT_FOUND });
});
