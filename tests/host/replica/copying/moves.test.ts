/** Members that go, restart or lose their leader while a new member's copy is unfinished. */

import { describe, expect, it, vi } from "vitest";
import { defineMachine, NotReadyError } from "../../../../host/index.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { Copies, type Store } from "./copies.js";

/** A store whose snapshots take two seconds. */
function slow(cluster: Copies) {
  return {
    async *snapshot({ file }: Store, resume: () => void) {
      const bytes = Buffer.from(JSON.stringify(file));
      resume();
      await cluster.wait(2000);
      yield bytes;
    },
  };
}

describe("the only member with a state", () => {
  async function grow(...ids: number[]): Promise<Copies> {
    const cluster = new Copies(1);
    await cluster.found(cluster.shop(slow(cluster)));
    for (const id of ids) await cluster.start(cluster.shop(), id, { contact: 1 });
    return cluster;
  }

  it.each([1, 2])("is not removed by leader %i before its copy, even by force", async (leader) => {
    const cluster = await grow(2);
    if (leader === 2) {
      vi.spyOn(cluster.member(2).node, "transfer").mockResolvedValue(2);
      await cluster.settle(cluster.member(1).node.transfer(2));
    }
    for (const force of [false, true])
      await expect(cluster.orderRemoval(1, force)).rejects.toThrow("has copied the state of member 1");
    await cluster.until(() => cluster.member(2).isReady);
    await cluster.orderRemoval(1);
    await cluster.sleep(1000);
    expect(await cluster.linesOf(2)).toEqual(["first"]);
  });

  it("is replaced only after its copy", async () => {
    const cluster = await grow();
    const { members } = await cluster.start(cluster.shop(), 2, { contact: 1, replaces: 1 });
    expect([members.length, cluster.files(2).lines]).toEqual([1, ["first"]]);
  });

  it("does not exist before the first activation", async () => {
    const cluster = new Copies(3);
    cluster.onCreated = ({ node }) => void vi.spyOn(node, "catchUp").mockRejectedValue(new NotReadyError());
    for (const id of cluster.ids) await cluster.start(cluster.shop(), id);
    await cluster.sleep(2000);
    const leader = await cluster.leader();
    await cluster.orderRemoval((leader.id % 3) + 1);
    expect([leader.members.length, leader.isReady]).toEqual([2, false]);
  });

  it("can be removed if it is lost", async () => {
    const cluster = await grow(2, 3);
    await cluster.isolate(1);
    await cluster.orderRemoval(1);
    expect([(await cluster.leader()).members.length, cluster.files(2).lines]).toEqual([2, []]);
  });
});

describe("a new member", () => {
  it("waits for a copy if it loses its leader before it knows the members", async () => {
    const cluster = new Copies(3);
    const priced = (price: string) => cluster.shop({ commands: { add: ({ added }: Store) => void added.push(price) } });
    await cluster.startAll(priced("old"));
    for (let count = 0; count < 8; count++) await cluster.command(1, "add", "x".repeat(300_000));
    await cluster.sleep(500);
    await cluster.roll(priced("new"), 1, 2, 3);
    let isCut = false;
    cluster.onCreated = ({ node }) => {
      cluster.drops = (_, to) => {
        isCut ||= node.status.applied > 0 && node.roles() === 0;
        return isCut && to === 4;
      };
    };
    const joining = cluster.open(priced("new"), 4, { contact: 1 });
    await cluster.until(() => isCut);
    await cluster.sleep(2000);
    cluster.drops = () => false;
    await cluster.settle(joining);
    expect(await cluster.linesOf(4)).toEqual(Array(8).fill("old"));
  });

  it("serves a local query alone, after a restart before its first snapshot and its first command", async () => {
    const cluster = new Copies(2);
    await cluster.found(cluster.shop());
    const join = () => cluster.open(cluster.shop(slow(cluster)), 3, { contact: 1 });
    await cluster.settle(join());
    await cluster.linesOf(3);
    await cluster.crash(1, 2, 3);
    const { node, queries } = await cluster.settle(join());
    const local = Promise.resolve(queries["lines"]?.(undefined, { consistency: "local" }));
    expect([await cluster.settle(local), node.status.snapshotIndex]).toEqual([["first"], 0]);
  });

  it("restarts without previous before its first snapshot, and then takes that", async () => {
    const cluster = new Copies(2);
    const second = { version: 2, migrate() {} };
    await cluster.found(cluster.shop(), cluster.shop({ ...second, previous: cluster.shop() }));
    await cluster.until(() => cluster.versions.every((version) => version === 2));
    const join = () => cluster.start(cluster.shop({ ...second, ...slow(cluster) }), 3, { contact: 1 });
    await join();
    await cluster.command(3, "add", "second");
    await cluster.stop(3);
    const { node, queries } = await join();
    expect(node.status.snapshotIndex).toBe(0);
    const local = Promise.resolve(queries["lines"]?.(undefined, { consistency: "local" }));
    expect(await cluster.settle(local)).toEqual(["first", "second"]);
    await cluster.sleep(3000);
    expect([node.status.snapshotIndex > 0, cluster.failures]).toEqual([true, []]);
  });

  it("copies again if a crash takes its state in memory before its first snapshot", async () => {
    const cluster = new Copies(2);
    const priced = (price: string) =>
      defineMachine({
        name: "prices",
        initial: (): string[] => [],
        commands: { add: (lines) => void lines.push(price) },
        queries: { lines: (lines) => lines },
      });
    await cluster.startAll(priced("old"));
    await cluster.command(1, "add");
    await cluster.settle((cluster.member(1) as unknown as RunningReplica).operations.resync(1, 5000));
    await cluster.sleep(1000);
    cluster.onCreated = ({ node }) => void vi.spyOn(node, "snapshot").mockRejectedValue(new Error("the disk is busy"));
    const { node } = await cluster.start(priced("new"), 3, { contact: 1 });
    await cluster.linesOf(3);
    await cluster.command(3, "add");
    expect(node.status.snapshotIndex).toBe(0);
    await cluster.crash(3);
    await cluster.start(priced("new"), 3, { contact: 1 });
    expect(await cluster.linesOf(3)).toEqual(["old", "old"]);
  });
});
