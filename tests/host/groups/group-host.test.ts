/** A host of groups as a program meets it: wrong options, and calls that come while others are still at work. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import {
  DiskSnapshotStore,
  type EntryPosition,
  GroupHost,
  type GroupHostOptions,
  type GroupOptions,
  GroupWal,
  MemoryNetwork,
  MemoryTransport,
  WalStorage,
} from "../../../host/index.js";
import { QUICK, Recorder, text, until } from "../../support/memory-cluster.js";

function directory(): string {
  const made = mkdtempSync(join(tmpdir(), "metalraft-group-host-"));
  onTestFinished(() => rmSync(made, { recursive: true, force: true }));
  return made;
}

function options(place = directory()): GroupHostOptions {
  const transport = new MemoryTransport(new MemoryNetwork(), 1);
  return { cluster: 1n, id: 1, transport, wal: new GroupWal({ directory: join(place, "log") }), capacity: QUICK };
}

function group(): GroupOptions<EntryPosition> {
  return { members: [{ id: 1 }], machine: new Recorder() };
}

function made(given = options()): GroupHost<EntryPosition> {
  const host = new GroupHost<EntryPosition>(given);
  onTestFinished(() => host.stop());
  return host;
}

test.each([
  ["no log", { wal: undefined }, "wal is undefined"],
  ["the log of a single node", { wal: new WalStorage({ directory: "unused" }) }, "wal has no method storage()"],
  ["a tick of no length, at which no timer would ever fire", { tick: 0 }, "tick is 0: give ms above 0"],
  ["a tick that is no number", { tick: Number.NaN }, "tick is NaN"],
  ["a clock that is none", { clock: {} }, "clock has no method now()"],
])("a host is not made with %s", (_, wrong, message) => {
  expect(() => new GroupHost({ ...options(), ...wrong } as GroupHostOptions)).toThrow(message);
});

test("a group has a number", async () => {
  const host = made();
  await host.start();
  for (const wrong of [undefined, Number.NaN, -1, 1.5, "1", 2 ** 32] as number[]) {
    await expect(host.add(wrong, group())).rejects.toThrow("give a whole number from 0 to 4294967295");
  }
  expect(host.groups).toEqual([]);
});

describe("a host", () => {
  test("that is stopped while it starts does not start, and releases its log", async () => {
    const place = directory();
    const host = made(options(place));
    const started = expect(host.start()).rejects.toThrow("the host was stopped before it had started");
    await host.stop();
    await started;
    await made(options(place)).start();
  });

  test("refuses other members for a group than those that it began with", async () => {
    const place = directory();
    const host = made(options(place));
    await host.start();
    const node = await host.add(1, group());
    await until(() => node.isLeader);
    await node.propose(text("kept"));
    await host.stop();
    const next = made(options(place));
    await next.start();
    const grown = { ...group(), members: [{ id: 1 }, { id: 2 }] };
    await expect(next.add(1, grown)).rejects.toThrow("first started with member 1 alone, not with the members 1, 2");
    await expect(next.add(2, grown)).resolves.toBeDefined();
    const machine = new Recorder();
    await next.add(1, { ...group(), machine });
    await until(() => machine.applied.length > 0);
  });

  test("with the log of another does not start, and leaves that one alone", async () => {
    const given = options();
    const host = made(given);
    await host.start();
    const node = await host.add(1, group());
    const second = made({ ...options(), wal: given.wal });
    await expect(second.start()).rejects.toThrow("the log of the groups is already open");
    await until(() => node.isLeader);
    expect(await node.propose(text("goes on"))).toMatchObject({ term: 1 });
  });

  test("has stopped when any call to stop it resolves", async () => {
    const place = directory();
    const host = made(options(place));
    await host.start();
    await host.add(1, group());
    void host.stop();
    await host.stop();
    await made(options(place)).start();
  });

  test("takes a group again that was closed while it was added", async () => {
    const host = made();
    await host.start();
    const added = expect(host.add(3, group())).rejects.toThrow("the node was stopped before it had started");
    await host.close(3);
    await added;
    const node = await host.add(3, group());
    await until(() => node.isLeader);
    expect(await node.propose(text("a"))).toMatchObject({ term: 1 });
  });

  test("removes a group with its snapshots: a later one of its number begins anew", async () => {
    const host = made();
    await host.start();
    const snapshots = new DiskSnapshotStore({ directory: directory() });
    const node = await host.add(4, { ...group(), snapshots });
    await until(() => node.isLeader);
    await node.propose(text("old"));
    await node.snapshot();
    await host.close(4);
    await host.remove(4);
    const machine = new Recorder();
    const next = await host.add(4, { ...group(), machine, snapshots });
    await until(() => next.isLeader);
    await next.propose(text("new"));
    expect(machine.applied).toEqual(["new"]);
  });

  test("refuses a group with the snapshots of another, whose state it would load", async () => {
    const host = made();
    await host.start();
    const shared = directory();
    const snapshots = () => new DiskSnapshotStore({ directory: shared });
    await host.add(1, { ...group(), snapshots: snapshots() });
    const second = () => host.add(2, { ...group(), snapshots: snapshots() });
    await expect(second()).rejects.toThrow("has the snapshots of another node of this process");
    expect(host.groups).toEqual([1]);
    await host.close(1);
    await second();
  });
});
