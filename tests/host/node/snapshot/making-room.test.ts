/** A follower with a large state gives it up before it loads the leader's snapshot. */

import { afterEach, expect, test } from "vitest";
import { TIME_SLICER } from "../../../../host/base/time-slicer.js";
import {
  type EntryPosition,
  type MakesRoom,
  MemorySnapshotStore,
  type NodeNotice,
  OutcomeUnknownError,
  type SnapshotSink,
  StorageError,
} from "../../../../host/index.js";
import { Applier } from "../../../../host/node/applier.js";
import { WholeSnapshot } from "../../../../host/session/snapshot-reader.js";
import { collectGarbage } from "../../../support/garbage.js";
import { MemoryCluster, type Part, Recorder, SMALL, text, until } from "../../../support/memory-cluster.js";

const MISSED = 100;

class LargeRecorder extends Recorder implements MakesRoom {
  isLarge = true;
  isVacant = false;
  /** For each restoration, whether the old state was still there at its beginning. */
  readonly heldTwice: boolean[] = [];
  readonly sinks: WeakRef<SnapshotSink>[] = [];
  refuses = false;

  vacate(): void {
    this.isVacant = true;
    this.applied = [];
  }

  restoring(): SnapshotSink {
    if (this.refuses) throw new Error("the format is too new");
    this.heldTwice.push(!this.isVacant);
    const sink = new WholeSnapshot((snapshot) => {
      this.restore(snapshot);
      this.isVacant = false;
    });
    this.sinks.push(new WeakRef(sink));
    return sink;
  }

  override apply(command: Uint8Array, position: EntryPosition): EntryPosition {
    if (this.isVacant) throw new Error("a command is applied to no state");
    return super.apply(command, position);
  }

  override snapshot(): Iterable<Uint8Array> {
    if (this.isVacant) throw new Error("a snapshot is taken of no state");
    return super.snapshot();
  }
}

/** Holds up reads and commits, while the test says so. */
class HeldStore extends MemorySnapshotStore {
  holdsReads = (_index: number) => false;
  holdsCommit = (_index: number) => false;
  damaged = 0;

  prefetch(index: number): Promise<void> | undefined {
    return this.holdsReads(index) ? until(() => !this.holdsReads(index)).then(() => undefined) : undefined;
  }

  override read(index: number, offset: number, into: Uint8Array): number {
    if (this.damaged-- > 0) throw new StorageError("the checksum of a block is wrong");
    return super.read(index, offset, into);
  }

  override begin(position: EntryPosition) {
    const writer = super.begin(position);
    const commit = writer.commit.bind(writer);
    writer.commit = () => until(() => !this.holdsCommit(position.index)).then(commit);
    return writer;
  }
}

let cluster: MemoryCluster;
afterEach(() => cluster?.stopAll());

async function write(count: number, prefix: string, by = cluster.leader()): Promise<void> {
  const { node } = await by;
  for (let i = 0; i < count; i++) await node.propose(text(`${prefix} ${i}`));
}

/** Node 3 is large, and has some commands. Node 1 leads. */
async function started() {
  cluster = new MemoryCluster(3, { capacity: SMALL, snapshot: { entries: 0, bytes: 0 } });
  const [machine, store] = [new LargeRecorder(), new HeldStore()];
  const notices: NodeNotice[] = [];
  for (const id of [1, 2]) await cluster.start(id);
  const { node } = await cluster.start(3, { machine, snapshots: store, onNotice: (notice) => notices.push(notice) });
  await lead(1);
  await write(5, "early");
  await until(() => machine.applied.length === 5);
  return { machine, node, notices, store };
}

async function lead(id: number): Promise<void> {
  const { node } = await cluster.leader();
  if (node.status.id !== id) await node.transfer(id);
  await until(() => cluster.member(id).node.isLeader);
}

/**
 * Node 3 misses commands. Then node 1 takes a snapshot of them, while node 2 keeps its log.
 * @returns the snapshot's index
 */
async function leaveBehind(): Promise<number> {
  const leader = cluster.member(1);
  cluster.network.filter = (from, to) => from !== 3 && to !== 3;
  await until(() => cluster.member(3).node.status.leader === 0);
  await write(MISSED, "missed", Promise.resolve(leader));
  return healAfterSnapshot(leader);
}

/**
 * Lets node 3 back in once a leader has compacted its log.
 * @returns the index of its snapshot
 */
async function healAfterSnapshot({ node }: Part): Promise<number> {
  const { index } = await node.snapshot();
  await until(() => node.status.snapshotIndex === index);
  cluster.network.filter = undefined;
  return index;
}

async function expectAll(machine: Recorder): Promise<void> {
  const { applied } = (await cluster.leader()).machine;
  await until(() => machine.applied.length >= applied.length);
  expect(machine.applied).toEqual(applied);
  expect(cluster.failures).toEqual([]);
}

test.each([true, false])("the old state goes first if it is large: %s", async (isLarge) => {
  const { machine } = await started();
  machine.isLarge = isLarge;
  await leaveBehind();
  await write(3, "later");
  await expectAll(machine);
  expect(machine.heldTwice).toEqual([!isLarge]);
});

