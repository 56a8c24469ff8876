/** A node that is still starting: it refuses what it is asked for, and comes up all the same, or is stopped and leaves
 * nothing behind. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import {
  ManualTimers,
  MemoryNetwork,
  MemorySnapshotStore,
  MemoryStorage,
  MemoryTransport,
  NodeFailedError,
  RaftNode,
  type RaftNodeOptions,
  RealTimers,
  type Recovered,
  StoppedError,
  type StorageEvents,
} from "../../../host/index.js";
import { MemoryCluster, QUICK, Recorder, text, until } from "../../support/memory-cluster.js";

/** A disk that takes its time. */
class SlowStorage extends MemoryStorage {
  override async open(events: StorageEvents): Promise<Recovered> {
    const recovered = await super.open(events);
    for (let ticks = 0; ticks < 5; ticks++) await new Promise((resolve) => setImmediate(resolve));
    return recovered;
  }
}

test("what is asked of a node before it has started is refused, and does it no harm", async () => {
  const failures: Error[] = [];
  const timers = new ManualTimers();
  const node = new RaftNode({
    cluster: 7n,
    id: 1,
    members: [{ id: 1 }],
    transport: new MemoryTransport(new MemoryNetwork(), 1),
    storage: new SlowStorage(),
    timers,
    machine: new Recorder(),
    onFailure: (error) => failures.push(error),
  });
  onTestFinished(() => node.stop());
  const started = node.start();
  for (const asked of [node.read("index"), node.transfer(), node.snapshot(), node.propose(text("early"))]) {
    await expect(asked).rejects.toThrow();
  }
  await expect(node.read("index")).rejects.toThrow(StoppedError);
  await started;
  await until(() => {
    timers.advance(10);
    return node.isLeader || failures.length > 0;
  });
  expect(failures).toEqual([]);
  expect(await node.propose(text("in time"))).toMatchObject({ term: 1 });
});

describe("a recovery that takes longer than an election timeout", () => {
  /** Starts node 1, and lets its recovery take some ms. */
  async function recovered(ms: number, members: readonly { readonly id: number }[]) {
    const timers = new ManualTimers();
    const machine = new Recorder();
    const snapshots = new MemorySnapshotStore();
    const open = snapshots.open.bind(snapshots);
    vi.spyOn(snapshots, "open").mockImplementation(() => {
      timers.advance(ms);
      return open();
    });
    const node = new RaftNode({
      cluster: 7n,
      id: 1,
      members,
      timers,
      machine,
      snapshots,
      transport: new MemoryTransport(new MemoryNetwork(), 1),
      storage: new MemoryStorage(),
      capacity: { electionTimeout: 1000, electionJitter: 100 },
    });
    onTestFinished(() => node.stop());
    await node.start();
    for (let ticks = 0; ticks < 5; ticks++) await new Promise((resolve) => setImmediate(resolve));
    return { node, timers };
  }

  test("counts for a node without others: it leads at once", async () => {
    const { node } = await recovered(5000, [{ id: 1 }]);
    expect(node.isLeader).toBe(true);
  });

  test("counts in part if it was shorter", async () => {
    const { node, timers } = await recovered(800, [{ id: 1 }]);
    expect(node.isLeader).toBe(false);
    timers.advance(300);
    await until(() => node.isLeader);
  });

  test("does not count if there are others, of which one may lead", async () => {
    const { node } = await recovered(5000, [{ id: 1 }, { id: 2 }]);
    expect(node.status.role).toBe("FOLLOWER");
  });
});

