/** The snapshot store: the contract of every implementation, and the one on disk under damage and crashes. */

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { NodeFileSystem } from "../../../../host/storage/fs/node-file-system.js";
import { DiskSnapshotStore } from "../../../../host/storage/snapshot/disk.js";
import { SnapshotFile } from "../../../../host/storage/snapshot/file.js";
import { BLOCK_BYTES } from "../../../../host/storage/snapshot/format.js";
import { MemorySnapshotStore } from "../../../../host/storage/snapshot/memory.js";
import type { SnapshotStore } from "../../../../host/storage/snapshot/store.js";
import { sealedFile } from "../../../../host/storage/snapshot/stream.js";
import { StorageError } from "../../../../host/traits/storage.js";
import { drawFrom, FaultyDisk } from "../faulty-disk.js";

/** Sizes around the borders of blocks, and of what is written at a time. */
const SIZES = [8, BLOCK_BYTES - 1, BLOCK_BYTES, BLOCK_BYTES + 1, 16 * BLOCK_BYTES, 17 * BLOCK_BYTES + 5];
const DIRECTORY = "/node";
/** More ticks of the microtask queue than any of the store's promises needs to move on by one call of the disk. */
const TIME_SLICER = 40;

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "metalraft-snapshot-"));
});

afterEach(() => {
  rmSync(directory, { recursive: true });
});

function imageOf(bytes: number, seed = 1): Uint8Array {
  return Uint8Array.from({ length: bytes }, (_, i) => i * 7 + (i >> 8) * 13 + seed);
}

async function keep(store: SnapshotStore, index: number, term: number, image: Uint8Array, piece = 100_000) {
  const writer = store.begin({ index, term });
  for (let at = 0; at < image.length; at += piece) await writer.write(image.subarray(at, at + piece));
  return writer.commit();
}

async function turns(): Promise<void> {
  for (let i = 0; i < TIME_SLICER; i++) await Promise.resolve();
}

describe.each([
  ["MemorySnapshotStore", (): SnapshotStore => new MemorySnapshotStore()],
  ["DiskSnapshotStore", (): SnapshotStore => new DiskSnapshotStore({ directory: join(directory, "a", "b") })],
])("%s", (_name, make) => {
  test.each(SIZES)("keeps an image of %d bytes, whole and in pieces", async (bytes) => {
    const store = make();
    await store.open();
    const image = imageOf(bytes);
    expect(await keep(store, 7, 3, image)).toEqual({ index: 7, term: 3, bytes });
    expect(await store.open()).toEqual([7]);
    const loaded = await store.load(7);
    expect(loaded).toMatchObject({ index: 7, term: 3, bytes });
    expect(Buffer.compare(loaded.image, image)).toBe(0);
    const read = new Uint8Array(bytes);
    const piece = new Uint8Array(70_001);
    for (let at = 0; at < bytes; at += piece.length) {
      const length = store.read(7, at, piece);
      expect(length).toBe(Math.min(piece.length, bytes - at));
      read.set(piece.subarray(0, length), at);
    }
    expect(Buffer.compare(read, image)).toBe(0);
    expect(store.read(7, bytes, piece)).toBe(0);
    await store.close();
  });

  test("lists the newest first, replaces one of the same index, and forgets what is removed", async () => {
    const store = make();
    await store.open();
    for (const index of [5, 300, 20]) await keep(store, index, 1, imageOf(20, index));
    expect(await store.open()).toEqual([300, 20, 5]);
    expect(store.read(20, 0, new Uint8Array(8))).toBe(8);
    await keep(store, 20, 2, imageOf(30, 99));
    const { image, term } = await store.load(20);
    expect([term, image]).toEqual([2, imageOf(30, 99)]);
    const first = new Uint8Array(4);
    store.read(20, 0, first);
    expect(first).toEqual(imageOf(4, 99));
    await store.remove(20);
    await store.remove(20);
    expect(await store.open()).toEqual([300, 5]);
    await expect(store.load(20)).rejects.toBeInstanceOf(StorageError);
    expect(() => store.read(20, 0, first)).toThrow(StorageError);
    await store.close();
  });

  test("keeps nothing of what was given up, and bytes as they were when they were written", async () => {
    const store = make();
    await store.open();
    const writer = store.begin({ index: 1, term: 1 });
    await writer.write(imageOf(200_000));
    await writer.abort();
    const other = store.begin({ index: 2, term: 1 });
    const bytes = imageOf(16);
    const writing = other.write(bytes);
    bytes.fill(0);
    await writing;
    await other.commit();
    expect(await store.open()).toEqual([2]);
    expect((await store.load(2)).image).toEqual(imageOf(16));
    await store.close();
  });
});

