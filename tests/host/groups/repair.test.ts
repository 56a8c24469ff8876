/** Hosts of groups with damaged disks heal from each other. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { CorruptError, GroupWal } from "../../../host/index.js";
import { text } from "../../support/memory-cluster.js";
import { flipBit, GroupCluster, MEMBERS, putFile, snapshotsOf } from "./group-hosts.js";

const HOSTS = [1, 2, 3];
const GROUPS = [1, 2, 3];
let cluster: GroupCluster;

beforeEach(() => {
  cluster = new GroupCluster(GROUPS.length, {}, 512);
});

afterEach(async () => {
  await cluster.stopAll();
  expect(cluster.failures).toEqual([]);
  expect(cluster.notices.map(({ message }) => message).join()).not.toMatch(/older copy|backup|metalraft recover/);
});

/** Each group gets these in one batch, at the indexes 2 to 5. */
const commandsOf = (group: number) => ["a", "b", "c", "d"].map((name) => `command ${name} of group ${group}`);

async function begin(): Promise<void> {
  await cluster.startAll();
  await cluster.allHaveLeaders();
  for (const group of GROUPS)
    await Promise.all(commandsOf(group).map((command) => cluster.leader(group)?.propose(text(command))));
  await cluster.allQuiescent();
}

async function expectWhole(groups = GROUPS): Promise<void> {
  await cluster.until(() => groups.every((group) => cluster.applied(group).every(({ length }) => length >= 4)));
  for (const group of groups) expect(cluster.applied(group)).toEqual([...cluster.running].map(() => commandsOf(group)));
}

const healthOf = (id: number) => cluster.member(id).host.health;
const allHealthy = () => cluster.until(() => HOSTS.every((id) => healthOf(id).repairs > 0 && !healthOf(id).isDamaged));

test.each(["stop", "crash"])(
  "after a %s, three hosts that each have lost other entries of the same batches heal",
  async (how) => {
    await begin();
    for (const id of HOSTS) {
      await (how === "stop" ? cluster.stop(id) : cluster.crash(id));
      for (const group of [1, 2]) flipBit(cluster.disk(id), commandsOf(group)[id] as string);
    }
    await cluster.startAll();
    await expectWhole();
    await allHealthy();
    expect(HOSTS.map(healthOf)).toMatchObject(HOSTS.map(() => ({ damageFound: 3, repairs: 3, damagedGroups: [] })));
    expect(cluster.told("repaired", 1)).toEqual(HOSTS.map(() => expect.stringMatching(/with entry \d from node \d/)));
    expect(cluster.told("damage-found", 3)).toEqual([]);
  },
);

test("a damaged group takes no part until a peer with a copy is there, and the host's other groups do", async () => {
  await begin();
  await cluster.stopAll();
  for (const id of [1, 2]) for (const group of [1, 2]) flipBit(cluster.disk(id), commandsOf(group)[1] as string);
  for (const id of [1, 2]) await cluster.start(id);
  await expectWhole([3]);
  await cluster.until(() => cluster.told("repair-waits", 2).includes("the repair needs an answer from node 3"));
  expect([...cluster.nodes(1), ...cluster.nodes(2)].filter(({ status }) => status.running)).toEqual([]);
  expect(healthOf(1)).toMatchObject({ isDamaged: true, damagedGroups: [1, 2], groupsWithLostEntries: [] });
  await cluster.start(3);
  await expectWhole();
});

test("a host that has lost its segments gets all its groups back", async () => {
  await begin();
  await cluster.stop(2);
  const { volume } = cluster.disk(2);
  for (const name of [...volume.names.keys()]) if (name.includes("wal-")) volume.changeName({ remove: name });
  await cluster.start(2);
  await expectWhole();
});

test.each([
  ["zeros in its last sectors", (bytes: Uint8Array) => bytes.fill(0, -1024)],
  ["garbage in its last sectors", (bytes: Uint8Array) => bytes.fill(0xa5, -1024)],
  ["a segment that is cut short", (bytes: Uint8Array) => bytes.subarray(0, -1024)],
  ["no segment", () => undefined],
])("after a kill, a majority with %s heals from the third host", async (_, damage) => {
  await begin();
  for (const id of HOSTS) await cluster.crash(id);
  for (const id of [1, 2]) {
    const name = "/groups/wal-0000000001.log";
    const bytes = damage(cluster.disk(id).contents().get(name) as Uint8Array);
    cluster.disk(id).volume.changeName({ remove: name });
    if (bytes !== undefined) putFile(cluster.disk(id), name, bytes);
  }
  await cluster.startAll();
  await expectWhole();
  expect(cluster.told("repaired")).toHaveLength(2);
  expect(cluster.notices.filter(({ kind }) => kind === "entries-lost")).toEqual([]);
});

