/** The guarantees of etcd's watches. */

import { expect, onTestFinished, test } from "vitest";
import { prefixEnd } from "../../../../../host/kv/key-range.js";
import { memoryStore } from "../../../../../host/server/service/memory-store.js";

const VALUE = Buffer.from("v");

function prefix(name: string) {
  const key = Buffer.from(name);
  return { key, end: prefixEnd(key) };
}

function openStore() {
  const store = memoryStore();
  onTestFinished(() => store.close());
  const put = async (key: string) => (await store.put({ key: Buffer.from(key), value: VALUE })).header.revision;
  return { store, put };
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