test("a state that was loaded at the start is not kept in memory by the node", async () => {
  const { node, store } = await started();
  await node.snapshot();
  await cluster.stop(3);
  const machine = new LargeRecorder();
  await cluster.start(3, { machine, snapshots: store });
  await expectAll(machine);
  await new Promise((resolve) => setImmediate(resolve));
  collectGarbage();
  expect(machine.sinks.map((sink) => sink.deref())).toEqual([undefined]);
});

test("a damaged snapshot costs no state, and is requested again", async () => {
  const { machine, notices, store } = await started();
  store.damaged = 1;
  await leaveBehind();
  await expectAll(machine);
  expect(notices.map(({ kind }) => kind)).toEqual(["snapshot-failed"]);
});

test("a node whose machine refuses the snapshot stops, and says why", async () => {
  const { machine } = await started();
  machine.refuses = true;
  const index = await leaveBehind();
  const failure = await until(() => cluster.failures[0]);
  expect(failure.message).toContain(`restored from the leader's snapshot of index ${index}: the format is too new`);
});

test("the state stays while the node writes a snapshot of it", async () => {
  const { machine, node, store } = await started();
  const { applied } = node.status;
  store.holdsCommit = (index) => index === applied;
  const own = node.snapshot();
  const index = await leaveBehind();
  await expect.poll(() => store.open()).toEqual([index]);
  await write(20, "meanwhile");
  expect(machine.applied).toHaveLength(5);
  store.holdsCommit = () => false;
  await own;
  await expectAll(machine);
});

test("the state stays if the log catches up before the load begins", async () => {
  const { machine, node, store } = await started();
  store.holdsReads = () => true;
  const index = await leaveBehind();
  await expect.poll(() => store.open()).toEqual([index]);
  await lead(2);
  await write(3, "later");
  await expectAll(machine);
  store.holdsReads = () => false;
  await until(() => node.status.snapshotIndex === index);
  await expectAll(machine);
  expect(machine.restored).toBe(0);
});

test("if the log catches up during the load, reads and snapshots wait, and each command is applied once", async () => {
  const { machine, node, store } = await started();
  const before = node.status.applied;
  store.holdsReads = () => machine.isVacant;
  const index = await leaveBehind();
  await until(() => machine.isVacant);
  await lead(2);
  await write(3, "later");
  await until(() => node.status.commit >= cluster.member(2).node.status.commit);
  const read = node.read("index").then(() => machine.applied.length);
  const snapshot = node.snapshot();
  await write(20, "meanwhile");
  expect(node.status).toMatchObject({ applied: before, snapshotIndex: 0 });
  store.holdsReads = () => false;
  expect(await read).toBeGreaterThanOrEqual(5 + MISSED + 3);
  expect((await snapshot).index).toBeGreaterThan(index);
  await expectAll(machine);
});

test("a command that the snapshot has is not called lost, although the log brings it once more", async () => {
  const { machine, node, store } = await started();
  await lead(3);
  // The others get the command, and node 3 does not hear of that.
  cluster.network.filter = (_, to) => to !== 3;
  const outcome = node.propose(text("in doubt")).catch((error: unknown) => error);
  await until(() => !node.isLeader);
  await lead(1);
  store.holdsReads = () => machine.isVacant;
  await leaveBehind();
  await until(() => machine.isVacant);
  await lead(2);
  await write(3, "later");
  await until(() => node.status.commit >= cluster.member(2).node.status.commit);
  store.holdsReads = () => false;
  await expectAll(machine);
  expect(machine.applied).toContain("in doubt");
  expect(await outcome).toBeInstanceOf(OutcomeUnknownError);
});

test("a second snapshot waits until the first one is loaded", async () => {
  const { machine, store } = await started();
  store.holdsReads = () => machine.isVacant;
  const first = await leaveBehind();
  await until(() => machine.isVacant);
  store.holdsReads = (index) => index === first;
  machine.isLarge = false;
  await lead(2);
  cluster.network.filter = (from, to) => from !== 3 && to !== 3;
  await write(MISSED, "later");
  const index = await healAfterSnapshot(cluster.member(2));
  await expect.poll(() => store.open(), { timeout: 20_000 }).toContain(index);
  await write(20, "meanwhile");
  store.holdsReads = () => false;
  await expectAll(machine);
  await write(3, "last");
  await expectAll(machine);
});

test("a state that is ahead of the core counts as that of its snapshot, and no snapshot is taken of it", () => {
  const machine = new Recorder();
  const ignored = { onApplied: () => undefined, onCaughtUp: () => undefined, onFailure: () => undefined };
  const applier = new Applier({
    machine,
    slicer: TIME_SLICER,
    nextTick: () => TIME_SLICER.next(),
    running: () => true,
    ...ignored,
  });
  applier.suspend(10, 3);
  applier.resume();
  expect([applier.reached(9), applier.isAt(9), applier.isAt(10)]).toEqual([10, false, true]);
  for (const index of [10, 11]) applier.apply(text(`command ${index}`), { index, term: 1 });
  expect(machine.applied).toEqual(["command 11"]);
});