test("three hosts that each have lost another sector of one batch heal", async () => {
  await begin();
  const more = Array.from({ length: 40 }, (_, i) => `<${i}>`.padEnd(64, "."));
  await Promise.all(more.map((command) => cluster.leader(1)?.propose(text(command))));
  await cluster.allQuiescent();
  await cluster.stopAll();
  // Its beginning, its middle, and its end with the next header.
  for (const [i, command] of [more[0], more[20], more[39]].entries()) {
    const name = "/groups/wal-0000000001.log";
    const bytes = Buffer.from(
      cluster
        .disk(i + 1)
        .contents()
        .get(name) as Uint8Array,
    );
    const at = Math.min(bytes.length - 512, bytes.indexOf(command as string) - (i === 0 ? 480 : 0));
    putFile(cluster.disk(i + 1), name, bytes.fill(0xa5, at, at + 512));
  }
  await cluster.startAll();
  await cluster.until(() => cluster.applied(1).every(({ length }) => length === 44));
  expect(cluster.applied(1)).toEqual(HOSTS.map(() => [...commandsOf(1), ...more]));
});

test("a power failure of two hosts needs no repair, and not the third", async () => {
  await begin();
  for (const id of HOSTS) cluster.disk(id).hold();
  for (const group of GROUPS) cluster.leader(group)?.append(text("torn".repeat(100)));
  for (let i = 0; i < 3; i++) {
    // In real time, the held disks could seem to hang.
    for (let ticks = 0; ticks < 5; ticks++) await new Promise((resolve) => setImmediate(resolve));
    for (const id of HOSTS) cluster.disk(id).releaseOne();
  }
  for (const id of HOSTS) await cluster.crash(id);
  for (const id of [1, 2]) await cluster.start(id);
  await cluster.allHaveLeaders();
  for (const group of GROUPS) await cluster.write(1, group, "next");
  // The disks were held, and their monitors count real time. Whether a tail is torn depends on the leaders.
  expect(cluster.notices.filter(({ kind }) => kind !== "disk-hangs" && kind !== "torn-tail")).toEqual([]);
});

test("rot in the logs of all running hosts is found and repaired, and no group wakes but the damaged one", async () => {
  cluster.hasSnapshots = false;
  await begin();
  const leader = cluster.leader(1);
  for (const id of HOSTS) flipBit(cluster.disk(id), commandsOf(1)[id] as string);
  await cluster.until(() => {
    expect([...cluster.nodes(2), ...cluster.nodes(3)].every(({ status }) => status.quiescent)).toBe(true);
    return cluster.told("repaired", 1).length === HOSTS.length;
  });
  await allHealthy();
  expect(cluster.leader(1)).toBe(leader);
  await cluster.stopAll();
  cluster.notices.length = 0;
  await cluster.startAll();
  await expectWhole();
  expect(cluster.notices).toEqual([]);
});

test("rot in a snapshot of a quiescent group is found and repaired", async () => {
  await begin();
  await cluster.member(2).host.node(3)?.snapshot();
  flipBit(cluster.disk(2), "command b", "/snapshots/3/");
  await cluster.until(() => cluster.told("repaired", 3).length > 0);
  expect(cluster.disk(2).volume.damaged()).toEqual([]);
  expect(healthOf(2)).toMatchObject({ isDamaged: false, damageFound: 1, repairs: 1 });
});

