/** All members start from copies of their disks, and one copy was made later than the others. */

import { describe, expect, it } from "vitest";
import { Header, MessageKind } from "../../../../host/core/abi.js";
import type { Capacity } from "../../../../host/core/plan.js";
import { type Machine, MemorySnapshotStore, MemoryStorage, type Replica } from "../../../../host/index.js";
import { ReplicaRecord } from "../../../../host/member/directory/replica-record.js";
import { encodeAppend } from "../../../../sim/base/messages.js";
import { startTraffic } from "../../../support/traffic.js";
import { durableJournal, journal, ledgers } from "../machines.js";
import { VirtualCluster } from "../virtual-cluster.js";

type Journal = Replica<typeof journal>;

const CLUSTER = 7n;
const CONFLICT =
  /node \d stopped: its history contradicts the log of the leader, node \d.*copies of their disks.*new id/;

/** Runs a scenario's members with one machine. */
class Restoration {
  readonly cluster = new VirtualCluster(3);
  readonly files = ledgers();
  readonly machine: Machine;

  constructor(
    kind: "durable" | "memory",
    readonly capacity: Partial<Capacity> = {},
  ) {
    this.machine = (kind === "durable" ? durableJournal(this.files) : journal) as Machine;
  }

  member(id: number): Journal {
    return this.cluster.member(id) as unknown as Journal;
  }

  async start(...ids: number[]): Promise<void> {
    const { capacity, cluster, machine } = this;
    await cluster.settle(Promise.all(ids.map((id) => cluster.open(machine, id, { capacity, cluster: CLUSTER }))));
  }

  async add(count: number, line: string): Promise<void> {
    for (let n = 0; n < count; n++) await this.cluster.settle(this.member(1).commands.add(line));
    await this.cluster.sleep(100);
  }

  /** Members 1 and 2 forget their entries, so that member 3 needs a snapshot. They keep those after their previous snapshot. */
  async compact(): Promise<void> {
    await this.snapshot(1, 2);
    await this.add(1, "new");
    await this.snapshot(1, 2);
    await this.cluster.stop(1, 2);
    await this.start(1, 2);
    await this.add(1, "new");
  }

  snapshot(...ids: number[]): Promise<unknown> {
    return this.cluster.settle(Promise.all(ids.map((id) => this.member(id).node.snapshot())));
  }

