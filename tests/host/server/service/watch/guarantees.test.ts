/** The guarantees of etcd's watches. */

import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryBudget } from "../../../../../host/base/memory-budget.js";
import { prefixEnd } from "../../../../../host/kv/key-range.js";
import type { WatchStream } from "../../../../../host/server/service/watch/watch-types.js";
import { memoryStore } from "../memory-store.js";

const VALUE = Buffer.from("v");

function prefix(name: string) {
  const key = Buffer.from(name);
  return { key, end: prefixEnd(key) };
}

function openStore(budget?: MemoryBudget) {
  const store = memoryStore({ budget });
  onTestFinished(() => store.close());
  const put = async (key: string) => (await store.put({ key: Buffer.from(key), value: VALUE })).header.revision;
  const fill = async (name: string, count: number) => {
    for (let at = 0; at < count; at++) await put(`${name}${String(at).padStart(5, "0")}`);
  };
  return { store, put, fill };
}

test("a watch that is created between a write and its fan-out gets the event, next to watches that had nothing to read", async () => {
  const { store, put } = openStore();
  const request = { ...prefix("a/"), startRevision: (await put("a/0")) + 1 };
  const idle = store.watch();
  idle.create(request);
  idle.create(request);
  await idle.next();
  await idle.next();
  const waiting = idle.next();
  const revision = await put("a/1");
  const late = store.watch();
  late.create(request);
  expect(await late.next()).toMatchObject({ kind: "created" });
  for (const message of [await late.next(), await waiting]) {
    expect(message).toMatchObject({ kind: "events", events: [{ kv: { modRevision: revision } }] });
  }
});

/** The next messages, in short: id, then the number of events or the kind, and "+" for a fragment. */
async function read(stream: WatchStream, count: number): Promise<string[]> {
  const seen: string[] = [];
  while (seen.length < count) {
    const message = await stream.next();
    if (message?.kind !== "events") seen.push(`${message?.id} ${message?.kind}`);
    else seen.push(`${message.id} ${message.events.length}${message.fragment ? "+" : ""}`);
  }
  return seen;
}

test("the fragments of a revision are contiguous and end, whatever happens meanwhile", async () => {
  const { fill, put, store } = openStore();
  await fill("a/", 2500);
  const startRevision = (await store.deleteRange(prefix("a/"))).header.revision;
  const stream = store.watch();
  stream.create({ ...prefix("a/"), id: 1, startRevision, fragment: true });
  stream.create({ key: Buffer.from("b"), id: 2 });
  expect(await read(stream, 3)).toEqual(["1 created", "2 created", "1 1000+"]);
  await store.compact(await put("b"), { physical: true });
  stream.create({ key: Buffer.from("c"), id: 3 });
  stream.cancel(1);
  stream.requestProgress();
  expect(await read(stream, 6)).toEqual(["1 1000+", "1 500", "3 created", "1 canceled", "2 1", "-1 progress"]);
});

test("a full message is no fragment if the rest of its revision is outside the range", async () => {
  const { fill, store } = openStore();
  await fill("a/", 1000);
  await fill("b/", 5);
  const startRevision = (await store.deleteRange({ key: Buffer.from("a"), end: Buffer.from("c") })).header.revision;
  const stream = store.watch();
  stream.create({ ...prefix("a/"), id: 1, startRevision, fragment: true });
  expect(await read(stream, 2)).toEqual(["1 created", "1 1000"]);
});

test("progress names no revision before the start of a watch", async () => {
  const { put, store } = openStore();
  const revision = await put("a");
  const stream = store.watch();
  stream.create({ key: Buffer.from("a"), id: 1, startRevision: revision + 3 });
  await stream.next();
  stream.requestProgress();
  const next = stream.next();
  await put("b");
  await put("b");
  stream.requestProgress();
  expect(await next).toMatchObject({ kind: "progress", header: { revision: revision + 2 } });
});

test("an event at the compacted revision has no previous value, and a later one has", async () => {
  const { put, store } = openStore();
  await put("a");
  const startRevision = await put("a");
  await put("a");
  await store.compact(startRevision);
  const stream = store.watch();
  stream.create({ key: Buffer.from("a"), startRevision, prevKv: true });
  await stream.next();
  expect(await stream.next()).toMatchObject({ events: [{ prevKv: undefined }, { prevKv: { version: 2 } }] });
});