test("a group without a copy stops and names its entry, and goes on without it after a recovery", async () => {
  await begin();
  await cluster.stopAll();
  for (const id of HOSTS) flipBit(cluster.disk(id), "command b of group 2");
  flipBit(cluster.disk(1), "command c of group 2");
  await cluster.startAll();
  await expectWhole([1, 3]);
  const named = /no member has an intact copy of entry 3, .* call GroupHost\.recover/;
  await cluster.until(() =>
    HOSTS.every((id) => cluster.notices.some((notice) => notice.id === id && named.test(notice.message))),
  );
  expect(healthOf(1).groupsWithLostEntries).toEqual([2]);

  const { host, wal } = cluster.member(1);
  const members = MEMBERS.slice(0, 1);
  const options = { members, snapshots: snapshotsOf(wal, 2) };
  await expect(host.recover(2, options)).rejects.toThrow("close it first");
  for (const id of HOSTS) await cluster.member(id).host.close(2);
  await expect(host.recover(9, options)).rejects.toThrow("no log of group 9");
  await expect(host.recover(2, { members: MEMBERS.slice(1) })).rejects.toThrow("do not include node 1");
  // The entry that only this host had lost comes from a peer.
  const loss = { lastIndex: 5, dropped: [{ first: 3, last: 3 }], hasLostTail: false };
  expect(await host.recover(2, { ...options, dryRun: true })).toMatchObject(loss);
  expect(healthOf(1).damagedGroups).toEqual([2]);
  expect(await host.recover(2, options)).toMatchObject(loss);
  const node = await cluster.add(cluster.member(1), 2, { members });
  await cluster.until(() => node.isLeader && node.status.applied === node.status.lastIndex);
  for (const member of MEMBERS.slice(1)) {
    await cluster.member(member.id).host.remove(2);
    await cluster.add(cluster.member(member.id), 2, { joins: true });
    await node.addMember(member, { promote: true });
  }
  await cluster.until(() => cluster.applied(2).every(({ length }) => length === 3));
  expect(cluster.applied(2)).toEqual(HOSTS.map(() => commandsOf(2).toSpliced(1, 1)));
  expect(HOSTS.filter((id) => healthOf(id).isDamaged)).toEqual([]);
});

test("a group whose removal has resolved stays removed after a power failure", async () => {
  await begin();
  await cluster.member(1).host.remove(2);
  await cluster.crash(1);
  const wal = new GroupWal({ directory: "/groups", fileSystem: cluster.disk(1).mount() });
  await wal.open();
  expect(wal.groups.toSorted()).toEqual([1, 3]);
  await wal.close();
});

test("hosts that may lack whole groups take a group for new only after their groups are confirmed", async () => {
  await begin();
  await cluster.stopAll();
  for (const id of HOSTS) {
    for (const name of ["heads", "heads.journal"]) cluster.disk(id).volume.changeName({ remove: `/groups/${name}` });
    // The first record of any group.
    const segment = cluster.disk(id).names.get("/groups/wal-0000000001.log");
    segment?.scatter({ at: 112, before: Uint8Array.of(), bytes: new Uint8Array(40).fill(0xa5) });
  }
  await cluster.startAll();
  await expectWhole();
  expect(cluster.told("repaired")).toEqual(HOSTS.map(() => expect.stringContaining("GroupHost.confirmGroups")));
  expect(HOSTS.map((id) => healthOf(id).mayLackGroups)).toEqual([true, true, true]);
  await Promise.all(HOSTS.map((id) => cluster.add(cluster.member(id), 4)));
  await cluster.until(() => /is new, .*confirmGroups/.test(cluster.told("entries-lost", 4).join()));

  for (const id of HOSTS) {
    const { host } = cluster.member(id);
    await expect(host.confirmGroups(GROUPS)).rejects.toThrow("group 4 has a node on this host");
    await expect(host.confirmGroups([-1])).rejects.toThrow(RangeError);
    await host.close(4);
    await host.confirmGroups([...GROUPS, 5]);
    await cluster.crash(id);
    // The next rebuild reads the earlier state of the log too.
    flipBit(cluster.disk(id), commandsOf(1)[id] as string);
  }
  await cluster.startAll();
  await expectWhole();
  await Promise.all(HOSTS.map((id) => cluster.add(cluster.member(id), 4)));
  await cluster.until(() => cluster.leader(4) !== undefined);
  // A listed group without records has lost them.
  expect(HOSTS.map(healthOf)).toMatchObject(HOSTS.map(() => ({ mayLackGroups: false, damagedGroups: [5] })));
});

test("a group's node whose state differs serves no reads, also after a restart, and comparisons wake no group", async () => {
  cluster.comparesStates = true;
  await begin();
  cluster.member(2).machines.get(1)?.applied.push("never proposed");
  await cluster.member(2).host.node(1)?.snapshot();
  await cluster.until(() => {
    expect(cluster.nodes(2).every(({ status }) => status.quiescent)).toBe(true);
    return (
      HOSTS.every((id) => healthOf(id).corruptGroups.includes(1)) && cluster.disk(2).names.has("/groups/corrupt-1")
    );
  });
  await cluster.stop(2);
  const { host } = await cluster.start(2);
  await expect(host.node(1)?.read("index")).rejects.toThrow(CorruptError);
  expect(host.node(2)?.isCorrupt).toBe(false);
  await host.remove(1);
  expect(cluster.disk(2).names.has("/groups/corrupt-1")).toBe(false);
});