describe("a node that is stopped while it starts", () => {
  const network = new MemoryNetwork();

  function made(more: Partial<RaftNodeOptions<unknown>> = {}): RaftNode<unknown> {
    const node = new RaftNode({
      cluster: 7n,
      id: 1,
      members: [{ id: 1 }],
      transport: new MemoryTransport(network, 1),
      storage: new SlowStorage(),
      timers: new ManualTimers(),
      machine: new Recorder(),
      ...more,
    });
    onTestFinished(() => node.stop());
    return node;
  }

  test("does not start, says so, and has released everything when it has stopped", async () => {
    const storage = new SlowStorage();
    const node = made({ storage });
    const started = expect(node.start()).rejects.toThrow("the node was stopped before it had started");
    await Promise.all([node.stop(), node.stop()]);
    await started;
    expect(node.status.running).toBe(false);
    expect(() => storage.sync()).toThrow("not open");
    // The network has an inbox for it again.
    await made().start();
  });

  test("is disconnected again when only its transport was still starting", async () => {
    const calls: string[] = [];
    const transport = new MemoryTransport(network, 1);
    const { start, stop } = transport;
    let node: RaftNode<unknown> | undefined;
    transport.start = async (events) => {
      await start.call(transport, events);
      void node?.stop();
    };
    transport.stop = () => {
      calls.push("stopped");
      return stop.call(transport);
    };
    node = made({ transport });
    await expect(node.start()).rejects.toBeInstanceOf(StoppedError);
    expect(calls).toEqual(["stopped"]);
  });

  test("does not start either when its storage fails meanwhile, and says why", async () => {
    const storage = new SlowStorage();
    const { open } = storage;
    storage.open = (events) => {
      events.failed(new Error("the disk is gone"));
      return open.call(storage, events);
    };
    const started = made({ storage }).start();
    await expect(started).rejects.toThrow("storage failed: the disk is gone");
    await expect(started).rejects.toBeInstanceOf(NodeFailedError);
  });

  test("has stopped when it had not begun to start", async () => {
    const node = made();
    await node.stop();
    await node.stopped;
    await expect(node.start()).rejects.toThrow("create a new one");
  });

  test("and one with the timers of another does not start, because one of them would never be woken", async () => {
    const timers = new RealTimers();
    const first = made({ timers });
    await first.start();
    const second = made({ timers, transport: new MemoryTransport(new MemoryNetwork(), 1) });
    await expect(second.start()).rejects.toThrow("the timers already serve another node");
    await first.stop();
    await second.start();
  });

  test("and one with the storage of another does not start, and leaves that one alone", async () => {
    const storage = new MemoryStorage();
    const timers = new ManualTimers();
    const first = made({ storage, timers });
    await first.start();
    await until(() => {
      timers.advance(10);
      return first.isLeader;
    });
    const elsewhere = () => new MemoryTransport(new MemoryNetwork(), 1);
    const second = made({ storage, transport: elsewhere() });
    await expect(second.start()).rejects.toThrow("the storage is already open, for another node that runs");
    await second.stop();
    await expect(made({ storage, transport: elsewhere() }).start()).rejects.toThrow("already open");
    expect(await first.propose(text("goes on"))).toMatchObject({ term: 1 });
    await first.stop();
    await made({ storage }).start();
  });

  test("closes nothing that it has not opened", async () => {
    const storage = new MemoryStorage();
    const snapshots = new MemorySnapshotStore();
    storage.open = () => Promise.reject(new Error("somebody has opened it"));
    const closed = [vi.spyOn(storage, "close"), vi.spyOn(snapshots, "close")];
    await expect(made({ storage, snapshots }).start()).rejects.toThrow("somebody has opened it");
    for (const close of closed) expect(close).not.toHaveBeenCalled();
  });
});

test("restores the entries after a snapshot from a storage that yields them with a generator", async () => {
  const cluster = new MemoryCluster(1, { capacity: { ...QUICK, keepEntries: 10 } });
  onTestFinished(() => cluster.stopAll());
  await cluster.startAll();
  const { node, storage } = await cluster.leader();
  await cluster.settle(node.propose(text("before")));
  await cluster.settle(node.snapshot());
  await cluster.settle(node.propose(text("after")));
  await cluster.stop(1);
  const open = storage.open.bind(storage);
  storage.open = async (events) => {
    const recovered = await open(events);
    function* entries() {
      yield* recovered.entries;
    }
    return { ...recovered, entries: entries() };
  };
  const { machine } = await cluster.start(1);
  await cluster.sleep(500);
  expect(machine.applied).toEqual(["before", "after"]);
});
