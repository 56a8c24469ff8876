/** Members whose platforms compute other values, and the resync that mends them. */

import { describe, expect, it, vi } from "vitest";
import { Header, MessageKind } from "../../../../host/core/abi.js";
import { defineMachine, type Machine } from "../../../../host/index.js";
import { describePlatforms } from "../../../../host/replica/cluster/platforms.js";
import { mergeOrders } from "../../../../host/replica/divergence/resync.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { never, shop } from "../faulty-code/shop.js";
import { durableJournal, ledgers } from "../machines.js";
import { Deployment } from "../upgrades/deployment.js";

type Notes = { lines: string[] };

/** Each member computes `stamp` with its release of Node. */
class Cluster extends Deployment {
  readonly releases = new Map<number, number>();

  programOf(id: number, more: { version?: number; previous?: Machine } = {}): Machine {
    const stamp = ({ lines }: Notes, isReturned: boolean) => {
      lines.push(`${this.releases.get(id)}`);
      return isReturned ? lines.at(-1) : undefined;
    };
    return defineMachine({
      name: "notes",
      initial: (): Notes => ({ lines: [] }),
      commands: { stamp, add: ({ lines }: Notes, line: string) => lines.push(line) },
      queries: { lines: ({ lines }) => lines.join() },
      ...more,
    }) as Machine;
  }

  async run(
    id: number,
    release = this.releases.get(id) ?? 22,
    more: { contact?: number; replaces?: number } = {},
  ): Promise<void> {
    this.releases.set(id, release);
    const platform = { runtime: `Node ${release}`, processor: "x64" };
    await this.start(this.programOf(id), id, { runtime: { ...this.runtime, platform }, ...more });
  }

  resync(from: number, through = from) {
    return this.settle((this.member(through) as unknown as RunningReplica).operations.resync(from, 20_000));
  }

  async expectMended(lines: string): Promise<void> {
    const isMended = (replica: unknown) => {
      const { isReady, id, node, operations } = replica as RunningReplica;
      return isReady && !node.health.corruption && !operations.parts.record.facts.resync?.unsaved.includes(id);
    };
    await this.until(() => [...this.running.values()].every(isMended));
    expect(await this.queryAll("lines")).toEqual([...this.running.keys()].map(() => lines));
  }
}

async function split(releases: readonly number[], isReturned = true): Promise<Cluster> {
  const cluster = new Cluster(releases.length);
  for (const [at, release] of releases.entries()) await cluster.run(at + 1, release);
  await cluster.until(() => cluster.versions.every((version) => version === 1));
  await cluster.command(1, "stamp", isReturned);
  await cluster.until(() => cluster.ids.every((id) => cluster.member(id).node.health.corruption));
  return cluster;
}

describe("a notice of a difference", () => {
  it("names the platforms and the command, and does not blame the program", async () => {
    const cluster = await split([22, 24, 24]);
    expect(cluster.told).toContain("different outcomes");
    for (const notice of cluster.notices)
      expect(notice).toMatch(
        /: the platforms differ \(Node 22 on member 1 and Node 24 on members 2, 3\).*resync --from/,
      );
  });

  it("remembers them after the rolling upgrade has ended", async () => {
    const cluster = await split([22, 22, 24], false);
    for (const id of [1, 2]) await cluster.stop(id).then(() => cluster.run(id, 24));
    await cluster.sleep(1000);
    cluster.releases.set(3, 0);
    await cluster.command(1, "stamp", true);
    await cluster.until(() => cluster.told.includes("the platforms differed until a restart (Node 24 on members 1, 3"));
  });

  it("does not blame the edited program of a member that was removed", async () => {
    const cluster = new Cluster(3);
    for (const id of [1, 2]) await cluster.run(id, 20 + 2 * id);
    const program = cluster.programOf(3);
    await cluster.start({ ...program, commands: { ...program.commands, add: () => 0 } }, 3);
    await cluster.until(() => cluster.told.includes("different source text"));
    await cluster.crash(3);
    await cluster.remove(3);
    await cluster.sleep(1000);
    await cluster.command(1, "stamp", true);
    await cluster.sleep(1000);
    expect(cluster.told).toMatch(/different outcomes on members 1, 2: the platforms differ/);
  });

  it("names only the parts that differ", () => {
    const one = { runtime: "Node 24", processor: "x64", database: "SQLite 3.52" };
    const describeBoth = (other: typeof one) => describePlatforms(new Map([[2, other]]).set(1, one));
    expect(describeBoth(one)).toBe("");
    expect(describeBoth({ ...one, processor: "arm64", database: "SQLite 3.53" })).toBe(
      "x64 on member 1 and arm64 on member 2; SQLite 3.52 on member 1 and SQLite 3.53 on member 2",
    );
  });
});

