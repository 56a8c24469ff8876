/** Replicas with damaged logs, and with a machine that is not deterministic. */

import { expect, test } from "vitest";
import { CorruptError, DiskSnapshotStore, defineMachine, type Machine, WalStorage } from "../../../host/index.js";
import { openDataDirectory } from "../../../host/replica/start/data-directory.js";
import { compileMachine } from "../../../host/wasm-machine/compile.js";
import { type WasmState, wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { FaultyDisk } from "../storage/faulty-disk.js";
import { durableJournal, type Ledger, ledgers } from "./machines.js";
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
    const options = { directory: "/data", fileSystem: (disks[id - 1] as FaultyDisk).mount() };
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

/** The data directories of a cluster's members. */
class Directories {
  readonly disks = new Map<number, FaultyDisk>();

  constructor(private readonly cluster: VirtualCluster) {}

  async start(id: number, more: Parameters<VirtualCluster["open"]>[2] = {}) {
    const disk = this.disks.get(id) ?? new FaultyDisk(512);
    this.disks.set(id, disk);
    const data = await this.cluster.settle(
      openDataDirectory("/data", notes() as Machine, id, { fileSystem: disk.mount() }),
    );
    return this.cluster.start(notes(), id, { ...data, ...more });
  }

  keepRecord(id: number, change = (bytes: Uint8Array) => bytes): void {
    const name = "/data/replica.json";
    const bytes = this.disks.get(id)?.contents().get(name) as Uint8Array;
    this.disks.set(id, FaultyDisk.of(new Map([[name, change(bytes)]]), 512));
  }
}

test.each<[string, (bytes: Uint8Array) => Uint8Array]>([
  ["its record", (bytes) => bytes],
  ["a damaged record", (bytes) => bytes.subarray(9)],
])("a replica that has only %s elects nobody, and is repaired", async (_, change) => {
  const cluster = new VirtualCluster(3);
  const directories = new Directories(cluster);
  const [first, second, behind] = [await directories.start(1), await directories.start(2), await directories.start(3)];
  await cluster.settle(behind.commands.add("all"));
  await cluster.settle(behind.stop());
  await cluster.settle(first.commands.add("two"));
  await cluster.settle(Promise.all([first.stop(), second.stop()]));
  directories.keepRecord(1, change);
  const [damaged, lagging] = [await directories.start(1), await directories.start(3)];
  await cluster.sleep(3000);
  expect(lagging.leader).toBe(0);
  await directories.start(2);
  expect(await cluster.settle(damaged.queries.all())).toEqual(["all", "two"]);
  expect(cluster.failures).toEqual([]);
});

test.each([1, 3])("replica %i of a grown cluster has only its record, and waits for the others", async (id) => {
  const cluster = new VirtualCluster(1);
  const directories = new Directories(cluster);
  const start = (one: number) => directories.start(one, { contact: one === 1 ? 2 : 1 });
  const replicas = [await directories.start(1), await start(2), await start(3)];
  await cluster.settle(replicas[0]?.commands.add("kept") as Promise<number>);
  await cluster.settle(Promise.all(replicas.map((replica) => replica.stop())));
  directories.keepRecord(id);
  const damaged = await start(id);
  await cluster.sleep(60_000);
  expect(cluster.notices.at(-1)).toMatch(/lost its list of members, and waits.*metalraft recover/);
  for (const other of IDS.filter((one) => one !== id)) await start(other);
  expect(await cluster.settle(damaged.queries.all())).toEqual(["kept"]);
  expect(cluster.failures).toEqual([]);
});

test("a replica that nobody can reach stops if it has only its record", async () => {
  const cluster = new VirtualCluster(1);
  const directories = new Directories(cluster);
  await cluster.settle((await directories.start(1)).stop());
  directories.keepRecord(1);
  await expect(directories.start(1, { standalone: true })).rejects.toThrow(
    /no other member.*holds member 1, but its log .* is missing/,
  );
});

test("a replica that has only stored its address starts as a new one", async () => {
  const cluster = new VirtualCluster(1);
  const directories = new Directories(cluster);
  const disk = new FaultyDisk(512);
  directories.disks.set(1, disk);
  const data = await cluster.settle(openDataDirectory("/data", notes() as Machine, 1, { fileSystem: disk.mount() }));
  await cluster.settle(data.record.update({ address: "virtual:1" }));
  data.release?.();
  expect(await cluster.settle((await directories.start(1)).commands.add("first"))).toBe(1);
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

test("a .wasm machine whose memory differs in one bit refuses queries", async () => {
  const thermostat = wasmMachine(await compileMachine("firmware/examples/thermostat.ts"));
  const cluster = new VirtualCluster(3);
  const states = new Map<number, WasmState>();
  const [sound, odd] = await cluster.startAll(thermostat, (id) => ({
    stateObserver: { replaced: (_, state) => states.set(id, state as WasmState) },
  }));
  await cluster.settle(odd.commands.apply("up"));
  const { memory } = states.get(odd.id) as WasmState;
  memory[0] = (memory[0] ?? 0) ^ 1;
  await cluster.until(() => odd.node.isCorrupt);
  await expect(odd.queries.query()).rejects.toThrow(CorruptError);
  expect(await cluster.settle(sound.queries.query())).toContain("set 20.5");
});

/** Longer than the time between two comparisons, in ms. */
const ROUND = 35_000;

test.each<[string, (file: Ledger, id: number) => unknown]>([
  ["rows", ({ lines }) => lines.map((line) => ({ line }))],
  ["a text", async ({ lines }) => lines.join()],
  [
    "bytes that each member cuts elsewhere",
    async function* ({ lines }, id) {
      const bytes = Buffer.from(lines.join());
      yield* [bytes.subarray(0, id), bytes.subarray(id)];
    },
  ],
])("durable machines compare a digest of %s", async (_, digest) => {
  const cluster = new VirtualCluster(3);
  const files = ledgers();
  const [sound, odd] = await cluster.startAll(durableJournal(files, [], digest));
  await cluster.settle(odd.commands.add("first"));
  await cluster.sleep(ROUND);
  expect(cluster.notices).toEqual([]);
  files(odd.id).lines[0] = "fiRst";
  await cluster.until(() => odd.node.isCorrupt);
  await expect(odd.queries.lines()).rejects.toThrow(CorruptError);
  expect(await cluster.settle(sound.queries.lines())).toEqual(["first"]);
});

test.each<[unknown, string]>([
  [undefined, 'digest() of machine "journal" returned nothing'],
  [[{ row: () => 1 }], "item.row is a function"],
])("a digest that fails is reported, and raises no alarm: %#", async (digest, message) => {
  const cluster = new VirtualCluster(3);
  const machine = durableJournal(ledgers(), [], (file, id) => (id === 3 ? digest : file.lines));
  const replicas = await cluster.startAll(machine);
  await cluster.sleep(ROUND);
  expect([...new Set(cluster.notices)]).toEqual([expect.stringMatching(/^member 3 is not compared/)]);
  expect(cluster.notices[0]).toContain(message);
  for (const replica of replicas) await cluster.settle(replica.commands.add("line"));
});

test("a store that is ahead of the log takes no part in a comparison", async () => {
  const cluster = new VirtualCluster(3);
  const files = ledgers();
  const machine = durableJournal(files, [], ({ lines }) => lines);
  const [leader, follower] = await cluster.startAll(machine);
  await cluster.settle(follower.commands.add("first"));
  await cluster.settle(follower.stop());
  // As if the leader's request for an index had come late, after further commands and a restart.
  files(follower.id).index += 10;
  files(follower.id).lines.push("later");
  await cluster.start(machine, follower.id);
  await cluster.sleep(ROUND);
  expect(leader.isLeader).toBe(true);
  expect(cluster.notices).toEqual([]);
});
