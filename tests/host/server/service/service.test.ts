/** The store as protocols see it, in memory: the semantics of each request. */

import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import type { StoreError } from "../../../../host/kv/errors.js";
import { NO_END, prefixEnd } from "../../../../host/kv/key-range.js";
import type { Compare, KeyValue, TxnOperation } from "../../../../host/kv/types.js";
import type { StoreService } from "../../../../host/server/service/store-service.js";
import type { WatchMessage, WatchRequest, WatchStream } from "../../../../host/server/service/watch/watch-types.js";
import { memoryStore } from "./memory-store.js";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
const prefix = (key: string) => ({ key: bytes(key), end: prefixEnd(bytes(key)) });
const ALL = { key: NO_END, end: NO_END };

/** key=value@mod, with what else is worth knowing. */
function show({ createRevision, key, lease, modRevision, value, version }: KeyValue): string {
  const leased = lease === 0n ? "" : ` lease ${lease}`;
  return `${text(key)}=${text(value)} ${createRevision}/${modRevision} v${version}${leased}`;
}

let store: StoreService;
beforeEach(() => {
  store = memoryStore();
});
afterEach(() => store.close());

const put = (key: string, value: string, lease = 0n) => store.put({ key: bytes(key), value: bytes(value), lease });
const putOp = (key: string, value: string): TxnOperation => ({
  kind: "put",
  request: { key: bytes(key), value: bytes(value) },
});
const code = (name: string, definite = true) => expect.objectContaining({ code: name, definite }) as StoreError;

describe("revisions", () => {
  test("begin at 1, and each write that changes something makes the next", async () => {
    expect((await store.range(ALL)).header.revision).toBe(1);
    expect((await put("a", "1")).header.revision).toBe(2);
    expect((await put("a", "2")).header.revision).toBe(3);
    expect((await store.deleteRange({ key: bytes("b") })).header.revision).toBe(3);
    expect((await store.range({ key: bytes("a") })).kvs.map(show)).toEqual(["a=2 2/3 v2"]);
    expect((await store.range({ key: bytes("a"), revision: 2 })).kvs.map(show)).toEqual(["a=1 2/2 v1"]);
  });

  test("stay readable until they are compacted", async () => {
    for (const value of ["1", "2", "3"]) await put("a", value);
    await store.compact(3, { physical: true });
    expect((await store.range({ key: bytes("a"), revision: 3 })).kvs.map(show)).toEqual(["a=2 2/3 v2"]);
    await expect(store.range({ key: bytes("a"), revision: 2 })).rejects.toEqual(code("ErrCompacted"));
    await expect(store.compact(3)).rejects.toEqual(code("ErrCompacted"));
    await expect(store.compact(9)).rejects.toEqual(code("ErrFutureRev"));
    await expect(store.range({ key: bytes("a"), revision: 9 })).rejects.toEqual(code("ErrFutureRev"));
  });
});