describe("resync", () => {
  it.each([
    { releases: [22, 24, 24], differing: [2, 3] },
    { releases: [22, 22, 24], differing: [3] },
    { releases: [22, 24, 26], differing: [2, 3] },
    { releases: [22, 24], differing: [2] },
  ])("gives members with $releases the state of the first, for good", async ({ differing, releases }) => {
    const cluster = await split(releases);
    expect(await cluster.resync(1, 2)).toMatchObject({ differing });
    await cluster.expectMended("22");
    expect(cluster.told.match(/now has the state of member 1/g)).toHaveLength(differing.length);

    cluster.notices.length = 0;
    await cluster.command(2, "add", "a");
    await cluster.crash(...cluster.ids);
    for (const id of cluster.ids) await cluster.run(id, 30);
    await cluster.run(9, 30, { contact: 1 });
    await cluster.expectMended("22,a");
    expect([cluster.told, cluster.failures]).toEqual(["", []]);
  });

  it("can still choose a member that has missed commands while the others, which differ, restarted", async () => {
    const cluster = await split([22, 24, 24]);
    await cluster.sleep(1000);
    await cluster.stop(1);
    await cluster.command(2, "stamp", true);
    await cluster.stopAll();
    for (const id of [2, 3, 1]) await cluster.run(id);
    await cluster.sleep(2000);
    await cluster.resync(1);
    await cluster.expectMended("22,22");
    expect(cluster.disks.get(1)?.record).toContain('"differingPeers":[]');
  });

  it("keeps the state of an outvoted source that is stopped before it has saved it", async () => {
    const cluster = await split([22, 24, 24]);
    vi.spyOn(cluster.member(1).node, "renewSnapshot").mockRejectedValue(new Error("the disk is busy"));
    await cluster.resync(1);
    await cluster.stop(1);
    await cluster.run(1, 24);
    await cluster.expectMended("22");
  });

  it("keeps the state of an outvoted source that is stopped before it is chosen", async () => {
    const cluster = await split([22, 24, 24]);
    await cluster.until(() => cluster.member(1).node.isCorrupt);
    await cluster.stop(1);
    await cluster.run(1, 24);
    await cluster.resync(1);
    await cluster.expectMended("22");
  });

  it("leaves no snapshot of the old state to fall back on", async () => {
    const cluster = await split([22, 24, 24]);
    await cluster.settle(cluster.member(2).node.snapshot());
    await cluster.command(2, "add", "a");
    await cluster.resync(1);
    await cluster.expectMended("22,a");
    expect(await cluster.disks.get(2)?.snapshots.open()).toHaveLength(1);
  });

  it("lets a version be activated that the difference has barred", async () => {
    const cluster = await split([22, 22, 24]);
    for (const id of cluster.ids)
      await cluster.roll(cluster.programOf(id, { version: 2, previous: cluster.programOf(id) }), id);
    await cluster.until(() => /waits, because members differ.*resync --from/.test(cluster.told));
    await cluster.resync(1);
    await cluster.crash(3);
    await cluster.start(cluster.programOf(3, { version: 2, previous: cluster.programOf(3) }), 3);
    await cluster.until(() => cluster.versions.every((version) => version === 2));
    await cluster.expectMended("22");
  });

  it.each([0, 3, 8, 20, 50, 100, 200])("survives a crash of all members after %i ms", async (ms) => {
    const cluster = await split([22, 24, 24]);
    const { operations } = cluster.member(1) as unknown as RunningReplica;
    operations.resync(1, 1000).catch(() => undefined);
    await cluster.until(() => [...cluster.disks.values()].some(({ record }) => record?.includes('"resync"')));
    await cluster.sleep(ms);
    await cluster.crash(1, 2, 3);
    for (const id of [3, 2, 1]) await cluster.run(id);
    await cluster.expectMended("22");
  });

  it("mends a majority that stops at every start, because its replay has other outcomes", async () => {
    const cluster = await split([22, 24, 24]);
    await cluster.crash(2, 3);
    for (const id of [2, 3]) {
      await cluster.run(id, 26);
      await cluster.until(() => cluster.failures.length === id - 1);
    }
    expect(cluster.failures[0]?.message).toMatch(/another outcome.*resync --from.*Node 26 on member 2/);
    await cluster.until(() => cluster.member(1).leader === 0);
    expect(await cluster.resync(1)).toMatchObject({ differing: [2, 3] });
    for (const id of [2, 3]) await cluster.run(id);
    await cluster.expectMended("22");
    expect(cluster.failures).toHaveLength(2);
  });

  it("can be given another source when the first is lost", async () => {
    const cluster = await split([22, 24, 26]);
    cluster.drops = (from, _, bytes) => from === 1 && Buffer.from(bytes).includes("sessions");
    await cluster.resync(1);
    await cluster.crash(1);
    await cluster.sleep(2000);
    expect(cluster.member(2).unreadyReason).toBe("member 2 is copying the state of member 1");
    await cluster.resync(3, 2);
    await cluster.expectMended("26");
    await cluster.run(1);
    await cluster.expectMended("26");
  });

  it("refuses a source that is unknown or down, and changes nothing if all agree", async () => {
    const cluster = await split([22, 22, 24]);
    await expect(cluster.resync(7, 1)).rejects.toThrow("the cluster has no member 7");
    await cluster.resync(1);
    await cluster.expectMended("22");
    expect(await cluster.resync(3)).toMatchObject({ differing: [] });
    await cluster.stop(3);
    await expect(cluster.resync(3, 1)).rejects.toThrow("member 3 does not respond");
  });

  it("copies a durable store without a digest to all other members, while commands go on", async () => {
    const [cluster, ledgerOf] = [new Cluster(3), ledgers()];
    await cluster.startAll(durableJournal(ledgerOf));
    await cluster.command(1, "add", "a");
    cluster.faults = 3;
    ledgerOf(2).lines.unshift("stray");
    const adding = Promise.all(["b", "c"].map((line) => cluster.member(3).commands["add"]?.(line)));
    expect(await cluster.resync(2)).toMatchObject({ differing: [1, 3] });
    await cluster.settle(adding);
    await cluster.until(() => cluster.told.match(/now has the state/g)?.length === 2);
    expect(await cluster.queryAll("lines")).toEqual(new Array(3).fill(["stray", "a", "b", "c"]));
  });

  it("reports the progress of a slow copy, while its source says that it prepares a snapshot", async () => {
    async function* snapshot({ file }: { file: object }, resume: () => void) {
      const bytes = Buffer.from(JSON.stringify(file).padEnd(1 << 19));
      resume();
      yield bytes;
      await new Promise((done) => setTimeout(done, 12_000));
    }
    const cluster = new Cluster(2);
    await cluster.startAll(shop(ledgers(), never, { snapshot }));
    await cluster.command(1, "add", "a");
    await cluster.resync(2);
    await cluster.until(() => /member 1 is copying the state of member 2: 0\.\d MiB received/.test(cluster.told));
    const { admin } = (cluster.member(2) as unknown as RunningReplica).operations;
    expect(await admin.send(2, { kind: "view" }, 1000)).toMatchObject({ snapshotActivity: "preparing a snapshot" });
    await cluster.sleep(20_000);
    expect((await admin.send(2, { kind: "view" }, 1000)).snapshotActivity).toBeUndefined();
  });

  it("spreads the later order, and the progress of equal ones", () => {
    const order = { term: 2, number: 1, from: 1, unsaved: [1, 2, 3], differing: [2, 3] };
    expect(mergeOrders(order, { ...order, term: 1, number: 5 })).toBe(order);
    expect(mergeOrders({ ...order, unsaved: [2, 3] }, { ...order, unsaved: [1, 3] }).unsaved).toEqual([3]);
  });
});

