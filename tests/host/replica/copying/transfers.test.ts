/** Copies of a state in which a step is slow or fails. */

import { describe, expect, it, vi } from "vitest";
import { defineMachine } from "../../../../host/index.js";
import { decodeData, encodeData } from "../../../../host/machine/codec.js";
import { ReplicaRecord } from "../../../../host/member/directory/replica-record.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { StateNeededError } from "../../../../host/replica/state/interpreter.js";
import { isPacket } from "../../../../host/transport/requests/format.js";
import { RequestKind } from "../../../../host/transport/requests/peer-requests.js";
import { Copies, type Store } from "./copies.js";

async function restore({ file }: Store, snapshot: AsyncIterable<Uint8Array>): Promise<void> {
  const pieces: Uint8Array[] = [];
  for await (const piece of snapshot) pieces.push(piece);
  Object.assign(file, JSON.parse(Buffer.concat(pieces).toString()));
}

/** A command after which its member copies a state, if the machine takes the error for fatal. */
function needState(): never {
  throw new StateNeededError("a test wants it", "");
}

it.each([
  [2000, 1],
  [11_000, 2],
])("a restore that reads nothing for %i ms gets its copy in attempt %i", async (ms, expected) => {
  const cluster = new Copies(3);
  let attempts = 0;
  const slowly: typeof restore = async (store, snapshot) => {
    attempts++;
    await cluster.wait(ms);
    await restore(store, snapshot);
  };
  await cluster.found(cluster.shop());
  await cluster.start(cluster.shop({ restore: slowly }), 4, { contact: 1 });
  expect([await cluster.linesOf(4), attempts]).toEqual([["first"], expected]);
  expect(cluster.told.includes("it waits for restore()")).toBe(expected > 1);
});

it("a restore that hangs does not hold up the commands of its source for ever", async () => {
  const cluster = new Copies(1);
  const snapshot = ({ file }: Store) => [...JSON.stringify(file)].map((char) => Buffer.from(char));
  await cluster.found(cluster.shop({ snapshot }));
  await cluster.start(cluster.shop({ restore: () => cluster.wait(30_000) }), 2, { contact: 1 });
  await cluster.sleep(8000);
  expect(await cluster.command(1, "add", "later")).toBe("later");
});

it.each(["joins", "has joined"])(
  "a source whose snapshot throws once says so, and a member that %s asks again",
  async (when) => {
    const cluster = new Copies(1);
    let calls = 0;
    const snapshot = ({ file }: Store) => {
      if (++calls === 1) throw new Error("the database is busy");
      return [Buffer.from(JSON.stringify(file))];
    };
    await cluster.startAll(cluster.shop({ snapshot }));
    if (when === "joins") await cluster.command(1, "add", "first");
    const joiner = cluster.shop({ commands: { add: needState }, isFatal: () => true });
    await cluster.start(joiner, 2, { contact: 1 });
    // Until its join is committed, a member asks again whatever the response.
    if (when === "has joined") {
      await cluster.until(() => cluster.member(2).isReady && !cluster.member(2).node.status.changePending);
      await cluster.command(1, "add", "first");
    }
    await cluster.until(() => cluster.files(2).lines.length > 0 || cluster.failures.length > 0);
    expect([cluster.failures, calls > 1]).toEqual([[], true]);
    expect(cluster.told).toMatch(/member 1 could not send its state.*the database is busy/);
  },
);

it("a copy starts again if a response does not fit the checksum", async () => {
  const cluster = new Copies(1);
  await cluster.found(cluster.shop());
  let changes = 0;
  cluster.drops = (_from, _to, bytes) => {
    const message = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const at = isPacket(bytes) ? message.indexOf('["first"]') : -1;
    if (at >= 0 && changes++ === 0) message.write('["other"]', at);
    return false;
  };
  await cluster.start(cluster.shop(), 2, { contact: 1 });
  expect([await cluster.linesOf(2), changes]).toEqual([["first"], 2]);
});

describe("a sender", () => {
  let cluster: Copies;
  const fetch = async (piece: number, transfer = 0.5) => {
    const request = encodeData({ transfer, piece, index: 0 });
    const { requests } = cluster.member(2).node;
    const reply = decodeData(await cluster.settle(requests.request(1, RequestKind.STATE, request, { timeout: 200 })));
    return Object(reply).response ?? reply;
  };
  const begin = async () => {
    cluster = new Copies(2);
    await cluster.startAll(cluster.shop());
    expect(await fetch(0)).toBeInstanceOf(Uint8Array);
  };

  it.each([0, 2])("does not begin a dropped transfer again for a late request, after %i others", async (others) => {
    await begin();
    await cluster.command(1, "add", "later");
    for (let other = 1; other <= others; other++) {
      expect(await fetch(0, other)).toBeInstanceOf(Uint8Array);
      await cluster.command(1, "add", "still later");
    }
    await fetch(0);
    expect(await fetch(1)).toBe("later");
  });

  it("does not pass its next piece off as a later one", async () => {
    await begin();
    expect(await fetch(2)).toBe("later");
  });
});

it("a copy replaces a store only when the record says so", async () => {
  const cluster = new Copies(1);
  await cluster.found(cluster.shop());
  let isFull = true;
  const write = async (text: string) => {
    if (isFull && text.includes("copiedIndex")) throw new Error("the disk is full");
  };
  const record = new ReplicaRecord({ read: () => undefined, write }, "shop", 2);
  await cluster.start(cluster.shop(), 2, { contact: 1, record });
  await cluster.sleep(1000);
  expect([cluster.files(2).index, cluster.told]).toEqual([0, expect.stringContaining("cannot write replica.json")]);
  isFull = false;
  expect(await cluster.linesOf(2)).toEqual(["first"]);
});

