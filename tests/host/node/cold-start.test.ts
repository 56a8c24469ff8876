/** Files that are not in the page cache: all after a reboot, and those that a leader wrote long ago. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  DiskSnapshotStore,
  MemoryNetwork,
  MemoryTransport,
  RaftNode,
  RealTimers,
  WalStorage,
} from "../../../host/index.js";
import type { OpenMode, WalFile } from "../../../host/storage/fs/file-system.js";
import { NodeFileSystem } from "../../../host/storage/fs/node-file-system.js";
import { prefetch } from "../../../host/storage/fs/prefetch.js";
import { MemoryCluster, QUICK, text, until } from "../../support/memory-cluster.js";

const STATE_BYTES = 9 << 20;

/** Notes the reads of logs and snapshots that would wait for the disk. */
class ColdFileSystem extends NodeFileSystem {
  readonly waits: string[] = [];
  #cached: { file: string; from: number; to: number }[] = [];

  /** From now on, it knows of nothing in the page cache, and of no reads. */
  evict(): void {
    this.#cached = [];
    this.waits.length = 0;
  }

  override async prefetch(file: string, from: number, length: number): Promise<void> {
    await super.prefetch(file, from, length);
    this.#cached.push({ file, from, to: from + length });
  }

  override open(name: string, mode: OpenMode): WalFile {
    const opened = super.open(name, mode);
    const read = opened.read.bind(opened);
    opened.read = (into, at) => {
      const length = read(into, at);
      if (!this.#isCached(name, at, at + length) && /\.(log|image)$/.test(name)) this.waits.push(`${name} at ${at}`);
      return length;
    };
    return opened;
  }

  #isCached(name: string, at: number, end: number): boolean {
    const reach = this.#cached.flatMap(({ file, from, to }) => (file === name && from <= at && at < to ? [to] : []));
    return at >= end || (reach.length > 0 && this.#isCached(name, Math.max(...reach), end));
  }
}

test("the event loop does not wait for the disk while the log and the snapshot are read", async () => {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-cold-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  let restored = 0;
  const write = (piece: Uint8Array) => {
    restored += piece.length;
  };
  const machine = {
    apply: () => 0,
    snapshot: () => new Uint8Array(STATE_BYTES),
    restoring: () => ({ write, end: () => undefined }),
  };
  const start = async (fileSystem: NodeFileSystem) => {
    const node = new RaftNode<number>({
      cluster: 1n,
      id: 1,
      members: [{ id: 1 }],
      machine,
      storage: new WalStorage({ directory, fileSystem }),
      snapshots: new DiskSnapshotStore({ directory, fileSystem }),
      transport: new MemoryTransport(new MemoryNetwork(), 1),
      timers: new RealTimers(),
    });
    onTestFinished(() => node.stop());
    await node.start();
    return node;
  };
  const first = await start(new NodeFileSystem());
  await expect.poll(() => first.isLeader, { timeout: 10_000 }).toBe(true);
  await first.propose(new Uint8Array(1));
  await first.snapshot();
  await first.propose(new Uint8Array(500_000));
  await first.stop();
  const cold = new ColdFileSystem();
  await start(cold);
  expect(restored).toBe(STATE_BYTES);
  expect(cold.waits).toEqual([]);
});

test.each(["log", "snapshot"])(
  "a leader does not wait for the disk while it reads its %s for a follower",
  async (way) => {
    const directory = mkdtempSync(join(tmpdir(), "metalraft-cold-"));
    const fileSystem = new ColdFileSystem();
    const capacity = { ...QUICK, maxMessage: 1 << 18, windowBytes: 1 << 20, uncommittedBytes: 1 << 19, keepEntries: 0 };
    const cluster = new MemoryCluster(1, { capacity });
    onTestFinished(async () => {
      await cluster.stopAll();
      rmSync(directory, { recursive: true });
    });
    const storage = new WalStorage({ directory, fileSystem, segmentBytes: 3 << 20 });
    const { machine, node } = await cluster.start(1, {
      storage,
      snapshots: new DiskSnapshotStore({ directory, fileSystem }),
    });
    await cluster.leader();
    for (let i = 0; i < 60; i++) await node.propose(text(String(i).padEnd(150_000)));
    if (way === "snapshot") await node.snapshot();
    fileSystem.evict();
    const follower = await cluster.join(2);
    await node.addMember({ id: 2, address: "memory:2" });
    await until(() => follower.machine.applied.length === machine.applied.length);
    expect(follower.machine.restored).toBe(way === "snapshot" ? 1 : 0);
    expect(fileSystem.waits).toEqual([]);
  },
);

test("a file that cannot be prefetched is left to the read that follows", async () => {
  await expect(prefetch(join(tmpdir(), "metalraft-no-such-file"), 0, 1)).resolves.toBeUndefined();
});
