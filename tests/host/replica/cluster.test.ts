/** Replicas in a cluster. */

import { describe, expect, it, vi } from "vitest";
import type { ChangeEvent, LeaderEvent } from "../../../host/index.js";
import { ReplicaRecord } from "../../../host/member/directory/replica-record.js";
import { isPacket } from "../../../host/transport/requests/format.js";
import { journal } from "./machines.js";
import { VirtualCluster } from "./virtual-cluster.js";

describe("a call that finds no leader names the members", () => {
  it("that have not started", async () => {
    const cluster = new VirtualCluster(5);
    const first = await cluster.start(journal, 1);
    await cluster.start(journal, 2);
    const adding = first.commands.add("a", { timeout: 10_000 });
    await expect(cluster.settle(adding)).rejects.toThrow(/member 1 cannot reach members 3, 4, 5$/);
  });

  it("that are cut off", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, ...others] = await cluster.startAll(journal);
    await cluster.settle(leader.commands.add("a"));
    cluster.isolated.add(leader.id);
    const message = `cannot reach members ${others.map(({ id }) => id).join(", ")}`;
    await expect(cluster.settle(leader.commands.add("b", { timeout: 10_000 }))).rejects.toThrow(message);
    await expect(cluster.settle(leader.queries.lines(undefined, { timeout: 1000 }))).rejects.toThrow(message);
  });
});

describe("joining and leaving", () => {
  it("a replica joins at a follower, gets a snapshot and becomes a voter, although messages are lost", async () => {
    const cluster = new VirtualCluster(3);
    const parts = { snapshot: { entries: 10 }, capacity: { windowEntries: 64 } };
    const [leader, follower] = await cluster.startAll(journal, () => parts);
    for (let count = 0; count < 80; count++) await cluster.settle(leader.commands.add("old"));
    cluster.faults = 10;
    const joined = await cluster.start(journal, 4, { ...parts, contact: follower.id });
    expect(joined.node.status.snapshotIndex).toBeGreaterThan(0);
    expect(joined.node.roles()).toBe(leader.node.roles());
    expect(await cluster.settle(joined.commands.add("new"))).toBe(81);
  });

  it("several join at once, and all but one leave, the leader too", async () => {
    const cluster = new VirtualCluster(1);
    const [first] = await cluster.startAll(journal);
    const others = await cluster.settle(Promise.all([2, 3, 4].map((id) => cluster.open(journal, id, { contact: 1 }))));
    const [last = first] = others.splice(-1);
    await cluster.settle(Promise.all([first, ...others].map((replica) => replica.leave())));
    expect(await cluster.settle(last.commands.add("alone"))).toBe(1);
    expect(last.members).toEqual([{ id: 4, address: "virtual:4" }]);
    await expect(last.leave()).rejects.toThrow("the only voter");
  });

  it("an id that has left cannot join again without its data", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(journal);
    expect(await cluster.settle(Promise.all([follower.commands.add("last"), follower.leave()]))).toEqual([
      1,
      undefined,
    ]);
    cluster.disks.delete(follower.id);
    await expect(cluster.start(journal, follower.id, { contact: leader.id })).rejects.toMatchObject({
      name: "LostDataError",
    });
  });

  it("a replica that has left does not start again", async () => {
    const cluster = new VirtualCluster(3);
    const [, follower] = await cluster.startAll(journal);
    await cluster.settle(follower.leave());
    await expect(cluster.start(journal, follower.id)).rejects.toThrow("has left its cluster");
  });

  it("late copies of its requests do not add a replica again that has left", async () => {
    const cluster = new VirtualCluster(3);
    const [leader] = await cluster.startAll(journal);
    const requests: [number, Uint8Array][] = [];
    cluster.drops = (from, to, bytes) => {
      if (from === 4 && isPacket(bytes)) requests.push([to, new Uint8Array(bytes)]);
      return false;
    };
    const joined = await cluster.start(journal, 4, { contact: leader.id });
    await cluster.settle(joined.leave());
    for (const [to, bytes] of requests) {
      cluster.deliver(to, bytes);
      await cluster.sleep(100);
      expect(leader.node.roles(4)).toBe(0);
    }
    expect(requests.length).toBeGreaterThan(2);
  });

  it("joining ends when no leader responds", async () => {
    const cluster = new VirtualCluster(3);
    await expect(cluster.start(journal, 4, { contact: 1, timeout: 2000 })).rejects.toThrow(
      "no leader has agreed within 2000 ms",
    );
  });
});

