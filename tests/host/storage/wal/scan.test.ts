/** The facts that a scan finds in a damaged log. */

import { describe, expect, test } from "vitest";
import { WalStorage } from "../../../../host/storage/wal/wal.js";
import { Random } from "../../../../sim/base/random.js";
import {
  after,
  concat,
  EMPTY,
  entry,
  type LogModel,
  lastOf,
  perform,
  Reports,
  split,
  type Write,
} from "../../../../sim/conformance/log-model.js";
import { FaultyDisk } from "../faulty-disk.js";

const DIRECTORY = "/log";

test.each([
  ["is known from the checkpoint", ["last-batch"], { isVoteKnown: true, term: 2, vote: 3 }],
  ["is known from last-batch", ["checkpoint"], { isVoteKnown: true, term: 2, vote: 3 }],
  ["is unknown without both", ["checkpoint", "last-batch"], { isVoteKnown: false }],
])("a vote in a lost sector %s", async (_, removed, expected) => {
  const disk = new FaultyDisk(512);
  const storage = new WalStorage({ directory: DIRECTORY, fileSystem: disk.mount() });
  const reports = new Reports();
  await storage.open(reports);
  for (const term of [1, 2]) {
    // The second vote is in the second sector.
    storage.writeHardState({ term, vote: term + 1 });
    storage.append(term, entry(term, 600, term));
    storage.sync();
    await reports.settled(storage);
  }
  await storage.close();
  disk.names.get(`${DIRECTORY}/wal-0000000001.log`)?.cached.bytes.fill(0, 512, 1024);
  for (const name of removed) disk.volume.changeName({ remove: `${DIRECTORY}/${name}` });
  const salvage = await storage.repair.salvage();
  expect(await salvage.survey(0)).toMatchObject(expected);
  salvage.release();
});

/** A write that fits the log. Terms rise along the log, and each truncation is followed by a new term. */
function randomWrites(random: Random, model: LogModel): Write[] {
  const newTerm = { kind: "hardState", term: model.term + 1, vote: random.between(1, 3) } as const;
  const index = model.compacted + 1 + random.below(model.entries.length + 1);
  const kind = random.below(8);
  if (kind === 0 || model.term === 0) return [newTerm];
  if (kind <= 2 && index <= lastOf(model)) return [newTerm, { kind: "truncate", from: index }];
  if (kind === 3) return [{ kind: "compact", index }];
  const entries = Array.from({ length: random.between(1, 4) }, () => entry(model.term, 24, random.below(200)));
  return [{ kind: "append", entries }];
}

test("a scan finds the vote and exactly the entries that any writes have left", async () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = new Random(seed);
    const disk = new FaultyDisk(512);
    const storage = new WalStorage({ directory: DIRECTORY, fileSystem: disk.mount() });
    const reports = new Reports();
    await storage.open(reports);
    let model = EMPTY;
    for (let step = 0; step < 15; step++) {
      for (const write of randomWrites(random, model)) {
        perform(storage, model, write);
        model = after(model, write);
      }
      storage.sync();
      await reports.settled(storage);
    }
    // Without the side files, the records alone must tell.
    const files = new Map([...disk.contents()].filter(([name]) => name.endsWith(".log")));
    await storage.close();
    const copy = new WalStorage({ directory: DIRECTORY, fileSystem: FaultyDisk.of(files, 512).mount() });
    const scan = await (await copy.repair.salvage()).survey(model.compacted);
    const entries = scan.spans.flatMap((span) =>
      Array.from({ length: span.last - span.first + 1 }, (_, at) => span.first + at)
        .filter((index) => index > model.compacted)
        .map((index) => Uint8Array.from(split(scan.read(span, index))[0] ?? [])),
    );
    const { compacted, damage, head, term, vote } = scan;
    expect({ term, vote, compacted, entries }, `seed ${seed}`).toEqual(model);
    expect([head.index, damage], `seed ${seed}`).toEqual([lastOf(model), []]);
  }
});

test("without side files, only its own entries identify a corrupt last record", async () => {
  const disk = new FaultyDisk(512);
  const storage = new WalStorage({ directory: DIRECTORY, fileSystem: disk.mount() });
  await storage.open(new Reports());
  storage.writeHardState({ term: 2, vote: 1 });
  storage.append(1, entry(2, 600, 1));
  await storage.close();
  disk.names.get(`${DIRECTORY}/wal-0000000001.log`)?.cached.bytes.fill(0xa5, 512);
  for (const name of ["checkpoint", "last-batch"]) disk.volume.changeName({ remove: `${DIRECTORY}/${name}` });
  const scan = await (await storage.repair.salvage()).survey(0);
  expect(scan.lastRecord?.identify(entry(1, 600, 1))).toBe(false);
  expect(scan.head.term).toBeUndefined();
  expect(scan.lastRecord?.identify(entry(2, 600, 1))).toBe(true);
  expect(scan.head).toEqual({ index: 1, term: 2 });
});