  /** Members 1 and 2 go back to a time before some commands, which member 3 keeps. It stays stopped. */
  async restore({ hasSnapshot = false, lost = 15 } = {}): Promise<void> {
    const { cluster, files } = this;
    await this.start(1, 2, 3);
    await this.add(2, "early");
    await cluster.stop(1, 2, 3);
    const copies = await Promise.all([1, 2].map((id) => this.#copy(id)));
    await this.start(1, 2, 3);
    await this.add(lost, "late");
    if (hasSnapshot) await this.snapshot(3);
    await cluster.stop(1, 2, 3);
    for (const { disk, file, id } of copies) {
      cluster.disks.set(id, disk);
      Object.assign(files(id), file);
    }
    // Two elections, so that the new history has a term that the lost one had not reached.
    for (const _ of [1, 2]) {
      await cluster.stop(1, 2);
      await this.start(1, 2);
      await cluster.until(() => this.member(1).leader !== 0);
    }
    await this.add(1, "new");
  }

  /** Member 3 starts, answers no query, and stops with its log as it was. */
  async expectConflict(): Promise<void> {
    const { cluster } = this;
    const before = await logOf(cluster, 3);
    await this.start(3);
    await expect(cluster.settle(this.member(3).queries.lines())).rejects.toThrow();
    await cluster.settle(this.member(3).stopped.catch(() => undefined));
    expect(cluster.failures.splice(0)).toMatchObject([{ message: expect.stringMatching(CONFLICT) }]);
    expect((await logOf(cluster, 3)).runs).toEqual(before.runs);
  }

  async #copy(id: number) {
    const { hardState, runs } = await logOf(this.cluster, id);
    const storage = new MemoryStorage();
    await storage.open(NO_EVENTS);
    storage.writeHardState(hardState);
    for (const { bytes, first } of runs) storage.append(first, bytes);
    await storage.close();
    const disk = { storage, snapshots: new MemorySnapshotStore(), record: this.cluster.disks.get(id)?.record };
    return { id, disk, file: structuredClone(this.files(id)) };
  }
}

const NO_EVENTS = { durable() {}, failed() {}, damaged() {} };

/** The log of a stopped member. */
async function logOf({ disks }: VirtualCluster, id: number) {
  const storage = disks.get(id)?.storage as MemoryStorage;
  const { entries, hardState } = await storage.open(NO_EVENTS);
  const runs = Array.from(entries, ({ bytes, first }) => ({ first, bytes: bytes.slice() }));
  await storage.close();
  return { hardState, runs };
}

describe("the member that is ahead", () => {
  it.each([
    ["whose log is shorter", 0, false],
    ["whose log is longer", 20, false],
    ["who sends a snapshot from before the store's index", 0, true],
  ])("stops at each start if its store has entries that a leader lacks, %s", async (_, more, compacts) => {
    const restoration = new Restoration("durable");
    await restoration.restore();
    await restoration.add(more, "new");
    if (compacts) await restoration.compact();
    await restoration.expectConflict();
    await restoration.expectConflict();
    await restoration.add(1, "the others go on");
  });

  it.each(["durable", "memory"] as const)("stops at each start if its snapshot has such entries: %s", async (kind) => {
    const restoration = new Restoration(kind);
    await restoration.restore({ hasSnapshot: true });
    await restoration.add(20, "new");
    await restoration.expectConflict();
    await restoration.expectConflict();
  });

  it("is replaced under a new id, while the others serve calls", async () => {
    const restoration = new Restoration("durable");
    const { cluster, machine } = restoration;
    await restoration.restore();
    const traffic = startTraffic((line, number) => restoration.member(1 + (number % 2)).commands.add(line));
    await restoration.expectConflict();
    await cluster.until(() => traffic.acknowledged.length >= 4);
    const successor = await cluster.start(machine, 4, { cluster: CLUSTER, contact: 1, replaces: 3 });
    await cluster.until(() => successor.isReady);
    expect(successor.members.map(({ id }) => id)).toEqual([1, 2, 4]);
    await cluster.settle(traffic.finish(() => [1, 2, 4].map((id) => restoration.member(id).queries.lines())));
  });

  it("answers no query while a snapshot's chunks are lost, and only heartbeats arrive that fit every log", async () => {
    const restoration = new Restoration("memory", { windowEntries: 16 });
    const { cluster } = restoration;
    await restoration.restore({ hasSnapshot: true, lost: 60 });
    for (const _ of [1, 2]) {
      await restoration.add(16, "new");
      await restoration.snapshot(1, 2);
    }
    await restoration.add(1, "new");
    let lostChunks = 0;
    cluster.drops = (_, to, bytes) =>
      to === 3 && bytes[Header.kind] === MessageKind.INSTALL_SNAPSHOT && lostChunks++ < 20;
    await restoration.expectConflict();
    expect(lostChunks).toBeGreaterThan(20);
  });

  it.each([
    ["has stored no state", "memory", false],
    ["gets a snapshot that replaces its whole store", "durable", true],
  ] as const)("takes the leader's history if it %s", async (_, kind, compacts) => {
    const restoration = new Restoration(kind);
    const { cluster } = restoration;
    await restoration.restore();
    await restoration.add(20, "new");
    if (compacts) await restoration.compact();
    await restoration.start(3);
    const lines = await cluster.settle(restoration.member(3).queries.lines());
    expect(lines).toEqual([...Array(2).fill("early"), ...Array(compacts ? 23 : 21).fill("new")]);
    expect(cluster.failures).toEqual([]);
    expect(cluster.disks.get(3)?.record?.includes("copiedIndex")).toBe(compacts);
  });

  it("lets the leader cut its log below a store that was copied from a peer", async () => {
    const restoration = new Restoration("durable");
    const { cluster, files } = restoration;
    await restoration.restore();
    const disk = cluster.disks.get(3) as { record: string | undefined };
    const file = { read: () => disk.record, write: async (record: string) => void Object.assign(disk, { record }) };
    await new ReplicaRecord(file, "journal", 3).update({ copiedIndex: files(1).index });
    Object.assign(files(3), structuredClone(files(1)));
    await restoration.start(3);
    await restoration.add(1, "later");
    expect(await cluster.settle(restoration.member(3).queries.lines())).toEqual(["early", "early", "new", "later"]);
  });
});

it("stray messages that contradict the log stop no member of a working cluster", async () => {
  const restoration = new Restoration("durable");
  const { cluster } = restoration;
  await restoration.start(1, 2, 3);
  await restoration.add(2, "early");
  const { term } = restoration.member(1).node.status;
  const stray = (from: number, to: number, claimed: number) =>
    cluster.deliver(
      to,
      encodeAppend({ cluster: CLUSTER, from, to, term: claimed }, { prevIndex: 2, prevTerm: claimed }),
    );
  for (const from of [...cluster.ids, 9]) {
    for (let round = 0; round < 10; round++) {
      for (const to of cluster.ids) stray(from, to, term + 1);
      await cluster.sleep(50);
    }
  }
  cluster.isolated.add(3);
  for (let round = 0; round < 20; round++) {
    stray(9, 3, term + 9);
    if (round % 10 === 9) stray(1, 3, term + 9);
    await cluster.sleep(50);
  }
  cluster.isolated.clear();
  await restoration.add(1, "late");
  expect(await cluster.settle(restoration.member(3).queries.lines())).toHaveLength(3);
  expect(cluster.failures).toEqual([]);
});