it("a member copies another peer if the source is removed during an attempt", async () => {
  const cluster = await split([22, 22, 22, 22, 24]);
  const leader = () => [...cluster.running.values()].find(({ isLeader }) => isLeader) as unknown as RunningReplica;
  await cluster.crash(5);
  await cluster.sleep(2000);
  const source = leader().id === 1 ? 2 : 1;
  await cluster.resync(source);
  await cluster.sleep(2000);
  await cluster.crash(source);
  await cluster.run(5);
  await cluster.sleep(3000);
  const { node } = leader();
  await cluster.settle(node.reconfigure(node.members().filter(({ id }) => id !== source)));
  await cluster.sleep(5000);
  expect(await cluster.queryAll("lines")).toEqual(["22", "22", "22", "22"]);
});

it("a member that joins later copies the source, although that leader still has the old entries in memory", async () => {
  const cluster = await split([22, 24], false);
  const source = cluster.member(1).isLeader ? 1 : 2;
  const lines = `${cluster.releases.get(source)}`;
  await cluster.resync(source);
  await cluster.expectMended(lines);
  await cluster.run(3, 26, { contact: source });
  await cluster.expectMended(lines);
});

describe("a resync that meets another change", () => {
  it.each([1, 2])("yields to the order of a majority, if a member that is cut off gave it %i times", async (times) => {
    const cluster = await split([22, 22, 24]);
    await cluster.isolate(3);
    for (let time = 0; time < times; time++) await cluster.resync(3);
    await cluster.resync(1);
    await cluster.sleep(2000);
    cluster.isolated.clear();
    await cluster.sleep(2000);
    await cluster.expectMended("22");
    expect(cluster.told).toContain("the resync from member 3 is dropped");
  });

  it("ends with the member that has given it, if that is removed before it has told anybody", async () => {
    const cluster = await split([22, 22, 24]);
    await cluster.isolate(3);
    await cluster.resync(3);
    const { monitor } = (cluster.member(3) as unknown as RunningReplica).operations["guards"];
    await cluster.remove(3);
    cluster.isolated.clear();
    // Its next regular poll might come only after it has learned of its removal.
    expect(await cluster.settle(monitor.poll(1))).toMatchObject({ resync: { number: 0 } });
    await cluster.sleep(2000);
    expect(cluster.told).not.toContain("takes the state");
  });

  it("names a member that has joined while the order was given elsewhere", async () => {
    const cluster = await split([22, 22, 24]);
    await cluster.isolate(3);
    await cluster.run(4, 22, { contact: 1 });
    await cluster.resync(3);
    cluster.isolated.clear();
    await cluster.sleep(2000);
    expect(cluster.told).toContain("the resync from member 3 leaves out member 4");
    await cluster.resync(3);
    await cluster.expectMended("24");
  });

  it("gives its source's state to a member that joins before the source has saved it", async () => {
    const [cluster, ledgerOf] = [new Cluster(2), ledgers()];
    const [{ id, node }] = await cluster.startAll(durableJournal(ledgerOf));
    await cluster.command(id, "add", "a");
    ledgerOf(id).lines.unshift("stray");
    const renew = vi.spyOn(node, "renewSnapshot").mockRejectedValue(new Error("the disk is busy"));
    await cluster.resync(id);
    const joining = cluster.open(durableJournal(ledgerOf), 3, { contact: id });
    await cluster.sleep(2000);
    renew.mockRestore();
    await cluster.settle(joining);
    await cluster.until(() => [...cluster.running.values()].every(({ isReady }) => isReady));
    expect(await cluster.queryAll("lines")).toEqual(new Array(3).fill(["stray", "a"]));
  });

  it("gives all members one state if its source is removed before any has a copy", async () => {
    const cluster = await split([22, 24, 26]);
    cluster.drops = (from, _, bytes) => from === 1 && Buffer.from(bytes).includes("sessions");
    await cluster.resync(1);
    await cluster.crash(1);
    await cluster.remove(1);
    await cluster.sleep(2000);
    expect(cluster.told).toContain("member 2 keeps its state");
    await cluster.expectMended("24");
    expect(cluster.told).not.toContain("now has the state of member 1");
  });

  it("can be given another source after the first is removed, while a member is down", async () => {
    const cluster = await split([22, 24, 26, 26, 26]);
    cluster.drops = (from, _, bytes) => from === 1 && Buffer.from(bytes).includes("sessions");
    await cluster.resync(1);
    await cluster.crash(1, 5);
    await cluster.remove(1);
    await cluster.sleep(2000);
    await cluster.resync(2);
    await cluster.sleep(4000);
    expect(cluster.told.match(/now has the state of member 2/g)).toHaveLength(2);
    // The comparison that lifts the verdict first waits for the member that is down.
    await cluster.until(() => cluster.member(2).isReady);
    expect(await cluster.queryAll("lines")).toEqual(["24", "24", "24"]);
  });

  it("waits for the only copy of a removed source, while that is being saved", async () => {
    const cluster = await split([22, 24, 26]);
    const renew = vi.spyOn(cluster.member(3).node, "renewSnapshot").mockRejectedValue(new Error("the disk is full"));
    await cluster.isolate(2);
    await cluster.resync(1);
    await cluster.until(() => renew.mock.calls.length > 0);
    await cluster.crash(1);
    cluster.isolated.clear();
    await cluster.remove(1);
    await cluster.sleep(3000);
    renew.mockRestore();
    await cluster.expectMended("22");
  });
});

