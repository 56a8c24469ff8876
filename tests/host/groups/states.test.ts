/** The life of a group on one host: each call in each state, interrupted removals, and whose snapshots a store has. */

import { beforeEach, describe, expect, test, vi } from "vitest";
import { succeeds } from "../../../host/base/runtime.js";
import type { GroupState } from "../../../host/groups/states.js";
import { DiskSnapshotStore } from "../../../host/index.js";
import type { LoadedSnapshot } from "../../../host/storage/snapshot/store.js";
import { text } from "../../support/memory-cluster.js";
import { FaultyDisk } from "../storage/faulty-disk.js";
import { GroupCluster, MEMBERS, snapshotsOf } from "./group-hosts.js";

const members = MEMBERS.slice(0, 1);
let cluster: GroupCluster;

const host = () => cluster.member(1).host;
const store = (group = 1) => ({ snapshots: snapshotsOf(cluster.member(1).wal, group) });
const add = (group = 1, options = {}) =>
  cluster.add(cluster.member(1), group, { members, capacity: { keepEntries: 0 }, ...options });
const restart = () => cluster.stop(1).then(() => cluster.start(1));
const snapshotFiles = () => [...cluster.disk(1).names.keys()].filter((name) => name.endsWith(".image"));

/** The commands of group 1, which is added if it is closed. */
async function commands(): Promise<string[] | undefined> {
  const node = host().node(1) ?? (await add());
  await cluster.soon(() => node.isLeader && node.status.applied === node.status.lastIndex);
  return cluster.applied(1)[0];
}

async function fill(group = 1): Promise<void> {
  const node = await add(group);
  for (const command of ["a", "b"]) {
    await cluster.write(1, group, command);
    await node.snapshot();
  }
}

async function newestSnapshot(): Promise<LoadedSnapshot> {
  const { snapshots } = store();
  const [newest = 0] = await snapshots.open();
  return snapshots.load(newest);
}

async function save(snapshot: LoadedSnapshot, group: number): Promise<void> {
  const writer = store(group).snapshots.begin(snapshot);
  await writer.write(snapshot.image);
  await writer.commit();
}

beforeEach(async () => {
  cluster = new GroupCluster(0);
  await cluster.start(1);
  await fill();
});

const CALLS = {
  add: () => add(),
  close: () => host().close(1),
  remove: () => host().remove(1, store()),
  recover: () => host().recover(1, { members, ...store() }),
  stop: () => host().stop(),
};

async function fail(): Promise<void> {
  await host().close(1);
  const node = await add(1, { machine: { apply: () => expect.fail(), snapshot: () => [], restore: () => undefined } });
  await cluster.soon(() => node.isLeader);
  node.append(text("fatal"));
  await cluster.soon(() => cluster.failures.length > 0);
}

interface Row {
  /** Leads from a running group to the state, or to the state before `pending`. */
  readonly prepare?: () => Promise<unknown>;
  /** The call that is in flight. */
  readonly pending?: keyof typeof CALLS;
  readonly refusals?: Partial<Record<string, string>>;
}

const occupied = (message = "already has a node on this host: close it first") => ({ add: message, recover: message });
const TABLE: Record<GroupState | "not added since a restart", Row> = {
  closed: { prepare: CALLS.close },
  "not added since a restart": { prepare: restart },
  starting: { prepare: restart, pending: "add", refusals: occupied() },
  running: { refusals: occupied() },
  failed: { prepare: fail, refusals: occupied("which has stopped: close it first") },
  closing: { pending: "close" },
  removing: { pending: "remove", refusals: { recover: "has no log of group 1" } },
  recovering: { prepare: restart, pending: "recover", refusals: occupied("is being recovered") },
};

describe.each(Object.entries(TABLE))("a group that is %s", (state, { pending, prepare, refusals }) => {
  test.each(Object.entries(CALLS))("%s", async (name, call) => {
    await prepare?.();
    const [earlier, outcome] = await Promise.allSettled([pending && CALLS[pending](), call()]);
    const refusal = refusals?.[name];
    const refused = { reason: { message: expect.stringContaining(refusal ?? "") } };
    expect(outcome).toMatchObject(refusal === undefined ? { status: "fulfilled" } : refused);
    expect(earlier.status).toBe(pending === "add" && refusal === undefined ? "rejected" : "fulfilled");
    if (refusal === undefined && name !== "stop") expect(host().groups).toEqual(name === "add" ? [1] : []);

    const kept = state === "failed" ? ["a", "b", "fatal"] : ["a", "b"];
    const expected = [name, pending].includes("remove") ? [] : kept;
    if (state === "failed") await host().close(1);
    if (name !== "stop") expect(await commands()).toEqual(expected);
    await restart();
    expect(await commands()).toEqual(expected);
  });
});

test("a second removal finishes one that a power failure has interrupted at any step", async () => {
  let isDone = false;
  for (let steps = 0; !isDone; steps++) {
    await cluster.idle(5);
    cluster.disk(1).hold();
    void succeeds(CALLS.remove()).then((hasSucceeded) => (isDone = hasSucceeded));
    for (let i = 0; i < steps; i++) await cluster.idle(2).then(() => cluster.disk(1).releaseOne());
    await cluster.crash(1);
    const { wal } = await cluster.start(1);
    if (snapshotFiles().length > 0) expect([wal.groups, await commands()]).toEqual([[1], ["a", "b"]]);
    await CALLS.remove();
    expect(await commands()).toEqual([]);
    await CALLS.close().then(() => fill());
  }
});

