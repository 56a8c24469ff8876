/** Watches on one stream that get the same events: their messages are made together. */

import fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { TIME_SLICER } from "../../../../../host/base/time-slicer.js";
import { FilterType, WatchService } from "../../../../../host/server/api/etcd/messages.js";
import { FrameReader, framesOf } from "../../../../../host/server/grpc/frames.js";
import { FanOut } from "../../../../../host/server/grpc/method.js";
import { type DraftOf, decode, encode, type Fields } from "../../../../../host/server/protobuf/codec.js";
import { memoryStore } from "../../service/memory-store.js";
import { bytes, serveEtcd, text } from "./served.js";

test("copies of a message read like the messages one by one, and come in short pieces", () => {
  const type = WatchService.method.watch.output;
  const ids = fc.array(fc.oneof(fc.nat(2), fc.maxSafeInteger()), { maxLength: 150, size: "max" });
  const readAlike = fc.property(ids, fc.constantFrom(0, 100, 5000, 20_000), (values, length) => {
    const common = { header: { revision: 7 }, events: [{ kv: { value: Buffer.alloc(length, "ab") } }] };
    const pieces = [...framesOf(type, new FanOut<Fields>(common, "watchId", [...values]))];
    const reader = new FrameReader(1 << 20);
    reader.push(Buffer.concat(pieces));
    const read = values.map(() => decode(type, reader.next() ?? expect.unreachable()));
    expect(reader.held).toBe(0);
    const hex = (message: DraftOf<typeof type>) => Buffer.from(encode(type, message)).toString("hex");
    expect(read.map(hex)).toEqual(values.map((watchId) => hex({ ...common, watchId })));
    for (const piece of pieces) expect(piece.length).toBeLessThan(32 << 10);
  });
  fc.assert(readAlike, { seed: 1, numRuns: 30 });
});

test("each of many watches gets what it asked for, once and in order", async () => {
  const { client, errors, store } = await serveEtcd();
  const put = (key: string, value: string) => store.put({ key: bytes(key), value: bytes(value) });
  const kinds = [
    { request: {}, events: "a=2 a= a=4" },
    { request: { startRevision: 1 }, events: "a=1 a=2 a= a=4" },
    { request: { prevKv: true }, events: "a=2<1 a=<2 a=4" },
    { request: { filters: [FilterType.NODELETE] }, events: "a=2 a=4" },
    { request: { rangeEnd: bytes("c") }, events: "a=2 b=3 a= a=4" },
  ];
  // Long runs of equal ones, and then mixed.
  const watches = [...kinds.flatMap((kind) => Array.from({ length: 300 }, () => kind)), ...kinds, ...kinds];
  await put("a", "1");
  const call = client.open(WatchService, "Watch");
  for (const { request } of watches) call.send({ createRequest: { key: bytes("a"), ...request } });
  const seen: string[][] = watches.map(() => []);
  for await (const { created, events, watchId } of call) {
    if (watchId === -1n) break;
    const told = events.map(
      ({ kv, prevKv }) => `${text(kv?.key)}=${text(kv?.value)}${prevKv ? `<${text(prevKv.value)}` : ""}`,
    );
    seen[Number(watchId)]?.push(...(created ? ["created"] : told));
    if (!created || Number(watchId) !== watches.length - 1) continue;
    await put("a", "2");
    await new Promise(setImmediate);
    await put("b", "3");
    await store.deleteRange({ key: bytes("a") });
    await put("a", "4");
    call.send({ progressRequest: {} });
  }
  expect(seen.map((told) => told.join(" "))).toEqual(watches.map(({ events }) => `created ${events}`));
  expect(errors).toEqual([]);
});

test("messages with the same events are taken together, but none before its watch was confirmed", async () => {
  const store = memoryStore();
  const request = { key: bytes("a"), startRevision: 1 };
  await store.put({ key: request.key, value: bytes("1") });
  const stream = store.watch();
  const next = async () => (await stream.next()) ?? expect.unreachable();
  for (let id = 0; id < 3; id++) stream.create(request);
  for (let id = 0; id < 3; id++) expect(await next()).toMatchObject({ kind: "created", id });
  const first = await next();
  stream.create(request);
  expect(stream.alike(first)).toEqual([0]);
  expect(await next()).toMatchObject({ kind: "created", id: 3 });
  expect(stream.alike(await next())).toEqual([1, 2, 3]);
  store.close();
});

test("watches that a client asks for at once begin in several ticks", async () => {
  const { client, store } = await serveEtcd();
  const hasTime = vi.spyOn(TIME_SLICER, "hasTime").mockReturnValue(false);
  onTestFinished(() => hasTime.mockRestore());
  const stream = store.watch();
  const create = vi.spyOn(stream, "create");
  vi.spyOn(store, "watch").mockReturnValue(stream);
  const call = client.open(WatchService, "Watch");
  for (let i = 0; i < 100; i++) call.send({ createRequest: { key: bytes("a") } });
  const counts = new Set<number>();
  while (!counts.has(100)) {
    await new Promise(setImmediate);
    counts.add(create.mock.calls.length);
  }
  call.cancel();
  expect(counts.size).toBeGreaterThan(50);
});