describe("files", () => {
  test("share a directory with others, and leftovers of a incarnation that ended are removed", async () => {
    writeFileSync(join(directory, "wal-0000000001.log"), "a log");
    const first = new DiskSnapshotStore({ directory });
    await first.open();
    await keep(first, 9, 1, imageOf(10));
    const writer = first.begin({ index: 10, term: 1 });
    await writer.write(imageOf(2_000_000));
    expect(readdirSync(directory)).toHaveLength(3);
    const second = new DiskSnapshotStore({ directory });
    expect(await second.open()).toEqual([9]);
    // On Windows, the name of a removed file may stay until the file is closed.
    if (process.platform === "win32") await first.close();
    expect(readdirSync(directory).sort()).toEqual(["snapshot-0000000000000009.image", "wal-0000000001.log"]);
    await first.close();
  });

  test("are refused when any byte is changed, at any length but the right one, and under another name", async () => {
    const store = new DiskSnapshotStore({ directory });
    await store.open();
    await keep(store, 9, 1, imageOf(50));
    const file = `${directory}/snapshot-0000000000000009.image`;
    const sound = readFileSync(file);
    for (let at = 0; at < sound.length; at++) {
      const bytes = Buffer.from(sound);
      bytes[at] = (bytes[at] ?? 0) ^ 0x10;
      writeFileSync(file, bytes);
      await expect(store.load(9)).rejects.toThrow(/is damaged at byte \d+/);
    }
    for (const length of [0, 10, 39, 40, sound.length - 1, sound.length + 1]) {
      const bytes = Buffer.alloc(length);
      sound.copy(bytes);
      writeFileSync(file, bytes);
      await expect(store.load(9)).rejects.toThrow(`${file} is damaged at byte`);
    }
    writeFileSync(file, sound);
    writeFileSync(join(directory, "snapshot-0000000000000010.image"), sound);
    await expect(store.load(10)).rejects.toThrow("under a wrong name");
    expect((await store.load(9)).image).toEqual(imageOf(50));
  });

  test("a block that rots is never handed out", async () => {
    const store = new DiskSnapshotStore({ directory });
    await store.open();
    const image = imageOf(3 * BLOCK_BYTES);
    await keep(store, 9, 1, image);
    const file = join(directory, "snapshot-0000000000000009.image");
    const bytes = readFileSync(file);
    const at = bytes.length - 2 * BLOCK_BYTES;
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    writeFileSync(file, bytes);
    const piece = new Uint8Array(100);
    expect(store.read(9, 0, piece)).toBe(100);
    expect(() => store.read(9, BLOCK_BYTES, piece)).toThrow("the checksum of a block is wrong");
    expect(store.read(9, 2 * BLOCK_BYTES, piece)).toBe(100);
    await store.close();
  });

  test("a disk that fails is told, with the hint, and the snapshot before stays", async () => {
    for (const call of ["open", "write", "sync", "rename", "syncFolder"]) {
      const disk = new FaultyDisk();
      const store = new DiskSnapshotStore({ directory: DIRECTORY, fileSystem: disk.mount() });
      await store.open();
      await keep(store, 1, 1, imageOf(20));
      disk.fault = (name) => (name === call ? "ENOSPC" : undefined);
      const writer = store.begin({ index: 2, term: 1 });
      await writer.write(imageOf(30)).catch(() => undefined);
      await expect(writer.commit()).rejects.toThrow(/ENOSPC.*Free space on this disk/);
      await expect(writer.write(imageOf(1))).rejects.toThrow("ENOSPC");
      await writer.abort();
      disk.fault = () => undefined;
      expect((await store.load(1)).image).toEqual(imageOf(20));
      await keep(store, 2, 1, imageOf(30));
      expect((await store.load(2)).image).toEqual(imageOf(30));
      await store.close();
      expect(disk.openFiles).toBe(0);
    }
  });

  test("the disk never has much of a large snapshot left to write: the log would have to wait", async () => {
    const disk = new FaultyDisk();
    const store = new DiskSnapshotStore({ directory: DIRECTORY, fileSystem: disk.mount() });
    await store.open();
    await keep(store, 1, 1, new Uint8Array(12 << 20), 1 << 20);
    const writes = disk.calls.filter((call) => call === "write" || call === "sync").join(" ");
    const runs = writes.split("sync").map((run) => run.split("write").length - 1);
    expect(Math.max(...runs)).toBeLessThan(3);
    await store.close();
  });
});

