/** etcd's API as its clients see it, over gRPC. */

import { describe, expect, onTestFinished, test } from "vitest";
import {
  CompareResult,
  CompareTarget,
  type Event,
  EventType,
  KVService,
  LeaseService,
  SortOrder,
  SortTarget,
  WatchService,
} from "../../../../../host/server/api/etcd/messages.js";
import { Code } from "../../../../../host/server/grpc/status.js";
import { memoryStore } from "../../service/memory-store.js";
import { bytes, CLUSTER, serveEtcd, text } from "./served.js";

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

describe("keys", () => {
  test("are put, read with their revisions, and deleted", async () => {
    const { client } = await serveEtcd();
    const put = await client.call(KVService, "Put", { key: bytes("a"), value: bytes("1") });
    expect(put.header).toMatchObject({ clusterId: CLUSTER, memberId: 1n, revision: 2n, raftTerm: 1n });
    const again = await client.call(KVService, "Put", { key: bytes("a"), value: bytes("2"), prevKv: true });
    expect(text(again.prevKv?.value)).toBe("1");
    const { count, kvs, more } = await client.call(KVService, "Range", { key: bytes("a") });
    expect({ count, more }).toEqual({ count: 1n, more: false });
    expect(kvs).toMatchObject([{ createRevision: 2n, modRevision: 3n, version: 2n, lease: 0n }]);
    expect(text(kvs[0]?.value)).toBe("2");
    const old = await client.call(KVService, "Range", { key: bytes("a"), revision: 2 });
    expect(text(old.kvs[0]?.value)).toBe("1");
    const deleted = await client.call(KVService, "DeleteRange", { ...ALL, prevKv: true });
    expect(deleted).toMatchObject({ deleted: 1n, header: { revision: 4n }, prevKvs: [{ version: 2n }] });
  });

  test("come sorted, limited and without values if that is asked for", async () => {
    const { client } = await serveEtcd();
    for (const key of ["b", "a", "c"]) await client.call(KVService, "Put", { key: bytes(key), value: bytes(key) });
    const sorted = { ...ALL, sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.CREATE, limit: 2, keysOnly: true };
    const { count, kvs, more } = await client.call(KVService, "Range", sorted);
    expect({ count, more }).toEqual({ count: 3n, more: true });
    expect(kvs.map(({ key, value }) => text(key) + text(value))).toEqual(["c", "a"]);
    const counted = await client.call(KVService, "Range", { ...ALL, countOnly: true });
    expect(counted).toMatchObject({ count: 3n, kvs: [] });
  });

  test.each(["maxModRevision", "maxCreateRevision"])("are all above a negative %s", async (bound) => {
    const { client } = await serveEtcd();
    await client.call(KVService, "Put", { key: bytes("a") });
    const range = { ...ALL, [bound]: -1 };
    expect(await client.call(KVService, "Range", range)).toMatchObject({ count: 1n, kvs: [] });
    const { responses } = await client.call(KVService, "Txn", { success: [{ requestRange: range }] });
    expect(responses).toMatchObject([{ response: { value: { count: 1n, kvs: [] } } }]);
  });

  test("come in pieces, of which the last says how many there are", async () => {
    const { client, store } = await serveEtcd();
    const value = Buffer.alloc(10_000);
    for (let i = 0; i < 300; i++) await store.put({ key: bytes(`key ${1000 + i}`), value });
    const parts = [];
    const stream = client.open(KVService, "RangeStream");
    stream.send(ALL);
    stream.end();
    for await (const { rangeResponse } of stream) parts.push(rangeResponse);
    expect(parts.length).toBeGreaterThan(1);
    expect(parts.flatMap((part) => part?.kvs ?? [])).toHaveLength(300);
    expect(parts.map((part) => part?.count)).toEqual([...parts.slice(1).map(() => 0n), 300n]);
    expect(parts.at(-1)).toMatchObject({ more: false, header: { revision: 301n } });
  });

  test("come in one response, however many there are", async () => {
    const { client, store } = await serveEtcd();
    for (let at = 0; at < 5000; at += 100) {
      const success = Array.from({ length: 100 }, (_, number) => {
        const request = { key: bytes(`many/${String(at + number).padStart(4, "0")}`), value: bytes(`${at + number}`) };
        return { kind: "put" as const, request };
      });
      await store.txn({ compare: [], success, failure: [] });
    }
    const { count, kvs } = await client.call(KVService, "Range", { key: bytes("many/"), rangeEnd: bytes("many0") });
    expect(count).toBe(5000n);
    expect(kvs.map(({ value }) => text(value))).toEqual(Array.from({ length: 5000 }, (_, number) => `${number}`));
  });

  test("transactions compare, do one branch, and tell what each operation came to", async () => {
    const { client } = await serveEtcd();
    const key = bytes("a");
    const inner = { success: [{ requestRange: { key } }, { requestDeleteRange: { key } }] };
    const txn = await client.call(KVService, "Txn", {
      compare: [{ key, target: CompareTarget.CREATE, createRevision: 0 }],
      success: [{ requestRange: { key } }, { requestPut: { key: bytes("b") } }, { requestTxn: inner }],
      failure: [{ requestRange: { key } }],
    });
    expect(txn).toMatchObject({ succeeded: true, header: { revision: 2n } });
    const response = (kind: string, value: object) => ({ response: { case: kind, value } });
    const nested = [response("responseRange", { count: 0n }), response("responseDeleteRange", {})];
    expect(txn.responses).toMatchObject([
      response("responseRange", { header: { revision: 1n }, count: 0n }),
      response("responsePut", { header: { revision: 2n } }),
      response("responseTxn", { succeeded: true, responses: nested }),
    ]);
  });

  test.each([2n ** 63n - 1n, 2n ** 53n, -(2n ** 53n), -(2n ** 63n)])(
    "are compared exactly with %s",
    async (operand) => {
      const { client } = await serveEtcd();
      const key = bytes("a");
      await client.call(KVService, "Put", { key });
      const targets = [
        { target: CompareTarget.VERSION, version: operand },
        { target: CompareTarget.CREATE, createRevision: operand },
        { target: CompareTarget.MOD, modRevision: operand },
        { target: CompareTarget.LEASE, lease: operand },
      ];
      for (const target of targets) {
        const compare = [{ key, result: CompareResult.LESS, ...target }];
        const { succeeded } = await client.call(KVService, "Txn", { compare, success: [{ requestPut: { key } }] });
        expect(succeeded).toBe(operand > 0);
      }
    },
  );

  test("the largest revision is in the future, the largest limit is none, and the largest TTL is refused", async () => {
    const { client } = await serveEtcd();
    const [key, max] = [bytes("a"), 2n ** 63n - 1n];
    await client.call(KVService, "Put", { key });
    const range = { key, limit: max, maxModRevision: max };
    const { responses } = await client.call(KVService, "Txn", {
      success: [{ requestRange: range }, { requestPut: { key } }],
    });
    expect(responses[0]?.response.value).toMatchObject({ kvs: [{ key }] });
    await expect(client.call(KVService, "Range", { key, revision: max })).rejects.toThrow("future revision");
    await expect(client.call(KVService, "Compact", { revision: max })).rejects.toThrow("future revision");
    await expect(client.call(LeaseService, "LeaseGrant", { TTL: max })).rejects.toThrow("too large lease TTL");
  });
});