describe("a member that lost its data", () => {
  /** Leaves members 1 and 2 with the logs of a cluster that began without member 3. Their next lists will name it. */
  async function foundWithoutThird(cluster: VirtualCluster): Promise<void> {
    const members = [1, 2].map((id) => ({ id, address: `virtual:${id}` }));
    const [one, two] = await cluster.settle(Promise.all([1, 2].map((id) => cluster.open(journal, id, { members }))));
    await cluster.settle(Promise.all([one?.commands.add("a"), two?.queries.lines()]));
    // A clean stop would store the two as the members, in a snapshot.
    for (const id of [1, 2]) await cluster.settle(cluster.member(id).node.stop());
    await cluster.stopAll();
  }

  it("is refused by members that have no leader", async () => {
    const cluster = new VirtualCluster(3);
    await cluster.settle(Promise.all((await cluster.startAll(journal)).map((replica) => replica.stop())));
    cluster.disks.delete(3);
    await cluster.start(journal, 1);
    await expect(cluster.start(journal, 3)).rejects.toThrow("member 1 knows this id with a different data directory");
  });

  it("takes no part until another member is up, and is refused then", async () => {
    const cluster = new VirtualCluster(3);
    await cluster.settle(Promise.all((await cluster.startAll(journal)).map((replica) => replica.stop())));
    cluster.disks.delete(3);
    const empty = await cluster.start(journal, 3);
    const other = await cluster.start(journal, 2);
    await cluster.settle(empty.stopped);
    await cluster.sleep(2000);
    expect(cluster.failures).toMatchObject([{ name: "LostDataError" }]);
    expect([empty.node.term, other.leader]).toEqual([0, 0]);
  });

  it("is refused by the only peer that has stored its id, after a slow write and a power failure there", async () => {
    const cluster = new VirtualCluster(3);
    let durable: string | undefined;
    // The write outlasts a request, so member 3 asks again while it is in flight.
    const write = async (text: string) => {
      if (text.includes('"3":')) await new Promise((resolve) => setTimeout(resolve, 5000));
      durable = text;
    };
    const recordWith = (text?: string) => ({ record: new ReplicaRecord({ read: () => text, write }, "journal", 2) });
    await foundWithoutThird(cluster);
    const two = await cluster.start(journal, 2, recordWith(cluster.disks.get(2)?.record));
    const three = await cluster.start(journal, 3);
    await cluster.settle(two.commands.add("needs member 3"));
    const afterPowerFailure = recordWith(durable);
    await cluster.settle(Promise.all([two.stop(), three.stop()]));
    cluster.disks.delete(3);
    await cluster.start(journal, 2, afterPowerFailure);
    await expect(cluster.start(journal, 3)).rejects.toMatchObject({ name: "LostDataError" });
  });

  it("does not keep apart two initial members that have met different runs of it", async () => {
    const cluster = new VirtualCluster(5);
    for (const initialMember of [1, 2]) {
      cluster.disks.delete(5);
      const pair = await cluster.settle(Promise.all([cluster.open(journal, initialMember), cluster.open(journal, 5)]));
      await cluster.sleep(500);
      await cluster.settle(Promise.all(pair.map((replica) => replica.stop())));
    }
    const members = [1, 2, 3].map((id) => ({ id, address: `virtual:${id}` }));
    const [one] = await cluster.settle(Promise.all(members.map(({ id }) => cluster.open(journal, id, { members }))));
    expect(await cluster.settle(one?.commands.add("a") as Promise<number>)).toBe(1);
  });

  it("is not mistaken for an initial member that comes late", async () => {
    const cluster = new VirtualCluster(3);
    await foundWithoutThird(cluster);
    await cluster.start(journal, 1);
    expect(await cluster.settle((await cluster.start(journal, 3)).commands.add("b"))).toBeGreaterThan(0);
  });
});