test("a removal that cancels a start deletes the snapshots", async () => {
  await restart();
  await Promise.allSettled([add(), host().remove(1)]);
  expect(snapshotFiles()).toEqual([]);
});

test("a new group refuses the snapshots that a removal has left, and its hint leads out", async () => {
  await restart();
  await host().remove(1);
  await cluster.crash(1);
  await cluster.start(1);
  await expect(add()).rejects.toThrow("call remove(1, { snapshots })");
  await CALLS.remove();
  expect(await commands()).toEqual([]);
});

test("a group starts from a saved snapshot after a complete removal, with a warning", async () => {
  const saved = await newestSnapshot();
  await restart();
  await host().remove(1);
  await CALLS.remove();
  await save(saved, 1);
  const warn = vi.spyOn(process, "emitWarning").mockReturnValueOnce();
  expect(await commands()).toEqual(["a", "b"]);
  expect(warn.mock.lastCall?.[1]).toMatchObject({ code: "snapshots-without-log" });
});

test("the snapshots that a removal has left can be deleted before a similar group is added", async () => {
  await fill(2);
  await restart();
  await host().remove(1);
  await CALLS.remove();
  expect(await store(1).snapshots.open()).toEqual([]);
  expect(await store(2).snapshots.open()).toHaveLength(2);
});

test("directories of one name on two file systems are two stores", async () => {
  await add(2, {
    snapshots: new DiskSnapshotStore({ directory: "/snapshots/1", fileSystem: new FaultyDisk().mount() }),
  });
  expect(host().groups).toEqual([1, 2]);
  for (const command of ["a", "b"]) await cluster.write(1, 2, command);
  await restart();
  await CALLS.remove();
  expect(snapshotFiles()).toEqual([]);
});

test.each(["running", "closed", "not added since a restart"] as const)(
  "another group neither loads nor deletes the snapshots of one that is %s",
  async (state) => {
    await TABLE[state].prepare?.();
    await expect(add(2, store(1))).rejects.toThrow("a store of its own");
    await host().remove(2);
    await expect(host().remove(2, store(1))).rejects.toThrow("a store of its own");
    await restart();
    expect(await commands()).toEqual(["a", "b"]);
  },
);

test.each([true, false])("a group with a log does not delete another's snapshots (added: %s)", async (isAdded) => {
  await fill(2);
  await restart();
  if (isAdded) await add(2).then(() => cluster.write(1, 2, "c"));
  await expect(host().remove(2, store(1))).rejects.toThrow("has the snapshots of group 1");
  await host().remove(2);
  await expect(host().remove(2, store(1))).rejects.toThrow("has the snapshots of group 1");
  expect(await store(1).snapshots.open()).toHaveLength(2);
});

describe("snapshots without a log, which would fit a group that is not added yet,", () => {
  beforeEach(async () => {
    await save(await newestSnapshot(), 2);
    await restart();
  });

  test("are deleted by a removal", async () => {
    await host().remove(2, store(2));
    expect(await store(2).snapshots.open()).toEqual([]);
  });

  test("start a new group", async () => {
    vi.spyOn(process, "emitWarning").mockReturnValueOnce();
    await add(2);
    expect(cluster.member(1).machines.get(2)?.applied).toEqual(["a", "b"]);
  });
});

test("a directory is free once its group has started on another", async () => {
  await save(await newestSnapshot(), 3);
  await restart();
  await add(1, store(3));
  await host().remove(2, store(1));
  expect(await store(1).snapshots.open()).toEqual([]);
});

test("a removal deletes the record of its store", async () => {
  const records = () => [...cluster.disk(1).names.keys()].filter((name) => name.includes("snapshot-owners/"));
  expect(records()).toHaveLength(1);
  await CALLS.remove().then(CALLS.stop);
  expect(records()).toEqual([]);
});

test("a closed group does not delete the snapshots of one that has taken its empty store", async () => {
  await CALLS.remove();
  await add(2, store(1));
  await host().close(2);
  await fill().then(CALLS.close);
  await host().remove(2);
  expect(await commands()).toEqual(["a", "b"]);
});

test("a group keeps no snapshot open once it was loaded or checked", async () => {
  await restart();
  const { openFiles } = cluster.disk(1);
  await commands();
  while (!(await cluster.member(1).wal.scrubSnapshots(1)));
  expect(cluster.disk(1).openFiles).toBe(openFiles);
});

test("a command stays valid while its machine adds groups", async () => {
  const { memoryPages } = host().stats;
  const added: Promise<unknown>[] = [];
  const apply = (command: Uint8Array) => {
    for (let group = 3; group < 10; group++) added.push(add(group));
    return [...command];
  };
  const node = await add(2, { machine: { apply } });
  await cluster.soon(() => node.isLeader);
  expect(await node.propose(Uint8Array.of(7))).toEqual([7]);
  await Promise.all(added);
  expect(host().stats.memoryPages).toBeGreaterThan(memoryPages);
});