describe("a range", () => {
  beforeEach(async () => {
    for (const key of ["b/2", "a", "b/1", "c", "b/3"]) await put(key, `of ${key}`);
    await put("b/1", "again");
  });

  test("has its keys in order, counts all, and says whether there are more", async () => {
    expect((await store.range(prefix("b/"))).kvs.map(({ key }) => text(key))).toEqual(["b/1", "b/2", "b/3"]);
    expect(await store.range({ ...ALL, limit: 2 })).toMatchObject({ count: 5, more: true, kvs: { length: 2 } });
    expect(await store.range({ ...ALL, limit: 5 })).toMatchObject({ count: 5, more: false });
    expect(await store.range({ ...ALL, countOnly: true })).toMatchObject({ count: 5, kvs: [], more: false });
    expect(await store.range({ ...ALL, revision: 3, limit: 1 })).toMatchObject({ count: 2, more: true });
    const [first] = (await store.range({ ...ALL, keysOnly: true })).kvs;
    expect(first && show(first)).toBe("a= 3/3 v1");
  });

  test("is sorted and filtered before it is cut", async () => {
    const keys = async (request: object) =>
      (await store.range({ ...ALL, ...request })).kvs.map(({ key }) => text(key)).join(" ");
    expect(await keys({ sort: { target: "mod", descending: true }, limit: 2 })).toBe("b/1 b/3");
    expect(await keys({ sort: { target: "create", descending: false }, limit: 2 })).toBe("b/2 a");
    expect(await keys({ sort: { target: "key", descending: true } })).toBe("c b/3 b/2 b/1 a");
    expect(await keys({ maxCreateRevision: 4 })).toBe("a b/1 b/2");
    expect(await keys({ minModRevision: 5, limit: 2 })).toBe("b/1 b/3");
    expect(await store.range({ ...ALL, minModRevision: 5, limit: 2 })).toMatchObject({ count: 5, more: true });
  });

  test("is sorted however many keys there are, and equal ones stay in their order", async () => {
    const names = Array.from({ length: 5000 }, (_, number) => `n/${String((number * 7919) % 5000).padStart(4, "0")}`);
    for (let at = 0; at < names.length; at += 100) {
      const success = names.slice(at, at + 100).map((name, number) => putOp(name, `${number % 7}`));
      await store.txn({ compare: [], success, failure: [] });
    }
    const all = (await store.range(prefix("n/"))).kvs;
    const sorted = [...all].sort((one, other) => Number(text(one.value)) - Number(text(other.value)));
    const sort = { target: "value", descending: false } as const;
    const { kvs, ...rest } = await store.range({ ...prefix("n/"), sort });
    expect(kvs.map(show)).toEqual(sorted.map(show));
    expect(rest).toMatchObject({ count: 5000, more: false });
    const first = await store.range({ ...prefix("n/"), sort, limit: 2500, keysOnly: true });
    expect(first.kvs.map(({ key }) => text(key))).toEqual(sorted.slice(0, 2500).map(({ key }) => text(key)));
    expect(first).toMatchObject({ count: 5000, more: true });
    const newest = await store.range({ ...prefix("n/"), sort: { target: "mod", descending: true }, limit: 1 });
    expect(newest.kvs[0]?.modRevision).toBe(newest.header.revision);
  });

  test("comes in pieces of one revision", async () => {
    for (let number = 0; number < 2100; number++) await put(`many/${number}`, "x");
    let found = 0;
    let last: unknown;
    for await (const piece of store.rangeStream(prefix("many/"))) {
      found += piece.kvs.length;
      last = piece;
      await put(`many/${found} more`, "later");
      await store.deleteRange({ key: bytes("many/999") });
    }
    expect(found).toBe(2100);
    expect(last).toMatchObject({ count: 2100, more: false });
  });
});

describe("a put", () => {
  test("answers with what was there, and keeps value or lease if it is told to", async () => {
    await store.leaseGrant({ id: 7n, ttl: 60 });
    await put("a", "1", 7n);
    const kept = await store.put({ key: bytes("a"), value: bytes("2"), ignoreLease: true, prevKv: true });
    expect(kept.prevKv && show(kept.prevKv)).toBe("a=1 2/2 v1 lease 7");
    await store.put({ key: bytes("a"), value: bytes(""), ignoreValue: true });
    expect((await store.range({ key: bytes("a") })).kvs.map(show)).toEqual(["a=2 2/4 v3"]);
    expect((await store.leaseTimeToLive(7n, { keys: true })).keys).toEqual([]);
  });

  test("is refused where it cannot be done", async () => {
    await expect(put("", "1")).rejects.toEqual(code("ErrEmptyKey"));
    await expect(put("a", "1", 7n)).rejects.toEqual(code("ErrLeaseNotFound"));
    const missing = { key: bytes("a"), value: bytes("") };
    await expect(store.put({ ...missing, ignoreValue: true })).rejects.toEqual(code("ErrKeyNotFound"));
    await expect(store.put({ ...missing, value: bytes("1"), ignoreValue: true })).rejects.toEqual(
      code("ErrValueProvided"),
    );
    await expect(store.put({ ...missing, lease: 7n, ignoreLease: true })).rejects.toEqual(code("ErrLeaseProvided"));
    expect((await store.range(ALL)).header.revision).toBe(1);
  });
});