test("open watches get their unsent events across a raised revision, and a new watch from before it gets none", async () => {
  const { put, store } = openStore();
  const request = { ...prefix("a/"), prevKv: true, startRevision: (await put("a/0")) + 1 };
  const [woken, unread] = [store.watch(), store.watch()];
  woken.create(request);
  woken.requestProgress();
  expect(await read(woken, 2)).toEqual(["0 created", "-1 progress"]);
  unread.create(request);
  const before = await put("a/0");
  const raised = (await store.raiseRevision(0)).header.revision;
  const after = await put("a/0");
  unread.create(request);
  expect(await read(unread, 2)).toEqual(["0 created", "1 created"]);
  const events = [before, after].map((modRevision, at) => ({ kv: { modRevision }, prevKv: { version: at + 1 } }));
  for (const stream of [woken, unread]) expect(await stream.next()).toMatchObject({ kind: "events", id: 0, events });
  expect(await unread.next()).toMatchObject({ kind: "canceled", id: 1, compactRevision: raised });
  await expect(store.range({ ...prefix("a/"), revision: before })).rejects.toThrow("no longer stored");
});

test("a compaction after a raised revision ends a watch that is still before it", async () => {
  const { put, store } = openStore();
  const stream = store.watch();
  stream.create(prefix("a/"));
  await put("a/0");
  await store.raiseRevision(0);
  const compactRevision = await put("b");
  await store.compact(compactRevision, { physical: true });
  await stream.next();
  expect(await stream.next()).toMatchObject({ kind: "canceled", compactRevision });
});

test("a negative start revision is canceled, and the stream goes on", async () => {
  const stream = openStore().store.watch();
  stream.create({ key: Buffer.from("a"), startRevision: -1 });
  stream.create({ key: Buffer.from("a") });
  expect(await stream.next()).toMatchObject({ kind: "canceled", problem: "negative revision" });
  expect(await stream.next()).toMatchObject({ kind: "created" });
});

test("watches count against the memory budget until their stream closes", async () => {
  const budget = new MemoryBudget(100_000);
  const stream = openStore(budget).store.watch();
  let message: Awaited<ReturnType<WatchStream["next"]>>;
  do {
    stream.create({ key: Buffer.from("a") });
    message = await stream.next();
  } while (message?.kind === "created");
  expect(message).toMatchObject({ kind: "canceled", error: { code: "ErrTooManyRequests" } });
  stream.close();
  await expect.poll(() => budget.held).toBe(0);
});

test("a long revision waits for memory, and then arrives whole", async () => {
  const budget = new MemoryBudget(4 << 20);
  const { fill, store } = openStore(budget);
  await fill("a/", 5000);
  const startRevision = (await store.deleteRange(prefix("a/"))).header.revision;
  const stream = store.watch();
  stream.create({ ...prefix("a/"), id: 1, startRevision });
  await stream.next();
  for (const bytes of [2 << 20, 900 << 10]) budget.tryTake(bytes);
  const messages = read(stream, 1);
  expect(await Promise.race([messages, new Promise((resolve) => setTimeout(resolve, 100, "waits"))])).toBe("waits");
  budget.give(2 << 20);
  expect(await messages).toEqual(["1 5000"]);
});

test("a watch that waits for memory does not repeat the revision before", async () => {
  const budget = new MemoryBudget(4 << 20);
  const { fill, store } = openStore(budget);
  await fill("a/", 1000);
  await fill("b/", 3000);
  const startRevision = (await store.deleteRange(prefix("a/"))).header.revision;
  await store.deleteRange(prefix("b/"));
  const stream = store.watch();
  stream.create({ key: Buffer.from("a/"), end: Buffer.from("c"), id: 1, startRevision });
  expect(await read(stream, 2)).toEqual(["1 created", "1 1000"]);
  for (const bytes of [2 << 20, 900 << 10]) budget.tryTake(bytes);
  const refused = new Promise<void>((resolve) => {
    const tryTake = budget.tryTake.bind(budget);
    vi.spyOn(budget, "tryTake").mockImplementation((bytes, isLasting) => {
      const isTaken = tryTake(bytes, isLasting);
      if (!isTaken) resolve();
      return isTaken;
    });
  });
  const next = stream.next();
  await refused;
  budget.give(2 << 20);
  const message = await next;
  const revisions = message?.kind === "events" ? message.events.map(({ kv }) => kv.modRevision) : [];
  expect([revisions.length, ...new Set(revisions)]).toEqual([3000, startRevision + 1]);
});

test("an idle watch gets progress at the chosen interval, and not right after an event", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const store = memoryStore({ watchProgressInterval: 1000 });
  onTestFinished(() => store.close());
  const stream = store.watch();
  stream.create({ key: Buffer.from("a"), id: 1, progressNotify: true });
  await store.put({ key: Buffer.from("a"), value: VALUE });
  expect(await read(stream, 2)).toEqual(["1 created", "1 1"]);
  vi.advanceTimersByTime(1000);
  const { header } = await store.put({ key: Buffer.from("b"), value: VALUE });
  vi.advanceTimersByTime(1000);
  expect(await stream.next()).toMatchObject({ kind: "progress", header: { revision: header.revision } });
});