describe("leadership", () => {
  it("work runs on one member at a time, with rising tokens, and ends with the leadership", async () => {
    const cluster = new VirtualCluster(3);
    const replicas = await cluster.startAll(journal);
    const [leader] = replicas;
    const runs: { id: number; token: number; signal: AbortSignal }[] = [];
    const working = replicas.map((replica) =>
      replica.whileLeader((signal, token) => runs.push({ id: replica.id, token, signal })),
    );
    await cluster.until(() => runs.length === 1);
    cluster.isolated.add(leader.id);
    await cluster.until(() => runs.length === 2 && runs[0]?.signal.aborted === true);
    expect(runs[0]?.id).toBe(leader.id);
    expect(runs[1]?.token).toBeGreaterThan(runs[0]?.token ?? Number.NaN);
    expect(runs[1]?.signal.aborted).toBe(false);
    await cluster.settle(Promise.all([...replicas.map((replica) => replica.stop()), ...working]));
    expect(runs.every(({ signal }) => signal.aborted)).toBe(true);
  });

  it("work is aborted when the leader's disk fails, and not only when its files are closed", async () => {
    const cluster = new VirtualCluster(3);
    const [leader] = await cluster.startAll(journal);
    const signals: AbortSignal[] = [];
    void leader.whileLeader((signal) => signals.push(signal));
    await cluster.until(() => signals[0]);
    const { storage } = cluster.disks.get(leader.id) ?? expect.unreachable();
    vi.spyOn(storage, "close").mockImplementation(() => new Promise((resolve) => setTimeout(resolve, 5000)));
    vi.spyOn(storage, "append").mockImplementation(() => expect.unreachable("the disk has failed"));
    leader.commands.add("a").catch(() => undefined);
    await cluster.until(() => !leader.node.status.running);
    expect([signals[0]?.aborted, cluster.failures]).toEqual([true, []]);
    await cluster.until(() => cluster.failures[0]?.message.includes("the disk has failed"));
  });

  it("work that fails rejects, and work that is cancelled does not", async () => {
    const cluster = new VirtualCluster(1);
    const [replica] = await cluster.startAll(journal);
    await expect(replica.whileLeader(() => Promise.reject(new Error("broken")))).rejects.toThrow("broken");
    const controller = new AbortController();
    const work = (signal: AbortSignal) => {
      controller.abort();
      signal.throwIfAborted();
    };
    await replica.whileLeader(work, { signal: controller.signal });
  });

  it("a late listener hears of the present leader, and then of changes", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(journal);
    const events: LeaderEvent[] = [];
    const off = follower.on("leader", (event) => events.push(event));
    await cluster.settle(leader.node.transfer(follower.id));
    await cluster.sleep(10);
    off();
    await cluster.settle(follower.stop());
    expect([events[0], events.at(-1)]).toMatchObject([
      { leader: leader.id, isLeader: false },
      { leader: follower.id, isLeader: true },
    ]);
    expect(() => follower.on("lead" as never, () => undefined)).toThrow('no event "lead"');
  });
});

it("every member is told of each change", async () => {
  const cluster = new VirtualCluster(3);
  const [leader, follower] = await cluster.startAll(journal);
  const changes: ChangeEvent[] = [];
  follower.on("change", (change) => changes.push(change));
  await cluster.settle(Promise.allSettled([leader.commands.add("a"), leader.commands.refuse()]));
  await cluster.until(() => changes.length === 2);
  expect(changes).toMatchObject([
    { command: "add", input: "a", result: 1 },
    { command: "refuse", error: { message: "not today" } },
  ]);
});

it("all members learn one identity", async () => {
  const cluster = new VirtualCluster(3);
  await cluster.startAll(journal);
  await cluster.sleep(1000);
  const identities = new Set([...cluster.disks.values()].map(({ record = "" }) => JSON.parse(record).facts.identity));
  expect([...identities]).toEqual([expect.stringMatching(/^[1-9]/)]);
});

it("a joined member that restarts, follows a leader and loses it turns to its contact", async () => {
  const cluster = new VirtualCluster(3);
  await cluster.startAll(journal);
  await cluster.settle((await cluster.start(journal, 4, { contact: 1 })).stop());
  const contact = vi.fn(async () => ({ id: 1, address: "virtual:1" }));
  const joined = await cluster.start(journal, 4, { join: { address: "virtual:4", contact } });
  const later = performance.now() + 1000;
  await cluster.until(() => joined.isReady && performance.now() > later);
  expect(contact).not.toHaveBeenCalled();
  cluster.isolated.add(4);
  await cluster.until(() => contact.mock.calls.length > 0);
});