describe("a transaction", () => {
  const holds = async (...compare: Compare[]) => (await store.txn({ compare, success: [], failure: [] })).succeeded;

  test("compares all that a key has", async () => {
    await store.leaseGrant({ id: 7n, ttl: 60 });
    await put("a", "1");
    await put("a", "m", 7n);
    const a = { key: bytes("a") };
    expect(await holds({ ...a, target: "value", result: "equal", operand: bytes("m") })).toBe(true);
    expect(await holds({ ...a, target: "value", result: "greater", operand: bytes("m") })).toBe(false);
    expect(await holds({ ...a, target: "value", result: "less", operand: bytes("ma") })).toBe(true);
    expect(await holds({ ...a, target: "version", result: "greater", operand: 1 })).toBe(true);
    expect(await holds({ ...a, target: "create", result: "equal", operand: 2 })).toBe(true);
    expect(await holds({ ...a, target: "mod", result: "notEqual", operand: 3 })).toBe(false);
    expect(await holds({ ...a, target: "lease", result: "equal", operand: 7n })).toBe(true);
    const b = { key: bytes("b") };
    expect(await holds({ ...b, target: "version", result: "equal", operand: 0 })).toBe(true);
    expect(await holds({ ...b, target: "value", result: "notEqual", operand: bytes("x") })).toBe(false);
    await put("a2", "0");
    expect(await holds({ ...prefix("a"), target: "version", result: "greater", operand: 1 })).toBe(false);
    expect(await holds({ ...prefix("a"), target: "version", result: "greater", operand: 0 })).toBe(true);
  });

  test("does one branch at once, in one revision, and reads what it has written", async () => {
    await put("a", "1");
    const range: TxnOperation = { kind: "range", request: ALL };
    const inner: TxnOperation = {
      kind: "txn",
      request: {
        compare: [{ key: bytes("b"), target: "version", result: "equal", operand: 0 }],
        success: [putOp("c", "3")],
        failure: [],
      },
    };
    const done = await store.txn({
      compare: [{ key: bytes("a"), target: "version", result: "equal", operand: 1 }],
      success: [
        range,
        putOp("b", "2"),
        inner,
        range,
        { kind: "deleteRange", request: { key: bytes("a"), prevKv: true } },
      ],
      failure: [putOp("x", "never")],
    });
    expect(done).toMatchObject({ succeeded: true, header: { revision: 3 } });
    const seen = done.results.map((one) => (one.kind === "range" ? one.result.kvs.map(show) : one.kind));
    expect(seen).toEqual([["a=1 2/2 v1"], "put", "txn", ["a=1 2/2 v1", "b=2 3/3 v1", "c=3 3/3 v1"], "deleteRange"]);
    expect((await store.range(ALL)).kvs.map(show)).toEqual(["b=2 3/3 v1", "c=3 3/3 v1"]);
  });

  test("does nothing if one operation cannot be done", async () => {
    const leased: TxnOperation = { kind: "put", request: { key: bytes("b"), value: bytes(""), lease: 9n } };
    const txn = (...success: TxnOperation[]) => store.txn({ compare: [], success, failure: [] });
    await expect(txn(putOp("a", "1"), leased)).rejects.toEqual(code("ErrLeaseNotFound"));
    await expect(txn(putOp("a", "1"), putOp("a", "2"))).rejects.toEqual(code("ErrDuplicateKey"));
    await expect(txn(putOp("a", "1"), { kind: "deleteRange", request: prefix("a") })).rejects.toEqual(
      code("ErrDuplicateKey"),
    );
    await expect(txn(...Array.from({ length: 129 }, (_, n) => putOp(`${n}`, "")))).rejects.toEqual(
      code("ErrTooManyOps"),
    );
    expect(await store.range(ALL)).toMatchObject({ count: 0, header: { revision: 1 } });
  });
});

