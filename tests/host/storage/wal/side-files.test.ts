/** Side files that are older or newer than the segments. */

import { describe, expect, test } from "vitest";
import { WINDOW_BYTES } from "../../../../host/storage/wal/file-window.js";
import { WalStorage } from "../../../../host/storage/wal/wal.js";
import { entry, Reports } from "../../../../sim/conformance/log-model.js";
import { FaultyDisk } from "../faulty-disk.js";

type Files = Map<string, Uint8Array>;

const SEGMENT = "/log/wal-0000000001.log";
const ENTRIES = 10;

/** The files after each entry, and after a clean stop. */
async function history(segmentBytes = 1 << 20): Promise<{ earlier: Files[]; final: Files }> {
  const disk = new FaultyDisk(512);
  const storage = new WalStorage({ directory: "/log", fileSystem: disk.mount(), segmentBytes });
  const reports = new Reports();
  await storage.open(reports);
  storage.writeHardState({ term: 1, vote: 1 });
  const earlier: Files[] = [];
  for (let index = 1; index <= ENTRIES; index++) {
    storage.append(index, entry(1, 1200, index));
    storage.sync();
    await reports.settled(storage);
    earlier.push(disk.contents());
  }
  storage.repair.committed(ENTRIES);
  await storage.close();
  return { earlier, final: disk.contents() };
}

const storageOf = (files: Files) =>
  new WalStorage({ directory: "/log", fileSystem: FaultyDisk.of(files, 512).mount() });
const mixed = (files: Files, others: Files, pattern: RegExp): Files =>
  new Map([
    ...[...files].filter(([name]) => !pattern.test(name)),
    ...[...others].filter(([name]) => pattern.test(name)),
  ]);
const garble = (segment: Uint8Array) => segment.slice().fill(0xa5, -600);

describe("stale side files", () => {
  test.each<[string, RegExp, (segment: Uint8Array) => Uint8Array]>([
    ["a last record that is cut short", /last-batch/, (segment) => segment.subarray(0, -600)],
    ["an empty segment", /last-batch/, (segment) => segment.subarray(0, 0)],
    ["a garbled end", /checkpoint/, garble],
    ["a garbled end", /last-batch|checkpoint/, garble],
  ])("do not lower the bound of a log with %s: %s", async (_, stale, damage) => {
    const { earlier, final } = await history();
    for (const old of earlier.slice(0, -2)) {
      const storage = storageOf(mixed(final, old, stale).set(SEGMENT, damage(final.get(SEGMENT) as Uint8Array)));
      await expect(storage.open(new Reports())).rejects.toThrow("is damaged");
      const { head } = await (await storage.repair.salvage()).survey(0);
      expect(head.index).toBeGreaterThanOrEqual(ENTRIES);
    }
  });

  test("do not let a sector of zeros before intact batches pass for a torn write", async () => {
    const { earlier, final } = await history();
    final.get(SEGMENT)?.fill(0, 4096, 4608);
    const storage = storageOf(mixed(final, earlier[0] as Files, /last-batch|checkpoint/));
    await expect(storage.open(new Reports())).rejects.toThrow("says was durable");
  });

  test("cost an intact log nothing", async () => {
    const { earlier, final } = await history(4096);
    for (const old of earlier) {
      const { lastIndex } = await storageOf(mixed(final, old, /last-batch|checkpoint/)).open(new Reports());
      expect(lastIndex).toBe(ENTRIES);
    }
  });
});

test.each([
  ["its only segment", 1 << 20, /wal-/],
  ["its list of segments", 4096, /wal-/],
  ["its first segment", 4096, /wal-0+1\./],
])("the error for a copy of a running log names the cause and the remedy if %s is older", async (_, bytes, older) => {
  const { earlier, final } = await history(bytes);
  const storage = storageOf(mixed(final, earlier[0] as Files, older));
  const hint = /copied while its node ran.*backup/;
  await expect(storage.open(new Reports())).rejects.toThrow(hint);
  expect((await (await storage.repair.salvage()).survey(0)).damage.join()).toMatch(hint);
});

test("the checkpoint follows commits that always lag behind the writes, and so shows a lost end", async () => {
  const disk = new FaultyDisk(512);
  const storage = new WalStorage({ directory: "/log", fileSystem: disk.mount() });
  const reports = new Reports();
  await storage.open(reports);
  storage.writeHardState({ term: 1, vote: 1 });
  let half: Files = new Map();
  for (let index = 1; index <= ENTRIES; index++) {
    storage.append(index, entry(1, 1200, index));
    storage.sync();
    await reports.settled(storage);
    storage.repair.committed(index - 1);
    if (index === ENTRIES / 2) half = disk.contents();
  }
  const killed = disk.contents();
  await storage.close();
  await expect(storageOf(mixed(half, killed, /checkpoint/)).open(new Reports())).rejects.toThrow("damage");
});

test("without side files, a long run of zeros before an intact batch does not pass for a torn write", async () => {
  const disk = new FaultyDisk(512);
  const storage = new WalStorage({ directory: "/log", fileSystem: disk.mount() });
  const reports = new Reports();
  await storage.open(reports);
  storage.writeHardState({ term: 1, vote: 1 });
  for (const [at, bytes] of [1200, 3 * WINDOW_BYTES, 1200].entries()) {
    storage.append(at + 1, entry(1, bytes, 1));
    storage.sync();
    await reports.settled(storage);
  }
  await storage.close();
  const segment = (disk.contents().get(SEGMENT) as Uint8Array).fill(0, 1024, 2 * WINDOW_BYTES);
  await expect(storageOf(new Map([[SEGMENT, segment]])).open(new Reports())).rejects.toThrow("says was durable");
});