it("an outvoted leader lets a new member replace the lost source of a resync", async () => {
  const cluster = await split([22, 22, 24]);
  cluster.drops = (from, _, bytes) => from === 1 && Buffer.from(bytes).includes("sessions");
  // Member 2 misses an entry and the comparison. So it loses the election, and waits for a copy too.
  await cluster.isolate(2);
  await cluster.command(1, "add", "a");
  await cluster.resync(1);
  await cluster.crash(1);
  cluster.isolated.clear();
  await cluster.sleep(3000);
  expect(cluster.member(3).node).toMatchObject({ isLeader: true, isCorrupt: true });
  await cluster.run(4, 26, { contact: 3, replaces: 1 });
  await cluster.expectMended("22,a");
  expect(cluster.told).toContain("member 2 keeps its state");
});

it.each([false, true])(
  "a member that waits for a lost source takes the leader's snapshot (behind one of its own: %s)",
  async (takesSnapshot) => {
    const cluster = new Cluster(3);
    for (const id of cluster.ids) await cluster.run(id);
    await cluster.until(() => cluster.versions.every((version) => version === 1));
    await cluster.command(3, "add", "old");
    await cluster.isolate(3);
    // The leader keeps 2 MiB of entries in memory, and would send those instead of a snapshot.
    const added = Array.from({ length: 30 }, (_, at) => `${at}`.padEnd(100_000));
    for (const line of added) await cluster.command(1, "add", line);
    await cluster.resync(1);
    await cluster.sleep(1000);
    await cluster.crash(1);
    cluster.drops = (_from, _to, bytes) => bytes[Header.kind] === MessageKind.INSTALL_SNAPSHOT;
    cluster.isolated.clear();
    const { node, queries } = cluster.member(3);
    await cluster.until(() => cluster.told.includes("member 3 takes the state of member 1"));
    if (takesSnapshot) node.snapshot().catch(() => undefined);
    await cluster.sleep(1000);
    const reading = queries["lines"]?.(undefined, { consistency: "local", timeout: 60_000 });
    const onRead = vi.fn();
    void Promise.resolve(reading).then(onRead);
    cluster.drops = () => false;
    await cluster.command(2, "add", "last");
    expect(onRead).not.toHaveBeenCalled();
    await cluster.remove(1);
    const lines = ["old", ...added, "last"].join();
    await cluster.expectMended(lines);
    expect(onRead).toHaveBeenCalledWith(lines);
  },
);
