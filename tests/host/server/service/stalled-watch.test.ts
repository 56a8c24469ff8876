/** Clients that watch keys and are far behind. */

import { expect, test } from "vitest";
import { TimeSlicer } from "../../../../host/base/time-slicer.js";
import { SYSTEM_RUNTIME } from "../../../../host/port/runtime.js";
import { longTest } from "../../../support/extent.js";
import { bufferBytes } from "../../../support/garbage.js";
import { memoryStore } from "./memory-store.js";

longTest("does not keep compacted changes in memory", async () => {
  const store = memoryStore();
  const stream = store.watch();
  const key = Buffer.from("a");
  stream.create({ key });
  expect(await stream.next()).toMatchObject({ kind: "created" });
  const first = stream.next();
  await store.put({ key, value: new Uint8Array(1) });
  expect(await first).toMatchObject({ kind: "events" });
  // From here on, the client reads nothing.
  const before = bufferBytes();
  for (let i = 0; i < 50; i++) {
    const { header } = await store.put({ key, value: new Uint8Array(1 << 20) });
    // The watch learns that there is something to read.
    await new Promise(setImmediate);
    await store.compact(header.revision, { physical: true });
  }
  await new Promise((resolve) => setTimeout(resolve, 50));
  expect(bufferBytes() - before).toBeLessThan(10 << 20);
  expect(await stream.next()).toMatchObject({ kind: "canceled", compactRevision: store.status().header.revision });
  store.close();
});

test("sends nothing of what a compaction interrupts: the header would say that the client has seen all", async () => {
  // Without a clock, a tick has time for a single step.
  const store = memoryStore({ runtime: { ...SYSTEM_RUNTIME, turns: new TimeSlicer() } });
  const put = (key: string) => store.put({ key: Buffer.from(key), value: new Uint8Array(1) });
  await put("a");
  for (let i = 0; i < 5000; i++) await put("b");
  const last = await put("a");
  const stream = store.watch();
  stream.create({ key: Buffer.from("a"), startRevision: 1 });
  expect(await stream.next()).toMatchObject({ kind: "created" });
  const message = stream.next();
  await new Promise(setImmediate);
  await store.compact(last.header.revision);
  expect(await message).toMatchObject({ kind: "canceled", compactRevision: last.header.revision });
  store.close();
});
