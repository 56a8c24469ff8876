/**
 * Wrong options of a node: it reports them at once, instead of starting and never working, or storing something else.
 */

import { afterEach, describe, expect, test } from "vitest";
import {
  encodeCommand,
  ManualTimers,
  MemoryNetwork,
  MemoryStorage,
  MemoryTransport,
  RaftNode,
  type RaftNodeOptions,
  TcpTransport,
} from "../../../host/index.js";
import { startServer } from "../../../host/server/index.js";
import { MemoryCluster, Recorder, text } from "../../support/memory-cluster.js";

type Options = RaftNodeOptions<unknown>;

function options(): Options {
  return {
    cluster: 1n,
    id: 1,
    members: [{ id: 1, address: "memory:1" }],
    transport: new MemoryTransport(new MemoryNetwork(), 1),
    storage: new MemoryStorage(),
    timers: new ManualTimers(),
    machine: new Recorder(),
  };
}

describe("a node is not made of", () => {
  const other = new TcpTransport({ id: 1, cluster: 2n, host: "127.0.0.1", port: 0 });
  const cases: readonly (readonly [string, object, string])[] = [
    ["no machine", { machine: undefined }, "machine is undefined"],
    ["a machine that applies nothing", { machine: {} }, "machine has no method apply()"],
    ["no storage", { storage: null }, "storage is null"],
    ["a cluster that is a number", { cluster: 1 }, "cluster is 1: give a bigint, as 1n"],
    ["an id that is a text", { id: "1" }, 'id is the string "1": give a whole number'],
    [
      "another node's transport",
      { id: 2, members: [{ id: 2 }] },
      "the transport is that of node 1, and this is node 2",
    ],
    ["another cluster's transport", { transport: other }, "the transport is that of cluster 2n"],
    ["no members", { members: [] }, "members is empty"],
    ["members that are no list", { members: "1" }, "give an array of {id, address}"],
    ["a member twice", { members: [{ id: 1 }, { id: 1 }] }, "node 1 is listed twice in members"],
    ["a member whose address is a number", { members: [{ id: 1, address: 80 }] }, "the address of member 1 is 80"],
    ["members that could not lead", { members: [{ id: 1, roles: 4 }] }, "none of the members could lead"],
    ["thresholds without a place for snapshots", { snapshot: { entries: 10 } }, "nothing says where to store them"],
    ["a capacity with a mistyped field", { capacity: { electionTimout: 5 } }, "capacity has no field electionTimout"],
    ["mistyped thresholds", { snapshot: { entires: 10 } }, "snapshot has no field entires: there are entries, bytes"],
    ["an observer that says not what of", { observer: { event: () => undefined } }, "observer.mask is undefined"],
    ["a time that no timer takes", { proposalTimeout: Number.POSITIVE_INFINITY }, "proposalTimeout is Infinity"],
    ["a callback that is none", { onLeader: "log" }, 'onLeader is the string "log"'],
  ];
  test.each(cases)("%s", (_, wrong, message) => {
    expect(() => new RaftNode({ ...options(), ...wrong } as Options)).toThrow(message);
  });
});

test("a new node that its members lack does not start, and says how it would", async () => {
  const node = new RaftNode({ ...options(), members: [{ id: 2 }, { id: 3 }] });
  await expect(node.start()).rejects.toThrow("node 1 is not among the members that the cluster starts with (2, 3)");
});

describe("a running node", () => {
  let cluster: MemoryCluster | undefined;
  afterEach(() => cluster?.stopAll());

  test("refuses invalid commands and members before anything is stored", async () => {
    cluster = new MemoryCluster(1);
    await cluster.startAll();
    const { machine, node } = await cluster.leader();
    const wrong = [
      "hello",
      undefined,
      5,
      new ArrayBuffer(2),
      new Uint16Array([500]),
      [1, 2],
    ] as unknown as Uint8Array[];
    for (const command of wrong) await expect(node.propose(command)).rejects.toThrow("must be a Uint8Array");
    await expect(node.propose("hello" as unknown as Uint8Array)).rejects.toThrow("new TextEncoder().encode(...)");
    await expect(node.read("linearizable" as "index")).rejects.toThrow('give "index" or "lease"');
    await expect(node.removeMember("1" as unknown as number)).rejects.toThrow('the member\'s id is the string "1"');
    await expect(node.addMember(4 as unknown as { id: number })).rejects.toThrow("the new member is 4");
    await expect(node.transfer("2" as unknown as number)).rejects.toThrow("the transfer's target is");
    await node.propose(text("a command"));
    await node.propose(Buffer.from("a buffer"));
    expect(machine.applied).toEqual(["a command", "a buffer"]);
  });
});

test("a server in memory has a host and a time limit", async () => {
  await expect(startServer({ host: "" })).rejects.toThrow("host is an empty string");
  await expect(startServer({ host: "[::1]" })).rejects.toThrow("write it without brackets, as ::1");
  await expect(startServer({ onError: 5 as unknown as () => void })).rejects.toThrow("onError is 5: give a function");
  await expect(startServer({ requestTimeout: Number.NaN })).rejects.toThrow("requestTimeout is NaN: give ms");
});

test("a command of the store holds bytes and texts where it has to", () => {
  const put = { kind: "put", key: "a", value: "hello" } as unknown as Parameters<typeof encodeCommand>[0];
  expect(() => encodeCommand(put)).toThrow("a value must be a Uint8Array");
});
