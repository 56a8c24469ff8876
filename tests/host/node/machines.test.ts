/** State machines that break their contract, and still work or seem to. */

import { afterEach, expect, it } from "vitest";
import { type EntryPosition, type NodeNotice, SessionMachine, type StateMachine } from "../../../host/index.js";
import { MemoryCluster, Recorder, text } from "../../support/memory-cluster.js";

let cluster: MemoryCluster | undefined;

afterEach(async () => {
  await cluster?.stopAll();
  cluster = undefined;
});

/** A cluster of one node with this machine, and what its node tells. */
async function started(machine: StateMachine<unknown>, more: MemoryCluster["options"] = {}) {
  const notices: NodeNotice[] = [];
  const options = { ...more, machine: machine as StateMachine<EntryPosition> };
  const one = new MemoryCluster(1, { ...options, onNotice: (notice) => notices.push(notice) });
  cluster = one;
  await one.startAll();
  await one.leader();
  return { one, notices };
}

it.each(["apply", "restore"])("an async %s is refused", async (method) => {
  const machine = Object.assign(new Recorder(), { [method]: async () => undefined });
  await expect(started(machine)).rejects.toThrow(`${method}() of the state machine is async`);
  expect(() => new SessionMachine(machine, { encode: () => text(""), decode: () => undefined as never })).toThrow(
    "is async",
  );
});

it("a method that returns a promise is told of, once for each method", async () => {
  const machine = new Recorder();
  const { apply, restore } = machine;
  const slow = Object.assign(machine, {
    apply: (command: Uint8Array, position: EntryPosition) => Promise.resolve(apply.call(machine, command, position)),
    restore: (snapshot: Uint8Array) => Promise.resolve(restore.call(machine, snapshot)),
  });
  const { notices, one } = await started(slow);
  const { node } = await one.leader();
  for (const command of ["a", "b"]) expect(await node.propose(text(command))).toMatchObject({ term: 1 });
  const kind = "machine-returned-promise";
  expect(notices).toEqual([
    { kind, message: expect.stringContaining("apply() of the state machine returned a promise") },
  ]);
  await node.snapshot();
  await one.stop(1);
  await one.start(1);
  expect(notices.slice(1)).toEqual([{ kind, message: expect.stringContaining("restore() of the state machine") }]);
  expect(machine.applied).toEqual(["a", "b"]);
});

it("an asynchronous restoration in pieces is told of, too", async () => {
  const machine = Object.assign(new Recorder(), {
    restoring: () => ({ write: () => undefined, end: async () => undefined }),
  });
  const { notices, one } = await started(machine);
  await (await one.leader()).node.propose(text("a"));
  await one.member(1).node.snapshot();
  await one.stop(1);
  await one.start(1);
  expect(notices.map(({ message }) => message)).toEqual([expect.stringContaining("restoring().end() of the state")]);
});

it("a machine without snapshot() is told of if there is a snapshot store, once", async () => {
  const { notices, one } = await started({ apply: () => 1 });
  const { node } = await one.leader();
  expect(await node.propose(text("a"))).toBe(1);
  await node.propose(text("b"));
  expect(notices).toEqual([
    { kind: "machine-without-snapshot", message: expect.stringContaining("the log grows forever") },
  ]);
});
