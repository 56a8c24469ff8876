/** The owner record that a node writes at its first start: its id, and the initial members. */

import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { afterEach, expect, test } from "vitest";
import { DiskSnapshotStore, RealTimers, StorageError, WalStorage } from "../../../host/index.js";
import { MemoryCluster, text, until } from "../../support/memory-cluster.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

let cluster: MemoryCluster | undefined;

afterEach(async () => {
  await cluster?.stopAll();
  cluster = undefined;
});

const members = (...ids: number[]) => ids.map((id) => ({ id, address: `memory:${id}` }));

/** In a real directory, and in real time, because disks are slower than ticks of the event loop. */
const inDirectory = (directory: string) => ({
  storage: new WalStorage({ directory }),
  snapshots: new DiskSnapshotStore({ directory }),
  timers: new RealTimers(),
});

/** A node on its own that has applied some commands, and was stopped. */
async function alone({ hasSnapshot = false } = {}): Promise<{
  readonly it: MemoryCluster;
  readonly directory: string;
  readonly commands: string[];
}> {
  const it = new MemoryCluster(1);
  cluster = it;
  const directory = temporaryDirectory();
  const { node } = await it.start(1, { ...inDirectory(directory), members: members(1) });
  await it.leader();
  const commands = Array.from({ length: 20 }, (_, i) => `command ${i}`);
  for (const command of commands) await node.propose(text(command));
  if (hasSnapshot) await node.snapshot();
  await it.stop(1);
  return { it, directory, commands };
}

test("members that are added to the list later do not outvote what was acknowledged", async () => {
  const { commands, directory, it } = await alone();
  const grown = { members: members(1, 2, 3) };
  for (const id of [2, 3]) await it.start(id, grown);
  await until(() => [2, 3].some((id) => it.member(id).node.isLeader));
  const refused = it.start(1, { ...grown, ...inDirectory(directory) });
  await expect(refused).rejects.toThrow(
    "first started with member 1 alone, not with the members 1, 2, 3: give that again",
  );
  const { machine, node } = await it.start(1, { members: members(1), ...inDirectory(directory) });
  await until(() => node.isLeader && machine.applied.length >= commands.length);
  expect(machine.applied).toEqual(commands);
});

test("after a snapshot, the list must not name a majority of other members", async () => {
  const { commands, directory, it } = await alone({ hasSnapshot: true });
  const refusal = it
    .start(1, { members: members(1, 2, 3), ...inDirectory(directory) })
    .then(() => "it has started", String);
  expect(await refusal).toContain("first started with member 1 alone, not with the members 1, 2, 3: give that again");
  const { machine } = await it.start(1, { members: members(1, 2), ...inDirectory(directory) });
  await until(() => machine.applied.length === commands.length);
});

test("after a snapshot, its configuration applies to any list that is not strict", async () => {
  const { commands, directory, it } = await alone({ hasSnapshot: true });
  const { machine, node } = await it.start(1, {
    members: members(1, 2, 3),
    strictMembers: false,
    ...inDirectory(directory),
  });
  await until(() => machine.applied.length === commands.length);
  expect(node.members().map(({ id }) => id)).toEqual([1]);
});

test("the same members may have other addresses at each start", async () => {
  const { commands, directory, it } = await alone();
  const kinds: string[] = [];
  const onNotice = ({ kind }: { kind: string }) => void kinds.push(kind);
  const moved = [{ id: 1, address: "memory:elsewhere" }];
  const { machine } = await it.start(1, { members: moved, ...inDirectory(directory), onNotice });
  await until(() => machine.applied.length === commands.length);
  // A busy machine makes a real disk look as if it hangs.
  expect(kinds.filter((kind) => kind !== "disk-hangs")).toEqual([]);
});

test("a node refuses the log of another node, and of another cluster", async () => {
  const { directory, it } = await alone();
  const storage = new WalStorage({ directory });
  const refused = it.start(2, { members: members(2), storage });
  await expect(refused).rejects.toThrow("the log is that of node 1 of cluster 77n, and this is node 2 of cluster 77n");
  await expect(it.start(1, { cluster: 78n, storage })).rejects.toThrow(StorageError);
  for (const name of ["owner.json", "owner.json.copy"]) writeFileSync(`${directory}/${name}`, "{");
  await expect(it.start(1, { storage })).rejects.toThrow("owner.json");
});

test.each([
  ["without a copy", ["owner.json.copy"]],
  ["whose copy was written before a crash", []],
])("an earlier release's note %s survives a flipped bit after one start", async (_, missing) => {
  const { commands, directory, it } = await alone();
  const file = `${directory}/owner.json`;
  writeFileSync(file, '{"cluster":"77","group":0,"id":1,"members":[1]}');
  for (const name of missing) rmSync(`${directory}/${name}`);
  const start = () => it.start(1, { members: members(1), ...inDirectory(directory), onNotice: () => undefined });
  expect((await start()).node.health.repairs).toBe(0);
  await it.stop(1);
  writeFileSync(file, readFileSync(file, "utf8").replace('"id":1', '"id":3'));
  const { machine, node } = await start();
  await until(() => machine.applied.length === commands.length);
  expect(node.health.repairs).toBe(1);
});