describe("the last batch of a killed node", () => {
  /**
   * Writes two batches, damages the newest segment, and scans the log.
   * @param damage receives the segment, and the offset of the second batch
   */
  async function scanAfter(
    damage: (bytes: Uint8Array, batch: number) => void,
    { restarts = false, snapshot = 0 } = {},
  ) {
    const disk = new FaultyDisk(512);
    const storage = new WalStorage({ directory: DIRECTORY, fileSystem: disk.mount() });
    let reports = new Reports();
    await storage.open(reports);
    storage.writeHardState({ term: 1, vote: 2 });
    storage.append(1, entry(1, 500, 1));
    storage.sync();
    await reports.settled(storage);
    if (restarts) {
      await storage.close();
      reports = new Reports();
      await storage.open(reports);
    }
    const segment = `${DIRECTORY}/wal-000000000${restarts ? 2 : 1}.log`;
    const batch = disk.contents().get(segment)?.length ?? 0;
    if (snapshot > 0) storage.compact(snapshot);
    storage.append(Math.max(1, snapshot) + 1, entry(1, 100, 1));
    storage.sync();
    await reports.settled(storage);
    const files = disk.contents();
    await storage.close();
    damage(files.get(segment) as Uint8Array, batch);
    const killed = new WalStorage({ directory: DIRECTORY, fileSystem: FaultyDisk.of(files, 512).mount() });
    return (await killed.repair.salvage()).survey(0);
  }

  test.each([0, 0xa5])(
    "is not torn if its sector of bytes %i also has the end of the batch before it",
    async (byte) => {
      const { head, suspects } = await scanAfter((bytes) => bytes.fill(byte, 512));
      expect(head).toEqual({ index: 2, term: 1 });
      expect(suspects).toEqual([]);
    },
  );

  test.each([0, 0xa5])("is not torn if its sector of bytes %i also has the segment header", async (byte) => {
    const { head } = await scanAfter((bytes) => bytes.fill(byte), { restarts: true });
    expect(head).toEqual({ index: 2, term: 1 });
  });

  test("is not torn if it alone is garbage", async () => {
    expect((await scanAfter((bytes, batch) => bytes.fill(0xa5, batch))).head).toEqual({ index: 2, term: 1 });
  });

  test("is torn if it alone is zeros", async () => {
    const found = await scanAfter((bytes, batch) => bytes.fill(0, batch));
    expect(found).toMatchObject({ head: { index: 1, term: 1 }, damage: [] });
  });

  test("does not end the log if the damaged segment has no room for it", async () => {
    const disk = new FaultyDisk(512);
    const storage = new WalStorage({ directory: DIRECTORY, fileSystem: disk.mount() });
    const reports = new Reports();
    await storage.open(reports);
    storage.writeHardState({ term: 1, vote: 2 });
    const segment = `${DIRECTORY}/wal-0000000001.log`;
    const segments: Uint8Array[] = [];
    for (const entries of [[entry(1, 500, 1)], Array<Uint8Array>(100).fill(entry(1, 8, 1))]) {
      storage.append(segments.length + 1, concat(entries));
      storage.sync();
      await reports.settled(storage);
      segments.push(disk.contents().get(segment) as Uint8Array);
    }
    // The power has failed after the write of last-batch. Only the start of the batch is there, and it is garbage.
    const files = disk.contents().set(segment, concat([segments[0] as Uint8Array, new Uint8Array(200).fill(0xa5)]));
    await storage.close();
    const killed = new WalStorage({ directory: DIRECTORY, fileSystem: FaultyDisk.of(files, 512).mount() });
    expect((await (await killed.repair.salvage()).survey(0)).head.index).toBeLessThan(101);
  });

  test("may have entries after a leader's snapshot whose file is gone", async () => {
    const { head } = await scanAfter((bytes) => bytes.fill(0xa5, 512), { snapshot: 500 });
    expect(head).toEqual({ index: 501, term: 1 });
  });
});

describe("the starts of terms", () => {
  const opened = async () => {
    const disk = new FaultyDisk(512);
    const storage = new WalStorage({ directory: DIRECTORY, fileSystem: disk.mount() });
    const reports = new Reports();
    await storage.open(reports);
    storage.writeHardState({ term: 1000, vote: 0 });
    /** Syncs, and scans a copy of the checkpoint without any segment. */
    const scanned = async () => {
      storage.sync();
      await reports.settled(storage);
      const files = new Map([...disk.contents()].filter(([name]) => name.endsWith("checkpoint")));
      const copy = new WalStorage({ directory: DIRECTORY, fileSystem: FaultyDisk.of(files, 512).mount() });
      return (await (await copy.repair.salvage()).survey(0)).termStarts;
    };
    await scanned();
    return { storage, scanned };
  };

  test("have a second record when their entries are reported durable", async () => {
    const { storage, scanned } = await opened();
    for (const [i, term] of [1, 1, 2].entries()) storage.append(i + 1, entry(term, 8, i));
    const first = { first: 1, term: 1, parent: 0 };
    expect(await scanned()).toEqual([first, { first: 3, term: 2, parent: 1 }]);
    storage.truncate(2);
    storage.append(2, entry(3, 8, 0));
    expect(await scanned()).toEqual([first, { first: 2, term: 3, parent: 1 }]);
    storage.compact(9);
    storage.append(10, entry(5, 8, 0));
    expect(await scanned()).toEqual([{ first: 10, term: 5, followsSnapshot: true }]);
  });

  test("may be more than a page holds", async () => {
    const { storage, scanned } = await opened();
    const starts = Array.from({ length: 300 }, (_, i) => ({ first: i + 1, term: i + 1, parent: i }));
    for (const { first, term } of starts) storage.append(first, entry(term, 8, 0));
    expect(await scanned()).toEqual(starts);
    storage.compact(299);
    storage.append(301, entry(301, 8, 0));
    expect(await scanned()).toHaveLength(2);
  });
});