describe("crashes", () => {
  /** Keeps a snapshot, and loses power after `calls` calls of the disk, at which anything may be left of what was not
   * synced. */
  async function crashAfter(calls: number, seed: number): Promise<boolean> {
    const disk = new FaultyDisk();
    const store = new DiskSnapshotStore({ directory: DIRECTORY, fileSystem: disk.mount() });
    await store.open();
    await keep(store, 1, 1, imageOf(100));
    disk.hold();
    let committed = false;
    // After the crash its calls never return.
    void keep(store, 2, 1, imageOf(150, 5)).then(() => {
      committed = true;
      return store.remove(1);
    });
    for (let i = 0; i < calls; i++) {
      await turns();
      disk.releaseOne();
    }
    await turns();
    const ended = committed && !disk.names.has(`${DIRECTORY}/snapshot-0000000000000001.image`);
    disk.crash(drawFrom(seed));
    const next = new DiskSnapshotStore({ directory: DIRECTORY, fileSystem: disk.mount() });
    const found = await next.open();
    if (committed) expect(found).toContain(2);
    else expect(found).toContain(1);
    for (const index of found)
      expect((await next.load(index)).image).toEqual(index === 1 ? imageOf(100) : imageOf(150, 5));
    return ended;
  }

  test("whatever is left when power fails, a snapshot is there as a whole or not at all, and never none", async () => {
    for (let seed = 1; seed <= 40; seed++) {
      let calls = 0;
      while (!(await crashAfter(calls, seed)) && calls < 20) calls++;
      expect(calls).toBeGreaterThan(4);
      expect(calls).toBeLessThan(20);
    }
  });
});

test("the file that etcdctl saves, with its digest, opens as a backup, but not as a store's snapshot", () => {
  const info = { index: 7, term: 2, bytes: BLOCK_BYTES + 1 };
  const name = join(directory, "backup");
  writeFileSync(name, Buffer.concat([...sealedFile(info, [imageOf(info.bytes)])]));
  const backup = SnapshotFile.open(new NodeFileSystem(), name);
  backup.close();
  expect(backup.info).toEqual(info);
  expect(() => SnapshotFile.open(new NodeFileSystem(), name, info.index)).toThrow("bytes but should have");
});

test("the stores of a process leave half of Node's threads to the log, whatever they do at once", async () => {
  let running = 0;
  let peak = 0;
  async function counted(operation: () => Promise<void>): Promise<void> {
    peak = Math.max(peak, ++running);
    await operation().finally(() => running--);
  }
  class CountingFileSystem extends NodeFileSystem {
    override syncFolder(name: string): Promise<void> {
      return counted(() => super.syncFolder(name));
    }

    override open(...args: Parameters<NodeFileSystem["open"]>) {
      const file = super.open(...args);
      const sync = file.sync.bind(file);
      return Object.assign(file, { sync: () => counted(sync) });
    }
  }
  const images = [imageOf(100), imageOf(17 * BLOCK_BYTES)];
  const live = async (_: unknown, group: number) => {
    const store = new DiskSnapshotStore({ directory: `${directory}/${group}`, fileSystem: new CountingFileSystem() });
    await store.open();
    for (const [index, image] of images.entries()) await keep(store, 1 + index, 1, image);
    await store.remove(1);
    return store.open();
  };
  expect(await Promise.all(Array.from({ length: 12 }, live))).toEqual(Array(12).fill([2]));
  expect(peak).toBe(2);
});
