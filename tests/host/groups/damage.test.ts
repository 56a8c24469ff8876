/** The shared log is not repaired: it refuses damage, and says what to do. */

import { expect, test } from "vitest";
import { GroupWal } from "../../../host/groups/wal/wal.js";
import { StoppedNode } from "../../../host/node/stopped-node.js";
import { READ_FAILED } from "../../../host/traits/storage.js";
import { entry, Reports } from "../../../sim/conformance/log-model.js";
import { FaultyDisk } from "../storage/faulty-disk.js";

const DIRECTORY = "/groups";
const SEGMENT = `${DIRECTORY}/wal-0000000001.log`;
const REFUSAL = /wal-0000000001\.log is damaged at byte \d+: .*\. A host of groups is not repaired .* new id/;

function createWal(disk: FaultyDisk): GroupWal {
  return new GroupWal({ folder: DIRECTORY, fileSystem: disk.mount(), schedule: queueMicrotask });
}

/** An open log in which one group has three entries. */
async function written() {
  const disk = new FaultyDisk(512);
  const wal = createWal(disk);
  await wal.open();
  const reports = new Reports();
  const storage = wal.storage(1);
  await storage.open(reports);
  storage.writeHardState({ term: 1, vote: 1 });
  for (const index of [1, 2, 3]) {
    storage.append(index, entry(1, 400, index));
    storage.sync();
    await reports.settled(storage);
  }
  return { disk, wal, storage, reports, bytes: () => disk.names.get(SEGMENT)?.cached.bytes ?? new Uint8Array() };
}

test.each([
  ["a changed byte", (bytes: Uint8Array) => bytes.fill(0xa5, 400, 401)],
  ["zeros in its last sector", (bytes: Uint8Array) => bytes.fill(0, 1536)],
])("a closed log with %s is refused, and left as it is", async (_, damage) => {
  const { bytes, disk, wal } = await written();
  await wal.close();
  damage(bytes());
  const before = disk.contents();
  const error = await createWal(disk).open().catch(String);
  expect(error).toMatch(REFUSAL);
  expect(error).not.toMatch(/metalraft recover|restore|backup/);
  expect(disk.contents()).toEqual(before);
});

test("damage in an open log stops the groups with the same hint", async () => {
  const { bytes, reports, storage, wal } = await written();
  bytes().fill(0xa5, 400, 401);
  expect(storage.read(1, 1, new Uint8Array(1024))).toBe(READ_FAILED);
  expect(reports.failures[0]?.message).toMatch(REFUSAL);
  await wal.close();
});

test.each([false, true])("the recovery of a single node refuses the directory; damaged: %s", async (isDamaged) => {
  const { bytes, disk, wal } = await written();
  await wal.close();
  if (isDamaged) bytes().fill(0xa5, 400, 401);
  const before = disk.contents();
  const stopped = new StoppedNode({ id: 1, folder: DIRECTORY, fileSystem: disk.mount(), acceptsLoss: true });
  await expect(stopped.write([{ id: 1 }])).rejects.toThrow("the shared log of a host of groups");
  stopped.release();
  expect(disk.contents()).toEqual(before);
});
