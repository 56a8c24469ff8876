/** A start after a reboot, when no file is in the page cache. */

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
import { prefetch } from "../../../host/storage/prefetch.js";
import type { OpenMode, WalFile } from "../../../host/storage/wal/file-system.js";
import { NodeFileSystem } from "../../../host/storage/wal/node-file-system.js";

const STATE_BYTES = 9 << 20;

/** Notes the reads of logs and snapshots that would wait for the disk. */
class ColdFileSystem extends NodeFileSystem {
  readonly waits: string[] = [];
  readonly #cached: { file: string; from: number; to: number }[] = [];

  override async prefetch(file: string, from: number, length: number): Promise<void> {
    await super.prefetch(file, from, length);
    this.#cached.push({ file, from, to: from + length });
  }

  override open(name: string, mode: OpenMode): WalFile {
    const opened = super.open(name, mode);
    const read = opened.read.bind(opened);
    opened.read = (into, at) => {
      const length = read(into, at);
      const isCached = this.#cached.some(({ file, from, to }) => file === name && from <= at && at + length <= to);
      if (!isCached && /\.(log|snap)$/.test(name)) this.waits.push(`${name} at ${at}`);
      return length;
    };
    return opened;
  }
}

test("the event loop does not wait for the disk while the log and the snapshot are read", async () => {
  const folder = mkdtempSync(join(tmpdir(), "metalraft-cold-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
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
      ...{ cluster: 1n, id: 1, members: [{ id: 1 }] },
      machine,
      storage: new WalStorage({ folder, fileSystem }),
      snapshots: new DiskSnapshotStore({ folder, fileSystem }),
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

test("a file that cannot be prefetched is left to the read that follows", async () => {
  await expect(prefetch(join(tmpdir(), "metalraft-no-such-file"), 0, 1)).resolves.toBeUndefined();
});