describe("a lease", () => {
  test("takes its keys along when it is revoked", async () => {
    const { id, ttl } = await store.leaseGrant({ ttl: 60 });
    expect(ttl).toBe(60);
    await put("a", "1", id);
    await put("b", "1", id);
    await put("b", "2");
    expect((await store.leaseTimeToLive(id, { keys: true })).keys.map(text)).toEqual(["a"]);
    expect((await store.leases()).leases).toEqual([id]);
    await store.leaseRevoke(id);
    expect((await store.range(ALL)).kvs.map(show)).toEqual(["b=2 3/4 v2"]);
    await expect(store.leaseRevoke(id)).rejects.toEqual(code("ErrLeaseNotFound"));
    expect(await store.leaseTimeToLive(id)).toMatchObject({ ttl: -1, grantedTtl: 0 });
    expect((await store.leaseKeepAlive(id)).ttl).toBe(0);
  });

  test("ends by itself unless it is kept alive", async () => {
    const left = await store.leaseGrant({ ttl: 1 });
    const kept = await store.leaseGrant({ ttl: 2 });
    await put("left", "", left.id);
    await put("kept", "", kept.id);
    const begun = performance.now();
    while ((await store.range({ key: bytes("left") })).count > 0) {
      expect(await store.leaseKeepAlive(kept.id)).toMatchObject({ id: kept.id, ttl: 2 });
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    expect(performance.now() - begun).toBeGreaterThanOrEqual(1900);
    expect((await store.range(ALL)).count).toBe(1);
  });
});

describe("a watch", () => {
  const said = (message: WatchMessage | undefined): string => {
    if (message === undefined) return "closed";
    const { header, id, kind } = message;
    if (message.kind !== "events") return `${kind} ${id} @${header.revision}`;
    const events = message.events.map((event) => {
      const before = event.prevKv === undefined ? "" : ` was ${text(event.prevKv.value)}`;
      return `${event.kind} ${text(event.kv.key)}=${text(event.kv.value)}@${event.kv.modRevision}${before}`;
    });
    return `${id}: ${events.join(", ")}${message.fragment ? " ..." : ""}`;
  };
  const watch = (stream: WatchStream, key: string, more: Partial<WatchRequest> = {}) =>
    stream.create({ ...prefix(key), ...more });

  test("has every event from its first revision on, in order", async () => {
    await put("a/1", "1");
    await put("b", "1");
    await put("a/1", "2");
    const stream = store.watch();
    watch(stream, "a/", { startRevision: 2, prevKv: true });
    watch(stream, "b");
    expect(said(await stream.next())).toBe("created 0 @4");
    expect(said(await stream.next())).toBe("created 1 @4");
    expect(said(await stream.next())).toBe("0: put a/1=1@2, put a/1=2@4 was 1");
    const next = stream.next();
    await store.txn({ compare: [], success: [putOp("a/2", "x"), putOp("b", "y"), putOp("c", "z")], failure: [] });
    expect([said(await next), said(await stream.next())].sort()).toEqual(["0: put a/2=x@5", "1: put b=y@5"]);
    await store.deleteRange(prefix("a/"));
    expect(said(await stream.next())).toBe("0: delete a/1=@6 was 2, delete a/2=@6 was x");
    stream.requestProgress();
    expect(said(await stream.next())).toBe("progress -1 @6");
    stream.cancel(1);
    expect(said(await stream.next())).toBe("canceled 1 @6");
    const last = stream.next();
    stream.close();
    expect(await last).toBeUndefined();
  });

  test("has all of its events, in order, when many others watch the same keys", async () => {
    const requested: Partial<WatchRequest>[] = [{}, { prevKv: true }, { noDelete: true }, { startRevision: 3 }];
    const seen = Array.from({ length: 1200 }, async (_, number) => {
      const stream = store.watch();
      const filter = requested[number % requested.length] ?? {};
      watch(stream, "k/", filter);
      const events: string[] = [];
      while (!(events.at(-1) ?? "").startsWith("put k/end")) {
        const message = await stream.next();
        if (message?.kind !== "events") continue;
        // Some are slower than others.
        if (number % 5 === 0) await new Promise((resolve) => setImmediate(resolve));
        events.push(...said(message).replace("0: ", "").split(", "));
      }
      stream.close();
      return events.join(", ");
    });
    await put("k/a", "1");
    await put("k/a", "2");
    await put("other", "");
    await store.txn({ compare: [], success: [putOp("k/b", "3"), putOp("k/c", "4")], failure: [] });
    await store.deleteRange({ key: bytes("k/a") });
    await put("k/end", "");
    const rest = "put k/b=3@5, put k/c=4@5, delete k/a=@6, put k/end=@7";
    const expected = [
      `put k/a=1@2, put k/a=2@3, ${rest}`,
      `put k/a=1@2, put k/a=2@3 was 1, ${rest.replace("@6", "@6 was 2")}`,
      `put k/a=1@2, put k/a=2@3, ${rest.replace("delete k/a=@6, ", "")}`,
      `put k/a=2@3, ${rest}`,
    ];
    const wrong = (await Promise.all(seen)).filter((events, number) => events !== expected[number % expected.length]);
    expect(wrong).toEqual([]);
  });

  test("is told when a compaction overtook it, and may begin later than now", async () => {
    for (const value of ["1", "2", "3"]) await put("a", value);
    await store.compact(4);
    const stream = store.watch();
    watch(stream, "a", { startRevision: 2 });
    watch(stream, "a", { startRevision: 6, noDelete: true });
    await stream.next();
    await stream.next();
    expect(await stream.next()).toMatchObject({ kind: "canceled", id: 0, compactRevision: 4 });
    await put("a", "4");
    await put("a", "5");
    await store.deleteRange({ key: bytes("a") });
    expect(said(await stream.next())).toBe("1: put a=5@6");
  });

  test("does not cut a revision unless it may", async () => {
    for (let number = 0; number < 2500; number++) await put(`k/${number}`, "");
    await store.deleteRange(prefix("k/"));
    const stream = store.watch();
    watch(stream, "k/", { startRevision: 2502 });
    watch(stream, "k/", { startRevision: 2502, fragment: true });
    const sizes: string[] = [];
    for (let left = 6; left > 0; left--) {
      const message = await stream.next();
      if (message?.kind === "events") sizes.push(`${message.id} ${message.events.length} ${message.fragment}`);
    }
    expect(sizes.sort()).toEqual(["0 2500 false", "1 1000 true", "1 1000 true", "1 500 false"]);
  });
});

test("the end of a prefix leaves the prefix as it is, and is above all that begin with it", () => {
  const given = Buffer.from("a\xff", "latin1");
  expect([...prefixEnd(given)]).toEqual([0x62]);
  expect([...given]).toEqual([0x61, 0xff]);
  expect(prefixEnd(Buffer.of(0xff))).toEqual(NO_END);
});

test("a request that was answered leaves no timer behind", async () => {
  const timers = () => process.getActiveResourcesInfo().filter((kind) => kind === "Timeout").length;
  const before = timers();
  for (let i = 0; i < 10; i++) await put("a", "1");
  await new Promise((resolve) => setImmediate(resolve));
  // Those of other tests may end meanwhile.
  expect(timers()).toBeLessThanOrEqual(before);
});

test("a store that is full takes keys again once others are deleted, because their history makes room", async () => {
  vi.useFakeTimers({ toFake: ["setInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const small = memoryStore({ quotaBytes: 100_000 });
  onTestFinished(() => small.close());
  const fill = async (length: number) => {
    for (let n = 0; ; n++) await small.put({ key: bytes(`k${n}`), value: Buffer.alloc(length) });
  };
  // Of short keys, deletions take nearly as much as the keys did.
  for (const length of [10_000, 1, 10_000]) {
    await expect(fill(length)).rejects.toEqual(code("ErrNoSpace"));
    const { count } = await small.range({ ...ALL, countOnly: true });
    expect(count).toBeGreaterThan(5);
    // There is no history to give up.
    await vi.advanceTimersByTimeAsync(10_000);
    await expect(fill(length)).rejects.toEqual(code("ErrNoSpace"));
    expect((await small.range({ ...ALL, countOnly: true })).count).toBe(count);
    await small.deleteRange(ALL);
    await vi.advanceTimersByTimeAsync(10_000);
    await small.put({ key: bytes("first"), value: bytes("") });
    await vi.advanceTimersByTimeAsync(10_000);
    expect(small.status().sizeInUseBytes).toBeLessThan(1000);
  }
});