describe("after a copy, the leader's timer", () => {
  /** Due at a time if the state is just the line "set". */
  const timerAt = (time: number) => ({ tick: ({ file }: Store) => (file.lines.join() === "set" ? time : undefined) });
  const tick = ({ added }: Store) => added.push("tick") && "the timer's result";

  it("uses no other member's session, although the copy has covered its own", async () => {
    const cluster = new Copies(3);
    const dueAt = Date.now() + 5000;
    const commands = {
      tick,
      add: ({ added }: Store, line: string) => added.push(line) && line,
      failOn: ({ id }: Store, member: number) => (id === member ? cluster.wait(300).then(needState) : undefined),
    };
    const [leader, { id }] = await cluster.startAll(
      cluster.shop({ commands, due: timerAt(dueAt), isFatal: () => true }),
    );
    await cluster.command(id, "add", "set");
    await cluster.sleep(dueAt - Date.now() - 100);
    await cluster.command(id, "failOn", leader.id);
    await cluster.until(() => cluster.files(leader.id).lines.includes("tick"));
    expect([leader.isLeader, await cluster.command(id, "add", "payment")]).toEqual([true, "payment"]);
    expect(await cluster.linesOf(id)).toEqual(["set", "tick", "payment"]);
  });

  it("is read again, although the copy has the index of the last change", async () => {
    const cluster = new Copies(3);
    const add = ({ added, id }: Store, member: number) => void added.push(id === member ? "wrong" : "set");
    const [leader, { id }] = await cluster.startAll(cluster.shop({ commands: { add, tick }, due: timerAt(0) }));
    await cluster.command(leader.id, "add", leader.id);
    await cluster.settle((leader as unknown as RunningReplica).operations.resync(id, 5000));
    await cluster.sleep(5000);
    expect([leader.isLeader, await cluster.linesOf(id)]).toEqual([true, ["set", "tick"]]);
  });
});

it("timers and outboxes hear of a copy that has the index of the last change", async () => {
  const cluster = new Copies(3);
  const add = ({ added, id }: Store, member: number) => void added.push(id === member ? "wrong" : "set");
  const [leader, { id }] = await cluster.startAll(cluster.shop({ commands: { add } }));
  await cluster.command(leader.id, "add", leader.id);
  const { calls, operations } = leader as unknown as RunningReplica;
  const changed = vi.spyOn(calls, "changed");
  await cluster.settle(operations.resync(id, 5000));
  expect([await cluster.linesOf(leader.id), changed.mock.calls.length]).toEqual([["set"], 1]);
});

it("a local query waits for the commands of a recorded copy, although nothing else holds the member back", async () => {
  const cluster = new Copies(3);
  const list = defineMachine({
    name: "list",
    initial: (): string[] => [],
    commands: { add: (lines: string[], line: string) => lines.push(line) },
    queries: { lines: (lines: string[]) => lines },
  });
  const [leader, { id }] = await cluster.startAll(list);
  await cluster.command(id, "add", "run");
  await cluster.settle(cluster.member(id).node.snapshot());
  const { record } = cluster.operationsOf(id).parts;
  await cluster.settle(record.update({ copiedIndex: leader.node.status.lastIndex + 1 }));
  await cluster.crash(id);
  await cluster.command(leader.id, "add", "copied");
  await cluster.crash(...cluster.running.keys());
  const lines = (await cluster.start(list, id)).queries.lines(undefined, { consistency: "local" });
  await cluster.sleep(1000);
  for (const other of cluster.ids) if (other !== id) await cluster.start(list, other);
  expect(await cluster.settle(lines)).toEqual(["run", "copied"]);
});

it("a local query sees a command that was acknowledged from a copy, although a crash has lost that copy", async () => {
  const cluster = new Copies(3);
  const first = {
    name: "list",
    initial: (): string[] => [],
    commands: { add: (lines: string[], line: string) => lines.push(line) },
    queries: { lines: (lines: string[]) => lines },
  };
  const previous = defineMachine(first);
  let migrations = 0;
  const second = (id: number) => {
    // On member 3, it passes its rehearsal, and fails at its activation.
    const migrate = (lines: string[]) => (id === 3 && ++migrations > 1 ? needState() : lines);
    return defineMachine({ ...first, version: 2, previous, migrate });
  };
  await cluster.startAll(previous);
  await cluster.command(3, "add", "run");
  cluster.drops = (from, _, bytes) => from === 3 && isPacket(bytes) && Buffer.from(bytes).includes("transfer");
  for (const id of [1, 2, 3]) await cluster.roll(second(id), id);
  await cluster.until(() => cluster.told.includes("member 3 takes the state"));
  const { snapshots } = cluster.operationsOf(3).parts;
  const failing = vi.spyOn(snapshots, "begin").mockImplementation(needState);
  const added = cluster.member(3).commands["add"]?.("copied");
  await cluster.sleep(500);
  cluster.drops = () => false;
  expect(await cluster.settle(Promise.resolve(added))).toBe(2);

  await cluster.crash(3, 1, 2);
  failing.mockRestore();
  const { queries } = await cluster.start(second(3), 3);
  const lines = queries.lines(undefined, { consistency: "local" });
  await cluster.sleep(1000);
  for (const id of [1, 2]) await cluster.start(second(id), id);
  expect(await cluster.settle(lines)).toEqual(["run", "copied"]);
});
