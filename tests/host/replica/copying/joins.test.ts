/** Members that join while something else goes wrong. */

import { describe, expect, it, onTestFinished, vi } from "vitest";
import { sleep } from "../../../../host/base/runtime.js";
import { MemberRole } from "../../../../host/core/abi.js";
import { defineMachine, type Machine, MemorySnapshotStore, type Replica } from "../../../../host/index.js";
import { StateTransfer } from "../../../../host/replica/copying/state-transfer.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { journal } from "../machines.js";
import { Bundled } from "../upgrades/bundled.js";
import { Copies, type Store } from "./copies.js";

/** Version 2, whose migration passes each member's rehearsal and fails at the activation. */
function failingUpgrade(cluster: Copies, onFailure = (_id: number): unknown => undefined): Machine {
  const rehearsed = new Set<number>();
  const migrate = async ({ id }: Store) => {
    if (!rehearsed.has(id)) return void rehearsed.add(id);
    await onFailure(id);
    throw new Error("a service is unavailable");
  };
  return cluster.shop({ version: 2, previous: cluster.shop(), migrate });
}

describe("a new member with edited code does not replay the log", () => {
  /** Its command has the same outcome, and another effect. */
  const edited = (cluster: Copies) =>
    cluster.shop({ commands: { add: ({ added }: Store, line: string) => added.push("edited") && line } });

  /** Member 2 joins while the founder, which has been restarted, takes no snapshots. */
  async function joinInVain(hasOldSnapshot: boolean) {
    const cluster = new Copies(1);
    const source = { isBusy: false };
    const snapshot = ({ file }: Store) => {
      if (source.isBusy) throw new Error("the database is busy");
      return [Buffer.from(JSON.stringify(file))];
    };
    const [founder] = await cluster.startAll(cluster.shop());
    if (hasOldSnapshot) await cluster.settle(founder.node.snapshot());
    await cluster.command(1, "add", "first");
    await cluster.stop(1);
    await cluster.startAll(cluster.shop({ snapshot }));
    source.isBusy = true;
    const joiner = await cluster.start(edited(cluster), 2, { contact: 1 });
    await cluster.sleep(500);
    return { cluster, joiner, source };
  }

  it("if its copy is refused", async () => {
    const cluster = new Copies(1);
    await cluster.found(cluster.shop());
    const receive = vi.spyOn(StateTransfer.prototype, "receive").mockResolvedValueOnce(false);
    onTestFinished(() => receive.mockRestore());
    await cluster.start(edited(cluster), 2, { contact: 1 });
    expect(await cluster.linesOf(2)).toEqual(["first"]);
    expect(cluster.told).toContain("member 2 waits for a member that can send its state");
  });

  it("after a crash between the leader's snapshot and its copy", async () => {
    const { cluster, source } = await joinInVain(true);
    await cluster.crash(2);
    source.isBusy = false;
    await cluster.start(edited(cluster), 2, { contact: 1 });
    expect(await cluster.linesOf(2)).toEqual(["first"]);
  });

  it("if it is elected before its copy", async () => {
    const { cluster, joiner, source } = await joinInVain(false);
    // Only member 2 has the first entry of its term, so only it can be elected again.
    cluster.drops = (from) => from === 2 && joiner.isLeader;
    cluster
      .member(1)
      .node.transfer(2)
      .catch(() => undefined);
    await cluster.until(() => joiner.isLeader);
    await cluster.sleep(20);
    await cluster.crash(2);
    [cluster.drops, source.isBusy] = [() => false, false];
    await cluster.start(edited(cluster), 2, { contact: 1 });
    expect(await cluster.linesOf(2)).toEqual(["first"]);
  });

  it("on the word of another new member, which has only the leader's old snapshot", async () => {
    const { cluster } = await joinInVain(true);
    await cluster.start(edited(cluster), 3, { contact: 1 });
    await cluster.crash(1, 2, 3);
    for (const id of [2, 3]) await cluster.start(edited(cluster), id, { contact: 1 });
    await cluster.sleep(2000);
    await cluster.start(cluster.shop(), 1);
    expect([await cluster.linesOf(2), await cluster.linesOf(3)]).toEqual([["first"], ["first"]]);
  });

  it("because a resync names it as the source", async () => {
    const { cluster, source } = await joinInVain(true);
    const resync = () => cluster.settle((cluster.member(1) as unknown as RunningReplica).operations.resync(2, 5000));
    await expect(resync()).rejects.toThrow("member 2 cannot send its state, because it has none yet");
    source.isBusy = false;
    expect(await cluster.linesOf(2)).toEqual(["first"]);
    expect(await resync()).toMatchObject({ number: 1, from: 2 });
  });

  it("because the only member with a state leaves", async () => {
    const { cluster, source } = await joinInVain(false);
    await expect(cluster.settle(cluster.member(1).leave({ timeout: 1000 }))).rejects.toThrow("has copied its state");
    source.isBusy = false;
    await cluster.settle(cluster.member(1).leave());
    expect(await cluster.linesOf(2)).toEqual(["first"]);
  });

  it.each(["no", "an old"])("because its source leaves while it is down, with %s snapshot", async (kind) => {
    const { cluster, source } = await joinInVain(kind !== "no");
    await cluster.crash(2);
    const leaving = cluster.member(1).leave();
    await cluster.sleep(1000);
    await cluster.start(edited(cluster), 2, { contact: 1 });
    await cluster.sleep(2000);
    source.isBusy = false;
    await cluster.settle(leaving);
    expect(await cluster.linesOf(2)).toEqual(["first"]);
  });

  it("because both members with a state leave at once", async () => {
    const cluster = new Copies(2);
    const snapshot = () => expect.unreachable("the database is busy");
    await cluster.found(cluster.shop(), cluster.shop({ snapshot }));
    await cluster.start(edited(cluster), 3, { contact: 1 });
    const leaving = cluster.ids.map((id) => cluster.member(id).leave({ timeout: 2000 }));
    const results = await cluster.settle(Promise.allSettled(leaving));
    expect(results.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
  });
});

it("the source of a resync leaves only when its state is copied", async () => {
  const cluster = new Copies(2);
  const add = ({ added, id }: Store) => void added.push(`of member ${id}`);
  async function* snapshot({ file }: Store) {
    await cluster.wait(1500);
    yield Buffer.from(JSON.stringify(file));
  }
  await cluster.startAll(cluster.shop({ commands: { add }, snapshot }));
  await cluster.command(1, "add");
  await cluster.settle((cluster.member(1) as unknown as RunningReplica).operations.resync(1, 5000));
  await cluster.settle(cluster.member(1).leave());
  expect(await cluster.linesOf(2)).toEqual(["of member 1"]);
});

it("a member that has joined can be the source of a resync while its restart waits for a leader", async () => {
  const cluster = new Copies(1);
  await cluster.found(cluster.shop());
  await cluster.start(cluster.shop(), 2, { contact: 1 });
  await cluster.linesOf(2);
  await cluster.stop(2);
  await cluster.stop(1);
  const alone = (await cluster.start(cluster.shop(), 2, { contact: 1 })) as unknown as RunningReplica;
  expect(await cluster.settle(alone.operations.resync(2, 5000))).toMatchObject({ from: 2, differing: [1] });
});

it("the only member without a wrong previous leaves only when its state is copied", async () => {
  const cluster = new Copies(3);
  await cluster.startAll(cluster.shop());
  await cluster.roll(cluster.shop({ version: 2, previous: cluster.shop({ commands: { add: () => 0 } }) }), 1, 2);
  await cluster.command(3, "add", "first");
  await cluster.sleep(1000);
  await expect(cluster.settle(cluster.member(3).leave({ timeout: 1000 }))).rejects.toThrow("has copied its state");
  await cluster.roll(cluster.shop(), 1);
  await cluster.settle(cluster.member(3).leave());
  expect(await cluster.linesOf(1)).toEqual(["first"]);
});

it("a new member passes over a cancelled activation after a crash before its first snapshot", async () => {
  const cluster = new Copies(3);
  const upgrade = failingUpgrade(cluster);
  await cluster.found(cluster.shop(), upgrade, () => ({ capacity: { keepEntries: 1000 } }));
  await cluster.until(() => cluster.told.match(/It had passed its rehearsal/g)?.length === 3);
  const snapshots = new MemorySnapshotStore();
  vi.spyOn(snapshots, "begin").mockImplementation(() => expect.unreachable("the disk is full"));
  await cluster.start(upgrade, 4, { contact: 1, snapshots });
  await cluster.linesOf(4);
  await cluster.crash(4);
  await cluster.start(upgrade, 4, { contact: 1 });
  expect([await cluster.linesOf(4), cluster.versions]).toEqual([["first"], [1, 1, 1, 1]]);
});

it.each(["no", "an old"])("a successor ends the wait for a lost member's migration, with %s snapshot", async (kind) => {
  const cluster = new Copies(3);
  const upgrade = failingUpgrade(cluster, (id) => id === 3 && cluster.wait(20).then(() => cluster.isolated.add(3)));
  const replicas = await cluster.startAll(cluster.shop());
  if (kind !== "no") await cluster.settle(Promise.all(replicas.map(({ node }) => node.snapshot())));
  await cluster.command(1, "add", "first");
  await cluster.stop(1, 2, 3);
  await cluster.startAll(upgrade);
  await cluster.until(() => cluster.told.includes("Commands wait for its result on member 3"));
  await cluster.start(upgrade, 4, { contact: 1, replaces: 3 });
  expect([await cluster.linesOf(4), cluster.member(4).version]).toEqual([["first"], 1]);
  expect(await cluster.command(1, "add", "later")).toBe("later");
});

it("a successor ends the wait for the lost source of a resync, although the others have restarted", async () => {
  const cluster = new Copies(3);
  const replicas = await cluster.startAll(cluster.shop());
  await cluster.settle(Promise.all(replicas.map(({ node }) => node.snapshot())));
  await cluster.command(1, "add", "first");
  await cluster.sleep(100);
  await cluster.crash(1, 2, 3);
  const resync = { term: 1, number: 1, from: 3, differing: [1, 2], unsaved: [1, 2, 3] };
  for (const id of [1, 2]) await cluster.editRecord(id, { resync });
  await cluster.settle(Promise.all([1, 2].map((id) => cluster.open(cluster.shop(), id))));
  await cluster.start(cluster.shop(), 4, { contact: 1, replaces: 3 });
  expect(await cluster.linesOf(4)).toEqual(["first"]);
});

it("a successor whose promotion is dropped after its restart is not ready until it is promoted again", async () => {
  const cluster = new Copies(5);
  const isVoterOn = (replica: Replica | undefined) => ((replica?.node.roles(6) ?? 0) & MemberRole.VOTER) !== 0;
  await cluster.startAll(cluster.shop());
  await cluster.stop(5);
  const first = await cluster.leader();
  const others = [1, 2, 3, 4].filter((id) => id !== first.id);
  const options = { contact: others[0] as number, replaces: 5 };
  let successor: Replica | undefined;
  cluster.onCreated = (replica) => (successor = replica);
  cluster.drops = (from, to) => from === first.id && to !== 6 && isVoterOn(first);
  cluster.open(cluster.shop(), 6, options).catch(() => undefined);
  await cluster.until(() => isVoterOn(successor));
  await cluster.sleep(20);
  await cluster.settle(Promise.all([successor?.node.stop(), first.node.stop()]));
  await cluster.settle(Promise.resolve(successor?.stop()));
  await cluster.stop(first.id);
  cluster.drops = () => false;
  const leader = await cluster.leader();
  await cluster.start(cluster.shop(), first.id);
  const restarted = await cluster.start(cluster.shop(), 6, options);
  await cluster.until(() => restarted.isReady);
  expect(isVoterOn(leader)).toBe(true);
  await cluster.until(() => leader.node.roles(5) === 0);
});

describe("members that have joined earlier", () => {
  const list = (more = {}) =>
    defineMachine({
      name: "list",
      initial: (): string[] => [],
      commands: { add: (lines: string[], line: string) => lines.push(line) },
      queries: { lines: (lines: string[]) => lines },
      ...more,
    }) as Machine;

  async function grow(): Promise<Copies> {
    const cluster = new Copies(1);
    await cluster.startAll(list());
    for (const id of [2, 3]) await cluster.start(list(), id, { contact: 1 });
    await cluster.sleep(1000);
    return cluster;
  }

  it("serve without the founder, although a power failure has taken their outcomes", async () => {
    const cluster = await grow();
    await cluster.command(1, "add", "first");
    await cluster.crash(1, 2, 3);
    cluster.outcomes.clear();
    for (const id of [2, 3]) await cluster.start(list(), id, { contact: 1 });
    expect(await cluster.command(2, "add", "second")).toBe(2);
  });

  it("do not hold up a new version without previous, although they have run no command", async () => {
    const cluster = await grow();
    await cluster.stop(3);
    await cluster.command(1, "add", "first");
    await cluster.stop(1, 2);
    const next = list({ version: 2, migrate: (lines: string[]) => lines });
    await cluster.settle(Promise.all([1, 2, 3].map((id) => cluster.open(next, id, id === 1 ? {} : { contact: 1 }))));
    await cluster.sleep(3000);
    expect(cluster.versions).toEqual([2, 2, 2]);
  });
});

it("a leader that is still replaying its log refuses no member for its bundle, but names its doubt", async () => {
  const cluster = new Bundled(2);
  const earlier = { ...journal, bundle: "a" } as Machine;
  const active = { ...earlier, bundle: "b" };
  await cluster.startAll(earlier);
  await cluster.crash(1, 2);
  await cluster.startAll(active);
  await cluster.until(() => cluster.told.includes("has activated bundle b"));
  await cluster.crash(1, 2);
  const load = () => sleep(cluster.runtime, 3000).then(() => earlier);
  const bundles = { digests: ["a", "b"], load, remove() {} };
  await cluster.settle(Promise.all(cluster.ids.map((id) => cluster.open(active, id, { bundles }))));
  await expect(cluster.start(active, 4, { contact: 1, timeout: 1500 })).rejects.toThrow(
    "the leader is still replaying its log, and so far the cluster runs",
  );
  expect((await cluster.start(active, 3, { contact: 1 })).members).toHaveLength(3);
});
