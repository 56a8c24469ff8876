/** A node with its log and snapshots on one disk that loses power: whatever was acknowledged is there after a restart. */

import { afterEach, describe, expect, it } from "vitest";
import {
  DiskSnapshotStore,
  type EntryPosition,
  ManualTimers,
  MemoryNetwork,
  MemoryTransport,
  RaftNode,
  WalStorage,
} from "../../../host/index.js";
import { EVENT_LOOP } from "../../../host/node/runtime.js";
import { byExtent } from "../../support/extent.js";
import { Recorder, SMALL, text, until } from "../../support/memory-cluster.js";
import { type Draw, drawFrom, FaultyDisk } from "../storage/faulty-disk.js";

const DIRECTORY = "/node";
const diskCount = () => byExtent({ quick: 20, all: 60 });
const CAPACITY = { ...SMALL, keepEntries: 5 };

/** A node on a disk, in one of its lives, alone in its cluster. */
class Incarnation {
  readonly machine = new Recorder();
  readonly failures: Error[] = [];
  readonly node: RaftNode<EntryPosition>;
  readonly #timers = new ManualTimers();
  #ended = false;

  constructor(disk: FaultyDisk, salt: Draw, entries: number) {
    const fileSystem = disk.mount();
    this.node = new RaftNode({
      cluster: 1n,
      id: 1,
      members: [{ id: 1 }],
      transport: new MemoryTransport(new MemoryNetwork(), 1),
      storage: new WalStorage({ directory: DIRECTORY, fileSystem, segmentBytes: 512, random: () => salt(2 ** 31) }),
      snapshots: new DiskSnapshotStore({ directory: DIRECTORY, fileSystem }),
      snapshot: { entries },
      timers: this.#timers,
      machine: this.machine,
      capacity: CAPACITY,
      // A node without power has no alarms: its proposals would set them for as long as they may wait.
      runtime: { ...EVENT_LOOP, after: (ms, task) => EVENT_LOOP.after(ms, () => this.#ended || task()) },
      onFailure: (error) => this.failures.push(error),
    });
  }

  async start(): Promise<void> {
    await this.node.start();
    this.#tick();
    await until(() => this.node.isLeader);
  }

  /** Nobody hears of this incarnation any more. */
  end(): void {
    this.#ended = true;
  }

  #tick(): void {
    if (this.#ended) return;
    this.#timers.advance(1);
    setImmediate(() => this.#tick());
  }
}

async function tick(): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
}

let incarnations: Incarnation[] = [];

afterEach(() => {
  for (const incarnation of incarnations) incarnation.end();
  incarnations = [];
});

async function live(disk: FaultyDisk, salt: Draw, entries = 10): Promise<Incarnation> {
  const incarnation = new Incarnation(disk, salt, entries);
  incarnations.push(incarnation);
  await incarnation.start();
  return incarnation;
}

describe("a node that loses power", () => {
  it("has all that was acknowledged when it comes back, in order, whenever that happens", async () => {
    let restored = 0;
    for (let seed = 1; seed <= diskCount(); seed++) {
      const disk = new FaultyDisk();
      const draw = drawFrom(seed);
      const salt = drawFrom(seed + 1000);
      const proposed: string[] = [];
      let acknowledged = 0;
      for (let round = 0; round < 4; round++) {
        const incarnation = await live(disk, salt);
        restored += incarnation.machine.restored;
        const before = proposed.length;
        await until(() => incarnation.node.status.applied === incarnation.node.status.lastIndex);
        const { applied } = incarnation.machine;
        // What was in flight may have been kept, or lost.
        expect(applied).toEqual(proposed.slice(0, applied.length));
        expect(applied.length).toBeGreaterThanOrEqual(acknowledged);
        proposed.length = applied.length;
        acknowledged = applied.length;
        disk.hold();
        const ticks = 10 + draw(80);
        for (let i = 0; i < ticks; i++) {
          const command = `command ${seed} ${round} ${before} ${i}`;
          const done = incarnation.node.propose(text(command)).then(
            () => true,
            () => false,
          );
          proposed.push(command);
          const at = proposed.length;
          void done.then((isDone) => {
            if (isDone) acknowledged = Math.max(acknowledged, at);
          });
          for (let calls = draw(4); calls > 0; calls--) {
            disk.releaseOne(draw(8));
            await tick();
          }
        }
        const reached = acknowledged;
        disk.crash(draw);
        incarnation.end();
        acknowledged = reached;
      }
    }
    // The snapshots were of use.
    expect(restored).toBeGreaterThan(diskCount() / 3);
  });

  it("holds on disk and in memory what its thresholds say, however long it runs", async () => {
    const disk = new FaultyDisk();
    const incarnation = await live(disk, drawFrom(7), 50);
    let most = 0;
    for (let i = 0; i < 2000; i++) {
      await incarnation.node.propose(text(`c${i % 10}`));
      if (incarnation.machine.applied.length > 10) incarnation.machine.applied.length = 0;
      if (i > 500) most = Math.max(most, bytesOf(disk));
    }
    // Two snapshots, the log back to the older one and by a threshold beyond the newer, in segments of 512 bytes, each with
    // one record an entry: 24 bytes of it and 32 of header. A log kept whole would have more than 100,000 bytes.
    // The checkpoint and `last-batch` take two pages each.
    expect(most).toBeLessThan(4 * 50 * (24 + 32) + 4 * 4096);
    expect(incarnation.failures).toEqual([]);
    await incarnation.node.stop();
  });
});

function bytesOf(disk: FaultyDisk): number {
  let sum = 0;
  for (const bytes of disk.contents().values()) sum += bytes.length;
  return sum;
}
