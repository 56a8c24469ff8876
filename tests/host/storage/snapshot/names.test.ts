/** Releases up to 2.0.0 have named snapshot files `*.snap`. Every start renames them, and readers open both names. */

import { extname } from "node:path";
import { describe, expect, test } from "vitest";
import { DiskSnapshotStore } from "../../../../host/index.js";
import { DirectoryReader } from "../../../../host/member/directory/reader.js";
import { isStorageFile } from "../../../../host/storage/file-names.js";
import { snapshotFile, snapshotIndex } from "../../../../host/storage/fs/snapshot-names.js";
import { GroupCluster, MEMBERS } from "../../groups/group-hosts.js";
import { DIRECTORY, DiskCluster } from "../../node/repair/disk-cluster.js";
import { drawFrom, FaultyDisk } from "../faulty-disk.js";

function extensionsOn(disk: FaultyDisk): string[] {
  const names = [...disk.names.keys()].filter((name) => snapshotIndex(name.replace(/.*\//, "")) !== undefined);
  return names.map(extname).sort();
}

/** The disk as 2.0.0 would have left it. */
function asEarlier(disk: FaultyDisk): FaultyDisk {
  return FaultyDisk.of(
    new Map([...disk.contents()].map(([name, bytes]) => [name.replace(/\.image$/, ".snap"), bytes])),
  );
}

describe("a store", () => {
  const storeOn = (disk: FaultyDisk) => new DiskSnapshotStore({ directory: DIRECTORY, fileSystem: disk.mount() });

  async function keep(store: DiskSnapshotStore, index: number, byte = index): Promise<void> {
    const writer = store.begin({ index, term: 1 });
    await writer.write(Uint8Array.of(byte));
    await writer.commit();
  }

  /** A disk with the snapshots 1 to 3, each of which holds its index. */
  async function earlierDisk(): Promise<FaultyDisk> {
    const disk = new FaultyDisk();
    const store = storeOn(disk);
    await store.open();
    for (const index of [1, 2, 3]) await keep(store, index);
    return asEarlier(disk);
  }

  /** Starts a store, and returns the byte of each snapshot, oldest first. */
  async function bytesOn(disk: FaultyDisk): Promise<number[]> {
    const store = storeOn(disk);
    const loaded = await Promise.all((await store.open()).toReversed().map((index) => store.load(index)));
    return loaded.flatMap(({ image }) => [...image]);
  }

  test.each([0, 1, 2, 3])("loses nothing if the power fails after %d renamings", async (count) => {
    for (let seed = 1; seed <= 20; seed++) {
      const disk = await earlierDisk();
      let renamings = 0;
      disk.fault = (call) => (call === "rename" && ++renamings > count ? "EIO" : undefined);
      await storeOn(disk).open();
      disk.crash(drawFrom(seed));
      disk.fault = () => undefined;
      expect(await bytesOn(disk)).toEqual([1, 2, 3]);
      expect(extensionsOn(disk)).toEqual([".image", ".image", ".image"]);
    }
  });

  test("that cannot rename its files reads, replaces and removes them under the old name", async () => {
    const disk = await earlierDisk();
    disk.fault = (call) => (call === "rename" ? "ENOSPC" : undefined);
    expect(await bytesOn(disk)).toEqual([1, 2, 3]);
    const store = storeOn(disk);
    await store.open();
    disk.fault = () => undefined;
    await Promise.all([store.remove(1), keep(store, 2, 9), keep(store, 4)]);
    expect(extensionsOn(disk)).toEqual([".image", ".snap", ".snap"]);
    expect(await bytesOn(disk)).toEqual([9, 3, 4]);
    expect(extensionsOn(disk)).toEqual([".image", ".image", ".image"]);
  });

  test("prefers the old name of an index that has both, because 2.0.0 has then run last", async () => {
    const files = (await earlierDisk()).contents();
    const disk = FaultyDisk.of(files.set(snapshotFile(DIRECTORY, 2), Uint8Array.of(0)));
    expect(await bytesOn(disk)).toEqual([1, 2, 3]);
    expect(extensionsOn(disk)).toEqual([".image", ".image", ".image"]);
  });
});

test("a member of a cluster renames its files at its start, and a reader leaves them as they are", async () => {
  const cluster = await DiskCluster.with(2);
  await cluster.snapshot(1);
  await cluster.stop(1);
  const disk = asEarlier(cluster.disk(1));
  const before = disk.contents();
  const reader = await DirectoryReader.openLocked(DIRECTORY, disk.mount());
  await reader.close();
  expect([reader.snapshots.length, [...reader.damage], disk.contents()]).toEqual([1, [], before]);
  cluster.disks.set(1, disk);
  await cluster.start(1);
  expect(extensionsOn(disk)).toEqual([".image"]);
});

test("a host of groups renames the files of each group that it adds", async () => {
  const cluster = new GroupCluster(0);
  const add = (group: number) => cluster.add(cluster.member(1), group, { members: MEMBERS.slice(0, 1) });
  await cluster.start(1);
  for (const group of [1, 2]) {
    const node = await add(group);
    await cluster.write(1, group, "a");
    await node.snapshot();
  }
  await cluster.stop(1);
  cluster.disks.set(1, asEarlier(cluster.disk(1)));
  await cluster.start(1);
  for (const group of [1, 2]) await add(group);
  expect(extensionsOn(cluster.disk(1))).toEqual([".image", ".image"]);
});

test("the empty file that 3.0.0 has left is not taken for an operator's", () => {
  expect(isStorageFile("no-snap-files")).toBe(true);
});
