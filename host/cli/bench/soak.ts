/**
 * Endless load: three durable nodes in one process commit without a pause, while their memory and disk space are
 * checked. Both must be no larger at the end than early on.
 */

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { RaftNode } from "../../node/raft-node.js";
import { DiskSnapshotStore } from "../../storage/snapshot/disk.js";
import { WalStorage } from "../../storage/wal/wal.js";
import { RealTimers } from "../../timer/real.js";
import type { StateMachine } from "../../traits/machine.js";
import { MemoryNetwork, MemoryTransport } from "../../transport/memory.js";
import { makeTemporaryDirectory, removeTemporary } from "../process/temporary-directory.js";
import { type BenchResult, timed } from "./result.js";

const NODES = 3;
const SEGMENT_BYTES = 8 << 20;
const SNAPSHOT = { entries: 100_000, bytes: 16 << 20 };
const KEEP_ENTRIES = 10_000;
/** Proposals in progress at once. */
const IN_FLIGHT = 2048;
/** How often memory and disk space are checked. */
const LOOKS = 100;
/** Numbers in the state machine: each command adds to one of them. */
const SLOTS = 4096;
const MIB = 1 << 20;

/** State of a fixed size, so that only the node can grow. */
class Sums implements StateMachine<number> {
  private sums = new Float64Array(SLOTS);

  apply(command: Uint8Array): number {
    const slot = ((command[0] ?? 0) | ((command[1] ?? 0) << 8)) % SLOTS;
    const sum = (this.sums[slot] ?? 0) + 1;
    this.sums[slot] = sum;
    return sum;
  }

  snapshot(): Uint8Array {
    return new Uint8Array(this.sums.slice().buffer);
  }

  restore(snapshot: Uint8Array): void {
    this.sums = new Float64Array(snapshot.slice().buffer);
  }
}

/** Measurements at one moment. */
interface Look {
  /** Bytes in the three directories. */
  readonly disk: number;
  /** Bytes of the process in RAM. */
  readonly memory: number;
}

/** Commits `commits` commands of `payload` bytes. */
export async function runSoak(commits: number, payload: number): Promise<BenchResult> {
  const directory = makeTemporaryDirectory("soak");
  const nodes = makeNodes(directory);
  try {
    for (const node of nodes) await node.start();
    const leader = await leaderOf(nodes);
    const looks: Look[] = [];
    const begun = process.hrtime.bigint();
    for (let i = 0; i < LOOKS; i++) {
      await commit(leader, Math.ceil(commits / LOOKS), payload);
      looks.push({ disk: bytesIn(directory), memory: process.memoryUsage().rss });
    }
    const nanoseconds = Number(process.hrtime.bigint() - begun);
    const row = {
      name: "endless load, 3 durable nodes in one process",
      payload,
      batch: IN_FLIGHT,
      crossingsPerOp: null,
      bytesCopiedPerOp: null,
      extra: { ...summary(looks), snapshotIndex: leader.status.snapshotIndex, commit: leader.status.commit },
    };
    return timed(row, Math.ceil(commits / LOOKS) * LOOKS, nanoseconds);
  } finally {
    await Promise.all(nodes.map((node) => node.stop()));
    removeTemporary(directory);
  }
}

function makeNodes(directory: string): RaftNode<number>[] {
  const network = new MemoryNetwork();
  const members = Array.from({ length: NODES }, (_, i) => ({ id: i + 1, address: `memory:${i + 1}` }));
  return members.map(({ id }) => {
    const own = join(directory, String(id));
    return new RaftNode({
      cluster: 1n,
      id,
      members,
      transport: new MemoryTransport(network, id),
      storage: new WalStorage({ directory: own, segmentBytes: SEGMENT_BYTES }),
      snapshots: new DiskSnapshotStore({ directory: own }),
      snapshot: SNAPSHOT,
      timers: new RealTimers(),
      machine: new Sums(),
      capacity: { keepEntries: KEEP_ENTRIES },
    });
  });
}

async function leaderOf(nodes: readonly RaftNode<number>[]): Promise<RaftNode<number>> {
  for (;;) {
    const leader = nodes.find((node) => node.isLeader);
    if (leader !== undefined) return leader;
    await sleep(10);
  }
}

/** Commits `count` commands, `IN_FLIGHT` of them at a time. */
async function commit(leader: RaftNode<number>, count: number, payload: number): Promise<void> {
  const command = new Uint8Array(payload);
  const view = new DataView(command.buffer);
  for (let done = 0; done < count; done += IN_FLIGHT) {
    const proposals: Promise<number>[] = [];
    for (let i = done; i < Math.min(count, done + IN_FLIGHT); i++) {
      view.setUint16(0, i % 65536, true);
      proposals.push(leader.propose(command));
    }
    await Promise.all(proposals);
  }
}

function bytesIn(directory: string): number {
  let sum = 0;
  for (const node of readdirSync(directory)) {
    for (const name of readdirSync(join(directory, node))) {
      // A file may disappear between the listing and the check.
      sum += statSync(join(directory, node, name), { throwIfNoEntry: false })?.size ?? 0;
    }
  }
  return sum;
}

/** The peaks of disk and memory in the second fifth of the run, when everything has settled, and in the last fifth. */
function summary(looks: readonly Look[]): Record<string, number> {
  const fifth = looks.length / 5;
  const early = looks.slice(fifth, 2 * fifth);
  const late = looks.slice(-fifth);
  const max = (some: readonly Look[], of: keyof Look) => Math.round(Math.max(...some.map((look) => look[of])) / MIB);
  return {
    diskMiBEarly: max(early, "disk"),
    diskMiBLate: max(late, "disk"),
    memoryMiBEarly: max(early, "memory"),
    memoryMiBLate: max(late, "memory"),
  };
}
