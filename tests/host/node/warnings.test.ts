/** A node's warnings, and the checks for unknown options. */

import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import * as raft from "../../../host/index.js";
import { MemoryCluster } from "../../support/memory-cluster.js";
import { journal } from "../replica/machines.js";

afterEach(() => void vi.restoreAllMocks());

async function warningsOf(options: object): Promise<string[]> {
  const warnings: string[] = [];
  vi.spyOn(process, "emitWarning").mockImplementation((message) => void warnings.push(String(message)));
  const { node } = await new MemoryCluster(1).start(1, options);
  onTestFinished(() => node.stop());
  await vi.waitFor(() => node.propose(Uint8Array.of(1)));
  await node.propose(Uint8Array.of(1));
  return warnings;
}

it("an unknown option of a node is an error that names it", async () => {
  await expect(warningsOf({ electionTimeout: 150 })).rejects.toThrow(
    "RaftNode has no option electionTimeout: give it as capacity.electionTimeout",
  );
  await expect(warningsOf({ absent: undefined, snapshotStore: {} })).rejects.toThrow(
    /no option snapshotStore.*snapshots/,
  );
  await expect(warningsOf({ members: [{ id: 1, witness: true }] })).rejects.toThrow("no option witness");
});

it("a notice is a warning unless it has a handler", async () => {
  const machine = { apply: () => Promise.resolve() };
  expect(await warningsOf({ machine })).toEqual([
    expect.stringMatching(/^node 1: .*no method snapshot/),
    expect.stringMatching(/^node 1: apply\(\) .* returned a promise/),
  ]);
  expect(await warningsOf({ machine, onNotice: () => undefined })).toEqual([]);
});

const directory = "never-opened";
const PARTS: Record<string, (typo: object) => unknown> = {
  WalStorage: (typo) => new raft.WalStorage({ directory, ...typo }),
  waiting: (typo) => new raft.WalStorage({ directory, waiting: typo }),
  GroupWal: (typo) => new raft.GroupWal({ directory, ...typo }),
  DiskSnapshotStore: (typo) => new raft.DiskSnapshotStore({ directory, ...typo }),
  RealTimers: (typo) => new raft.RealTimers(typo),
  ManualTimers: (typo) => new raft.ManualTimers(typo),
  MemoryNetwork: (typo) => new raft.MemoryNetwork(typo),
  Credentials: (typo) => new raft.Credentials({ ca: directory, ...typo }),
  limits: (typo) => new raft.KvMachine({ ...raft.SESSION_LIMITS, ...typo }),
  TcpTransport: (typo) => new raft.TcpTransport({ cluster: 1n, id: 1, host: "127.0.0.1", port: 0, ...typo }),
  UdpTransport: (typo) => new raft.UdpTransport({ cluster: 1n, id: 1, host: "127.0.0.1", port: 0, ...typo }),
  StoppedNode: (typo) => new raft.StoppedNode({ id: 1, directory, ...typo }),
};

it.each(Object.entries(PARTS))("%s refuses a misspelt option", (name, create) => {
  expect(() => create({ tpyo: 1 })).toThrow(`${name} has no option tpyo`);
});

const METHODS: Record<string, (typo: object, node: Omit<raft.RaftNode<unknown>, "propose">) => unknown> = {
  request: (typo, node) => node.requests.request(2, 200, new Uint8Array(0), typo),
  reconfigure: (typo, node) => node.reconfigure([], typo),
  addMember: (typo, node) => node.addMember({ id: 2 }, typo),
  "the new member": (typo, node) => node.addMember({ id: 2, ...typo }),
  removeMember: (typo, node) => node.removeMember(2, typo),
  replaceMember: (typo, node) => node.replaceMember(2, { id: 3 }, typo),
  promoteMember: (typo, node) => node.promoteMember(2, typo),
  updateMember: (typo, node) => node.updateMember(2, {}, typo),
  "the change of a member": (typo, node) => node.updateMember(2, typo),
  close: (typo, node) => node.close(typo),
};

it("each method of a node only warns of a misspelt option, even if the call fails", async () => {
  const { node } = await new MemoryCluster(1).start(1);
  await node.stop();
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  await Promise.allSettled(Object.values(METHODS).map(async (use) => use({ tpyo: 1 }, node)));
  const subjects = warn.mock.calls.map(([message]) => String(message).split(" has no option tpyo")[0]);
  expect(subjects).toEqual(Object.keys(METHODS));
});

it("so does whileLeader", async () => {
  const replica = await raft.startReplica(journal);
  onTestFinished(() => replica.stop());
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  const options = { signal: AbortSignal.abort(), tpyo: 1 };
  await replica.whileLeader(async () => undefined, options);
  expect(warn.mock.calls[0]?.[0]).toMatch(/^whileLeader has no option tpyo/);
});