describe("what is refused", () => {
  test.each([
    ["Txn", { success: [{}] }, Code.INVALID_ARGUMENT, "etcdserver: key not found"],
    ["Range", {}, Code.INVALID_ARGUMENT, "etcdserver: key is not provided"],
    [
      "Range",
      { key: bytes("a"), revision: 9 },
      Code.OUT_OF_RANGE,
      "etcdserver: mvcc: required revision is a future revision",
    ],
    ["Range", { key: bytes("a"), sortTarget: 9 }, Code.INVALID_ARGUMENT, "etcdserver: invalid sort option"],
    ["Put", { key: bytes("a"), lease: 5n }, Code.NOT_FOUND, "etcdserver: requested lease not found"],
    ["Put", { key: bytes("a"), ignoreValue: true }, Code.INVALID_ARGUMENT, "etcdserver: key not found"],
    ["Compact", { revision: 0 }, Code.OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted"],
  ] as const)("%s of %o", async (name, request, code, message) => {
    const { client, errors } = await serveEtcd();
    await expect(client.call(KVService, name, request)).rejects.toMatchObject({ code, message });
    expect(errors).toEqual([]);
  });

  test("a message that is too long, before it has arrived", async () => {
    const { client } = await serveEtcd();
    const stream = client.open(KVService, "Put");
    stream.send({ key: bytes("a"), value: Buffer.alloc(2 << 20) });
    await expect(stream[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: Code.RESOURCE_EXHAUSTED });
  });

  test("a method that is not there", async () => {
    const { client } = await serveEtcd();
    const unknown = { ...KVService, typeName: "etcdserverpb.None" };
    await expect(client.call(unknown, "Put", {})).rejects.toMatchObject({ code: Code.UNIMPLEMENTED });
  });
});

describe("watches", () => {
  test("tell of changes from any revision on, many on one stream, until they are canceled", async () => {
    const { client } = await serveEtcd();
    await client.call(KVService, "Put", { key: bytes("a"), value: bytes("1") });
    const stream = client.open(WatchService, "Watch");
    const messages = stream[Symbol.asyncIterator]();
    const next = async () => (await messages.next()).value;
    stream.send({ createRequest: { key: bytes("a"), startRevision: 1, prevKv: true } });
    expect(await next()).toMatchObject({ created: true, watchId: 0n });
    expect(await next()).toMatchObject({ watchId: 0n, events: [{ type: EventType.PUT, kv: { modRevision: 2n } }] });
    stream.send({ createRequest: { ...ALL, watchId: 7n, filters: [0] } });
    expect(await next()).toMatchObject({ created: true, watchId: 7n });
    stream.send({ createRequest: { ...ALL, watchId: 7n } });
    expect(await next()).toMatchObject({
      created: true,
      canceled: true,
      watchId: -1n,
      cancelReason: "mvcc: duplicate watch ID provided on the WatchStream",
    });
    await client.call(KVService, "DeleteRange", { key: bytes("a") });
    const events = [await next(), await next()].flatMap((message) => message?.events as readonly Event[]);
    expect(events.map(({ prevKv }) => text(prevKv?.value)).sort()).toEqual(["", "1"]);
    expect(events).toMatchObject([{ type: EventType.DELETE }, { type: EventType.DELETE }]);
    stream.send({ progressRequest: {} });
    expect(await next()).toMatchObject({ watchId: -1n, header: { revision: 3n }, events: [] });
    stream.send({ cancelRequest: { watchId: 7n } });
    expect(await next()).toMatchObject({ canceled: true, watchId: 7n, cancelReason: "" });
    stream.cancel();
  });

  test("end with the first revision that is left when theirs was compacted, and with the server", async () => {
    const { api, client } = await serveEtcd();
    for (const value of ["1", "2", "3"]) await client.call(KVService, "Put", { key: bytes("a"), value: bytes(value) });
    await client.call(KVService, "Compact", { revision: 3 });
    const stream = client.open(WatchService, "Watch");
    const messages = stream[Symbol.asyncIterator]();
    stream.send({ createRequest: { key: bytes("a"), startRevision: 2 } });
    await messages.next();
    expect((await messages.next()).value).toMatchObject({ canceled: true, compactRevision: 3n });
    api.close();
    await expect(messages.next()).rejects.toMatchObject({
      code: Code.UNAVAILABLE,
      message: "etcdserver: server stopped",
    });
  });
});

test("leases are granted, kept alive, listed with their keys, and revoked", async () => {
  const { client } = await serveEtcd();
  const { ID, TTL } = await client.call(LeaseService, "LeaseGrant", { TTL: 60, ID: 77n });
  expect({ ID, TTL }).toEqual({ ID: 77n, TTL: 60n });
  await client.call(KVService, "Put", { key: bytes("a"), lease: ID });
  const renewals = client.open(LeaseService, "LeaseKeepAlive");
  for (const id of [ID, 78n, ID]) renewals.send({ ID: id });
  renewals.end();
  const renewed = [];
  for await (const response of renewals) renewed.push([response.ID, response.TTL]);
  expect(renewed).toEqual([[77n, 60n], [78n, 0n], [77n, 60n]]); // biome-ignore format: a table
  const none = client.open(LeaseService, "LeaseKeepAlive");
  none.end();
  expect(await none[Symbol.asyncIterator]().next()).toMatchObject({ done: true });
  const lease = await client.call(LeaseService, "LeaseTimeToLive", { ID, keys: true });
  expect(lease).toMatchObject({ grantedTTL: 60n, keys: [Buffer.from("a")] });
  // Part of a second does not count.
  expect(lease.TTL).toBeLessThan(60);
  expect(await client.call(LeaseService, "LeaseLeases", {})).toMatchObject({ leases: [{ ID }] });
  await client.call(LeaseService, "LeaseRevoke", { ID });
  expect(await client.call(LeaseService, "LeaseTimeToLive", { ID })).toMatchObject({ TTL: -1n });
  expect(await client.call(KVService, "Range", { key: bytes("a") })).toMatchObject({ count: 0n });
});

test("calls are counted by what came of them, and errors by their reason", async () => {
  const calls: unknown[] = [];
  const refused: string[] = [];
  const store = memoryStore({ quotaBytes: 10 });
  onTestFinished(() => store.close());
  const { client } = await serveEtcd({
    store,
    onCall: (path, status, seconds) => calls.push([path, status, seconds >= 0]),
    onRefused: ({ code }) => refused.push(code),
  });
  const put = () => client.call(KVService, "Put", { key: bytes("a"), value: bytes("0123456789") });
  await put();
  await expect(put()).rejects.toThrow("database space exceeded");
  await client.call(KVService, "Range", { key: bytes("a") });
  expect(calls).toEqual([
    ["/etcdserverpb.KV/Put", 200, true],
    ["/etcdserverpb.KV/Put", 429, true],
    ["/etcdserverpb.KV/Range", 200, true],
  ]);
  expect(refused).toEqual(["ErrNoSpace"]);
});
