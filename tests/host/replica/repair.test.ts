/** Replicas with damaged logs, and with a machine that is not deterministic. */

import { expect, test } from "vitest";
import { CorruptError, DiskSnapshotStore, defineMachine, WalStorage } from "../../../host/index.js";
import { FaultyDisk } from "../storage/faulty-disk.js";
import { VirtualCluster } from "./virtual-cluster.js";

const IDS = [1, 2, 3];

/** @param twist what this member's code adds to each note */
const notes = (twist = "") =>
  defineMachine({
    name: "notes",
    initial: () => ({ notes: [] as string[] }),
    commands: { add: (state, note: string) => state.notes.push(note + twist) },
    queries: { all: (state) => state.notes },
  });

test("replicas that are all damaged start one after the other, and heal", async () => {
  const cluster = new VirtualCluster(3);
  const disks = IDS.map(() => new FaultyDisk(512));
  const partsOf = (id: number) => {
    const options = { folder: "/data", fileSystem: (disks[id - 1] as FaultyDisk).mount() };
    return { storage: new WalStorage(options), snapshots: new DiskSnapshotStore(options) };
  };
  const before = await cluster.startAll(notes(), partsOf);
  const expected = IDS.map((id) => `note-${id}`);
  for (const note of expected) await cluster.settle(before[0].commands.add(note));
  await cluster.settle(Promise.all(before.map((replica) => replica.queries.all())));
  await cluster.settle(Promise.all(before.map((replica) => replica.stop())));
  for (const [i, disk] of disks.entries()) {
    const { bytes } = disk.names.get("/data/wal-0000000001.log")?.cached ?? { bytes: new Uint8Array() };
    bytes[Buffer.from(bytes).indexOf(`note-${i + 1}`)] = 0;
  }
  const first = await cluster.start(notes(), 1, partsOf(1));
  const early = [first.queries.all(undefined, { consistency: "local" }), first.commands.add("late")];
  const others = [await cluster.start(notes(), 2, partsOf(2)), await cluster.start(notes(), 3, partsOf(3))];
  await cluster.settle(Promise.all(early));
  for (const replica of [first, ...others])
    expect(await cluster.settle(replica.queries.all())).toEqual([...expected, "late"]);
  expect(cluster.failures).toEqual([]);
});

test("a replica whose state differs from the others' refuses queries", async () => {
  const cluster = new VirtualCluster(3);
  const [sound, , odd] = await cluster.settle(
    Promise.all(IDS.map((id) => cluster.open(notes(id === 3 ? "!" : ""), id))),
  );
  if (sound === undefined || odd === undefined) throw new Error("there are three");
  await cluster.settle(sound.commands.add("note"));
  await cluster.until(() => odd.node.isCorrupt);
  await expect(odd.queries.all(undefined, { consistency: "local" })).rejects.toThrow(CorruptError);
  expect(await cluster.settle(sound.queries.all())).toEqual(["note"]);
});
