/** Snapshots and reads, while commands and changes of the members go on. */

import { expect, it, vi } from "vitest";
import { SessionMachine } from "../../../host/index.js";
import { MemoryCluster, Recorder, text } from "../../support/memory-cluster.js";

/** Copies its state only when the first piece is taken. */
class Generating extends Recorder {
  override *snapshot(): Iterable<Uint8Array> {
    yield* super.snapshot();
  }
}

it("a generator inside sessions shows the state as of the call", () => {
  const inner = new Generating();
  const machine = new SessionMachine<unknown>(inner, { encode: () => text(""), decode: () => undefined });
  machine.apply(text("before"), { index: 1, term: 1 });
  const pieces = machine.snapshot();
  machine.apply(text("after"), { index: 2, term: 1 });
  machine.restore(Buffer.concat([...pieces]));
  expect(inner.applied).toEqual(["before"]);
});

it("a generator shows the state as of the snapshot's index, although the first write is slow", async () => {
  const cluster = new MemoryCluster(1);
  await cluster.start(1, { machine: new Generating() });
  const { node, snapshots } = await cluster.leader();
  await node.propose(text("before"));
  const begin = snapshots.begin.bind(snapshots);
  snapshots.begin = (position) => {
    const writer = begin(position);
    const write = writer.write.bind(writer);
    const applied = node.propose(text("after"));
    return Object.assign(writer, { write: (bytes: Uint8Array) => applied.then(() => write(bytes)) });
  };
  const { image } = await snapshots.load((await node.snapshot()).index);
  expect(Buffer.from(image).toString()).toMatch(/before\n$/);
});

it("a generator is closed if the store cannot begin the snapshot", async () => {
  let openCursors = 0;
  class WithCursor extends Recorder {
    override *snapshot(): Iterable<Uint8Array> {
      openCursors++;
      try {
        yield text("state");
      } finally {
        openCursors--;
      }
    }
  }
  const cluster = new MemoryCluster(1);
  await cluster.start(1, { machine: new WithCursor() });
  const { node, snapshots } = await cluster.leader();
  await node.propose(text("before"));
  vi.spyOn(snapshots, "begin").mockImplementationOnce(() => {
    throw new Error("the store is full");
  });
  await expect(node.snapshot()).rejects.toThrow("the store is full");
  expect(openCursors).toBe(0);
});

it("a read that has waited for one command does not see half of the next", async () => {
  const cluster = new MemoryCluster(1);
  await cluster.startAll();
  const { machine, node } = await cluster.leader();
  machine.waits = true;
  const first = node.propose(text("slow 1"));
  await cluster.until(() => machine.isBusy);
  const seen = node.read("index").then(() => [machine.isBusy, ...machine.applied]);
  await cluster.sleep(10);
  const second = node.propose(text("slow 2"));
  await cluster.until(() => node.status.commit === node.status.lastIndex);
  machine.waits = false;
  expect(await seen).toEqual([false, "slow 1"]);
  await Promise.all([first, second]);
});

it("a node that never learns that its removal is committed refuses a snapshot", async () => {
  const cluster = new MemoryCluster(3);
  await cluster.startAll();
  const [leader, { node }] = [await cluster.leader(), await cluster.follower()];
  await leader.node.propose(text("first"));
  await node.read("index");
  const { id, lastIndex } = node.status;
  cluster.network.filter = (_, to) => to !== id || node.status.lastIndex === lastIndex;
  // The removal of two voters begins with a joint configuration, which both still get.
  await leader.node.reconfigure(leader.node.members().filter((member) => member.id === leader.node.status.id));
  await expect(node.snapshot()).rejects.toThrow("the node is being removed");
});
