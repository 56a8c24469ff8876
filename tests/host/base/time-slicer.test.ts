/** The time slicer: the amount of work before the event loop continues. */

import { expect, onTestFinished, test } from "vitest";
import { LONG_WORK_MS, TimeSlicer } from "../../../host/base/time-slicer.js";
import { EVENT_LOOP, RaftNode } from "../../../host/node/raft-node.js";
import { MemoryStorage } from "../../../host/storage/memory.js";
import { RealTimers } from "../../../host/timer/real.js";
import { MemoryNetwork, MemoryTransport } from "../../../host/transport/memory.js";
import { entry } from "../../../sim/conformance/log-model.js";

const COMMANDS = 3000;

test("commands that take long to apply are spread over several ticks", async () => {
  let applied = 0;
  let most = 0;
  /** Each command takes a millisecond. */
  class Clock extends RealTimers {
    override now(): number {
      return super.now() + applied;
    }
  }
  const node = new RaftNode<number>({
    cluster: 1n,
    id: 1,
    members: [{ id: 1 }],
    machine: { apply: () => ++applied },
    transport: new MemoryTransport(new MemoryNetwork(), 1),
    storage: new MemoryStorage(),
    timers: new Clock(),
    capacity: { electionTimeout: 10, electionJitter: 1, heartbeat: 5 },
    runtime: {
      ...EVENT_LOOP,
      nextTurn: (task) =>
        EVENT_LOOP.nextTurn(() => {
          const before = applied;
          task();
          most = Math.max(most, applied - before);
        }),
    },
  });
  onTestFinished(() => node.stop());
  await node.start();
  await expect.poll(() => node.isLeader).toBe(true);
  await Promise.all(Array.from({ length: COMMANDS }, () => node.propose(Uint8Array.of(1))));
  expect(applied).toBe(COMMANDS);
  // A tick has two milliseconds, and does not stop in the middle of a command.
  expect(most).toBeLessThan(10);
});

test("after a restart, entries are not read again and again because a tick has time for only a few", async () => {
  const count = 2000;
  let applied = 0;
  let read = 0;
  class Clock extends RealTimers {
    override now(): number {
      return super.now() + applied;
    }
  }
  class Counted extends MemoryStorage {
    override read(index: number, most: number, into: Uint8Array): number {
      const bytes = super.read(index, most, into);
      read += bytes;
      return bytes;
    }
  }
  const storage = new Counted();
  await storage.open({ durable: () => undefined, failed: () => undefined });
  storage.writeHardState({ term: 1, vote: 1 });
  const bytes = entry(1, 1000, 1);
  for (let index = 1; index <= count; index++) storage.append(index, bytes);
  await storage.close();
  const node = new RaftNode<number>({
    cluster: 1n,
    id: 1,
    members: [{ id: 1 }],
    storage,
    machine: { apply: () => ++applied },
    transport: new MemoryTransport(new MemoryNetwork(), 1),
    timers: new Clock(),
    capacity: { electionTimeout: 10, electionJitter: 1, heartbeat: 5, windowEntries: 64, windowBytes: 1 << 21 },
  });
  onTestFinished(() => node.stop());
  await node.start();
  await expect.poll(() => applied).toBe(count);
  expect(read).toBeLessThan(3 * count * bytes.length);
});

test("a long log is read in several ticks when a node starts", async () => {
  const storage = new MemoryStorage();
  await storage.open({ durable: () => undefined, failed: () => undefined });
  storage.writeHardState({ term: 1, vote: 1 });
  for (let index = 1; index <= 30; index++) storage.append(index, entry(1, 100_000, index));
  await storage.close();
  let ticks = 0;
  const node = new RaftNode<number>({
    cluster: 1n,
    id: 1,
    members: [{ id: 1 }],
    machine: { apply: () => 0 },
    transport: new MemoryTransport(new MemoryNetwork(), 1),
    storage,
    timers: new RealTimers(),
    runtime: {
      ...EVENT_LOOP,
      nextTurn: (task) => {
        ticks++;
        EVENT_LOOP.nextTurn(task);
      },
    },
  });
  onTestFinished(() => node.stop());
  await node.start();
  expect(ticks).toBeGreaterThan(10);
  expect(node.status.lastIndex).toBe(30);
});

test("all long work together takes a fixed time of a tick, and each waiting task gets some of it", async () => {
  let now = 0;
  let steps = 0;
  const perTick: number[] = [];
  const later = (action: () => void) => void setImmediate(action);
  const ticks = new TimeSlicer(later, () => now);
  let isOver = false;
  const count = () => {
    perTick.push(steps);
    steps = 0;
    if (!isOver) setImmediate(count);
  };
  setImmediate(count);
  const order: string[] = [];
  const work = async (name: string, length: number) => {
    for (let step = 0; step < length; step++) {
      steps++;
      now += LONG_WORK_MS / 4;
      if (!ticks.hasTime()) await ticks.next();
    }
    order.push(name);
  };
  await Promise.all([work("long", 100), work("short", 5), work("other", 100)]);
  isOver = true;
  // Each of the three begins with a step; from then on, four steps take the time of a tick.
  expect(Math.max(...perTick)).toBeLessThanOrEqual(3 + 4);
  expect(Math.max(...perTick.slice(2))).toBe(4);
  expect(order[0]).toBe("short");
});

test("without a clock, a tick has one step of long work", async () => {
  const later: (() => void)[] = [];
  const ticks = new TimeSlicer((action) => later.push(action));
  let steps = 0;
  const work = async () => {
    for (; steps < 6; steps++) if (!ticks.hasTime()) await ticks.next();
  };
  const done = Promise.all([work(), work()]);
  for (let tick = 0; steps < 6; tick++) {
    const before = steps;
    for (const action of later.splice(0)) action();
    await new Promise((resolve) => setImmediate(resolve));
    expect(steps - before).toBeLessThanOrEqual(1);
    expect(tick).toBeLessThan(20);
  }
  for (const action of later.splice(0)) action();
  await done;
});
