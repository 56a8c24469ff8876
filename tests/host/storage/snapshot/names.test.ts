/** The names of snapshot files: `.snap` while a member may go back to 2.0.0, and `.image` from then on. */

import { readdirSync, readFileSync } from "node:fs";
import { extname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { DiskSnapshotStore, startReplica } from "../../../../host/index.js";
import { RENAME_MARK, snapshotIndex } from "../../../../host/storage/fs/snapshot-names.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { GroupCluster, MEMBERS } from "../../groups/group-hosts.js";
import { DIRECTORY, DiskCluster } from "../../node/repair/disk-cluster.js";
import { journal } from "../../replica/machines.js";
import { FaultyDisk } from "../faulty-disk.js";

function extensionsIn(names: Iterable<string>): string[] {
  return [...names].filter((name) => snapshotIndex(name.replace(/.*\//, "")) !== undefined).map(extname);
}

/** The disk as 2.0.0 would have left it. */
function asEarlier(disk: FaultyDisk): FaultyDisk {
  const files = [...disk.contents()].filter(([name]) => !name.endsWith(RENAME_MARK));
  return FaultyDisk.of(new Map(files.map(([name, bytes]) => [name.replace(/\.image$/, ".snap"), bytes])));
}

function withMark(disk: FaultyDisk, directory: string): FaultyDisk {
  return FaultyDisk.of(disk.contents().set(`${directory}/${RENAME_MARK}`, new Uint8Array(0)));
}

describe("a store", () => {
  async function keep(store: DiskSnapshotStore, index: number, byte = index): Promise<void> {
    const writer = store.begin({ index, term: 1 });
    await writer.write(Uint8Array.of(byte));
    await writer.commit();
  }

  async function earlierStore(disk: FaultyDisk): Promise<DiskSnapshotStore> {
    const store = new DiskSnapshotStore({ directory: DIRECTORY, fileSystem: disk.mount() });
    store.names.impose("old");
    await store.open();
    for (const index of [1, 2]) await keep(store, index);
    return store;
  }

  test("renames its files while one is read, one is replaced and one is written", async () => {
    const disk = new FaultyDisk(undefined, true);
    const store = await earlierStore(disk);
    store.read(1, 0, new Uint8Array(0));
    await Promise.all([keep(store, 2, 9), keep(store, 3), store.names.renew()]);
    expect(extensionsIn(disk.names.keys())).toEqual([".image", ".image", ".image"]);
    for (const [at, byte] of [1, 9, 3].entries()) expect((await store.load(at + 1)).image).toEqual(Uint8Array.of(byte));
  });

  test("opens both names after an interrupted renaming, which the next start completes", async () => {
    const disk = new FaultyDisk();
    const store = await earlierStore(disk);
    let renamings = 0;
    disk.fault = (call) => (call === "rename" && ++renamings === 2 ? "EIO" : undefined);
    await store.names.renew();
    expect(extensionsIn(disk.names.keys()).sort()).toEqual([".image", ".snap"]);
    const next = new DiskSnapshotStore({ directory: DIRECTORY, fileSystem: disk.mount() });
    for (const index of await next.open()) expect((await next.load(index)).image).toEqual(Uint8Array.of(index));
    await next.names.choose(false);
    expect(extensionsIn(disk.names.keys())).toEqual([".image", ".image"]);
  });

  test("renames nothing while an older release would still open the directory", async () => {
    const disk = new FaultyDisk();
    const store = await earlierStore(disk);
    await store.names.renew(Promise.reject(new Error("the disk is full")));
    await keep(store, 3);
    expect(extensionsIn(disk.names.keys())).toEqual([".snap", ".snap", ".snap"]);
  });
});

describe("a plain node", () => {
  const extensionsOf = (cluster: DiskCluster) => new Set(extensionsIn(cluster.disk(1).names.keys()));

  async function restart(cluster: DiskCluster, change = (disk: FaultyDisk) => disk): Promise<Set<string>> {
    await cluster.stop(1);
    cluster.disks.set(1, change(cluster.disk(1)));
    await cluster.start(1);
    await cluster.write(1);
    await cluster.snapshot(1);
    return extensionsOf(cluster);
  }

  test("of a new cluster has the new names, also if it restarts before its first snapshot", async () => {
    expect(await restart(await DiskCluster.with(2))).toEqual(new Set([".image"]));
  });

  test.each([0, 1])("that was upgraded with %d snapshots keeps the old names until it gets the mark", async (count) => {
    const cluster = await DiskCluster.with(2);
    if (count > 0) await cluster.snapshot(1);
    expect(await restart(cluster, asEarlier)).toEqual(new Set([".snap"]));
    expect(await restart(cluster, (disk) => withMark(disk, DIRECTORY))).toEqual(new Set([".image"]));
  });

  test("that is alone renames its files at once", async () => {
    const cluster = await DiskCluster.with(2, { size: 1 });
    await cluster.snapshot(1);
    expect(await restart(cluster, asEarlier)).toEqual(new Set([".image"]));
  });
});

test("an upgraded host of groups keeps the old names until it gets the mark, also for a new group", async () => {
  const cluster = new GroupCluster(0);
  const run = async (groups: readonly number[]) => {
    await cluster.start(1);
    for (const group of groups) {
      const node = await cluster.add(cluster.member(1), group, { members: MEMBERS.slice(0, 1) });
      await cluster.write(1, group, "a");
      await node.snapshot();
    }
    await cluster.stop(1);
    return new Set(extensionsIn(cluster.disk(1).names.keys()));
  };
  expect(await run([1])).toEqual(new Set([".image"]));
  cluster.disks.set(1, asEarlier(cluster.disk(1)));
  expect(await run([1, 2])).toEqual(new Set([".snap"]));
  cluster.disks.set(1, withMark(cluster.disk(1), "/groups"));
  expect(await run([1, 2])).toEqual(new Set([".image"]));
});

test("a new replica has the new names, in a directory that 2.0.0 refuses", async () => {
  const data = temporaryDirectory();
  const replica = await startReplica(journal, { data });
  await replica.commands.add("a");
  await replica.node.snapshot();
  await replica.stop();
  expect(new Set(extensionsIn(readdirSync(data)))).toEqual(new Set([".image"]));
  expect(JSON.parse(readFileSync(join(data, "replica.json"), "utf8"))).toMatchObject({ format: 4 });
});
