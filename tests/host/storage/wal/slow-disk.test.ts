/** The log on a slow disk, in virtual time. */

import { expect, onTestFinished, test } from "vitest";
import { GroupWal } from "../../../../host/groups/wal/wal.js";
import { WalStorage } from "../../../../host/storage/wal/wal.js";
import { entry, Reports } from "../../../../sim/conformance/log-model.js";
import { VirtualClock } from "../../../support/clocks.js";
import { FaultyDisk } from "../faulty-disk.js";

const SYNC_MS = 800;

test.each(["a node", "a group"])("the log of %s reports progress within a long batch", async (owner) => {
  const clock = new VirtualClock(10);
  onTestFinished(() => clock.close());
  const disk = new FaultyDisk();
  const options = { directory: "/log", fileSystem: disk.mount(), segmentBytes: 1024 };
  const shared = owner === "a group" ? new GroupWal({ ...options, schedule: queueMicrotask }) : undefined;
  await shared?.open();
  const storage = shared?.storage(1) ?? new WalStorage(options);
  const syncs: number[] = [];
  const reports = Object.assign(new Reports(), { progressed: () => syncs.push(performance.now() / SYNC_MS) });
  await storage.open(reports);
  storage.writeHardState({ term: 1, vote: 1 });
  storage.append(1, entry(1, 900, 1));
  storage.sync();
  await reports.settled(storage);
  syncs.length = 0;
  disk.volume.beforeSync = () => new Promise((resolve) => setTimeout(resolve, SYNC_MS));
  storage.append(2, entry(1, 900, 2));
  storage.sync();
  await clock.settle(reports.settled(storage));
  // The new segment and its name, the batch, and the checkpoint.
  expect([...syncs, performance.now() / SYNC_MS]).toEqual([2, 3, 4]);
});

test("a group that waits for the next batch sees progress in that of another, and in a new table of heads", async () => {
  const clock = new VirtualClock(10);
  onTestFinished(() => clock.close());
  const disk = new FaultyDisk();
  const wal = new GroupWal({
    directory: "/log",
    fileSystem: disk.mount(),
    schedule: queueMicrotask,
    segmentBytes: 4096,
  });
  await wal.open();
  const [busy, waiting] = [wal.storage(1), wal.storage(2)];
  const events: string[] = [];
  await busy.open(new Reports());
  await waiting.open(Object.assign(new Reports(), { progressed: () => events.push("progress") }));
  disk.volume.beforeSync = () => new Promise((resolve) => setTimeout(resolve, SYNC_MS));
  disk.fault = (call) => void (call === "rename" && events.push(call));
  for (let term = 1; !events.includes("rename"); term++) {
    events.length = 0;
    for (const storage of [busy, waiting]) {
      storage.writeHardState({ term, vote: 1 });
      storage.sync();
      await clock.sleep(10);
    }
    await clock.until(() => waiting.durable === waiting.written);
    expect(events[0]).toBe("progress");
  }
  expect(events.filter((event) => event === "progress")).toHaveLength(2);
});

test("a vote waits for at most one older checkpoint", async () => {
  const disk = new FaultyDisk();
  const [storage, reports] = [new WalStorage({ directory: "/log", fileSystem: disk.mount() }), new Reports()];
  await storage.open(reports);
  storage.writeHardState({ term: 1, vote: 1 });
  let release: (() => void) | undefined;
  for (let index = 1; index <= 10; index++) {
    storage.append(index, entry(1, 10, index));
    storage.sync();
    await reports.settled(storage);
    if (index === 2) disk.volume.beforeSync = () => new Promise((resolve) => (release = resolve));
    storage.repair.committed(index);
    await new Promise(setImmediate);
    disk.volume.beforeSync = undefined;
  }
  const opened: (string | undefined)[] = [];
  disk.fault = (_, file) => void opened.push(file);
  storage.writeHardState({ term: 2, vote: 3 });
  storage.sync();
  await new Promise(setImmediate);
  expect(storage.durable).toBeLessThan(storage.written);
  release?.();
  await reports.settled(storage);
  expect(opened.filter((file) => file === "/log/checkpoint")).toHaveLength(1);
});
