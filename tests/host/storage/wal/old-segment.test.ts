/** A stored log whose entries share records, and that has no files beside its segment. */

import { expect, onTestFinished, test } from "vitest";
import { EntryKind } from "../../../../host/core/abi.js";
import { WalStorage } from "../../../../host/storage/wal/wal.js";
import { Reports } from "../../../../sim/conformance/log-model.js";
import { FaultyDisk } from "../faulty-disk.js";
import { entry, OldSegment } from "../old-segment.js";

const ENTRIES = [100, 3000, 40].map((bytes) => entry(EntryKind.NORMAL, new Uint8Array(bytes).fill(bytes)));

async function open() {
  const disk = FaultyDisk.of(new Map([["/log/wal-0000000001.log", new OldSegment([ENTRIES]).bytes]]));
  const storage = new WalStorage({ directory: "/log", fileSystem: disk.mount() });
  onTestFinished(() => storage.close());
  return { storage, recovered: await storage.open(new Reports()) };
}

test("the missing checkpoint is no damage", async () => {
  const { lastIndex, repaired = [] } = (await open()).recovered;
  expect([lastIndex, repaired]).toEqual([ENTRIES.length, []]);
});

test("a read without a check finds each entry of a shared record", async () => {
  const { layout } = (await open()).storage;
  expect(ENTRIES.map(({ length }, at) => Buffer.from(layout.readUnverified(1 + at, length)))).toEqual(ENTRIES);
});
