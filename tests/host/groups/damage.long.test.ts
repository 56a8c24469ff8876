/** The shared log by itself, with damage: it keeps everything that is intact, and knows what each group has lost. */

import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { crc32c } from "../../../host/base/crc32c.js";
import { entriesIn } from "../../../host/core/entry.js";
import { UNBOUNDED } from "../../../host/groups/heads/head.js";
import { GroupWal, type GroupWalNotice } from "../../../host/groups/wal/wal.js";
import { StoppedNode } from "../../../host/node/stopped-node.js";
import { WalStorage } from "../../../host/storage/wal/wal.js";
import type { LogRepair } from "../../../host/traits/repair.js";
import { DamageError, READ_LATER, type Storage } from "../../../host/traits/storage.js";
import { concat, Reports } from "../../../sim/conformance/log-model.js";
import { Clock } from "../../support/clocks.js";
import { byExtent, longTest } from "../../support/extent.js";
import { drawFrom, FaultyDisk } from "../storage/faulty-disk.js";
import { flipBit } from "./group-hosts.js";

const DIRECTORY = "/groups";
const SEGMENT = `${DIRECTORY}/wal-0000000001.log`;
const TABLES = [`${DIRECTORY}/heads`, `${DIRECTORY}/heads.journal`];
const SECTOR = 512;
const GROUPS = [1, 2, 3];
const clock = new Clock(0);

/** An entry whose payload names it. */
function entryOf(group: number, index: number, term: number): Uint8Array {
  const bytes = Buffer.alloc(40, 0);
  bytes.writeUInt32LE(term, 0);
  bytes.writeUInt32LE(24, 8);
  bytes.fill(".", 16).write(`${group}/${index}/${term}`, 16);
  return bytes;
}

function namesOf(runs: Iterable<Uint8Array>): string[] {
  const entries = Array.from(runs, (run) =>
    Array.from(entriesIn(run), (entry) => Buffer.from(entry).toString("latin1", 16)),
  );
  return entries.flat().map((name) => name.replace(/[.\0]+$/, ""));
}

async function openWal(disk: FaultyDisk, notices: GroupWalNotice[] = []): Promise<GroupWal> {
  const wal = new GroupWal({ directory: DIRECTORY, fileSystem: disk.mount(), schedule: queueMicrotask });
  await wal.open((notice) => notices.push(notice));
  return wal;
}

/** A group that has an open storage. */
class Writer extends Reports {
  readonly damage: DamageError[] = [];

  private constructor(
    readonly group: number,
    readonly storage: Storage,
  ) {
    super();
  }

  static async open(wal: GroupWal, group: number): Promise<Writer> {
    const writer = new Writer(group, wal.storage(group));
    await writer.storage.open(writer);
    return writer;
  }

  damaged(error: DamageError): void {
    this.damage.push(error);
  }

  async vote(term: number, vote: number): Promise<void> {
    this.storage.writeHardState({ term, vote });
    await this.sync();
  }

  async append(term: number, ...indexes: number[]): Promise<void> {
    this.storage.append(indexes[0] ?? 0, concat(indexes.map((index) => entryOf(this.group, index, term))));
    await this.sync();
  }

  async sync(): Promise<void> {
    this.storage.sync();
    await this.settled(this.storage);
  }
}

/** An open log in which each group has voted twice, and has had entries truncated and compacted. */
async function written(notices?: GroupWalNotice[]) {
  const disk = new FaultyDisk(SECTOR);
  const wal = await openWal(disk, notices);
  const writers = await Promise.all(GROUPS.map((group) => Writer.open(wal, group)));
  for (const writer of writers) {
    await writer.vote(1, 1);
    await writer.append(1, 1, 2);
    await writer.append(1, 3, 4, 5);
  }
  for (const writer of writers) {
    await writer.vote(2, writer.group);
    writer.storage.truncate(5);
    writer.storage.compact(2);
    await writer.append(2, 5, 6);
  }
  await clock.sleep(0);
  return { disk, wal, writers: writers as [Writer, Writer, Writer] };
}

const logOf = (group: number) => [`${group}/3/1`, `${group}/4/1`, `${group}/5/2`, `${group}/6/2`];

/** What a group's node would find. The vote is undefined if it is unknown. */
async function find(wal: GroupWal, group: number) {
  const storage = wal.storage(group);
  try {
    const { compacted, entries, hardState, lastIndex } = await storage.open(new Reports());
    const names = namesOf(Array.from(entries, ({ bytes }) => bytes));
    await storage.close();
    return { isDamaged: false, hardState, last: Math.max(compacted, lastIndex), entries: names };
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
  }
  const scan = await (await (storage.repair as LogRepair).salvage()).survey(0);
  const { head, isVoteKnown, spans, term, vote } = scan;
  const each = spans.flatMap((span) =>
    Array.from({ length: span.last + 1 - span.first }, (_, i) => scan.read(span, span.first + i).subarray(0, 40)),
  );
  return {
    isDamaged: true,
    hardState: isVoteKnown ? { term, vote } : undefined,
    last: head.index,
    entries: namesOf(each),
  };
}

function whole(group: number) {
  return { isDamaged: false, hardState: { term: 2, vote: group }, last: 6, entries: logOf(group) };
}

function without(group: number, ...lost: string[]) {
  return { ...whole(group), isDamaged: true, entries: logOf(group).filter((name) => !lost.includes(name)) };
}

/** A copy of a disk with changed files. */
function changed(disk: FaultyDisk, change: (files: Map<string, Uint8Array>, segment: Buffer) => void): FaultyDisk {
  const files = disk.contents();
  const segment = files.get(SEGMENT) as Uint8Array;
  change(files, Buffer.from(segment.buffer, segment.byteOffset, segment.length));
  return FaultyDisk.of(files, SECTOR);
}

/** Gives all records the checksums of their present bytes. */
function reseal(segment: Buffer): void {
  for (let at = 64, end = 0; at < segment.length; at = end) {
    end = at + 32 + segment.readUInt32LE(at + 4);
    segment.writeUInt32LE(crc32c(segment.subarray(at + 4, end)), at);
  }
}

/** Fills the record with this entry with garbage, headers and all. */
function destroy(segment: Buffer, name: string): void {
  const at = segment.indexOf(name);
  segment.fill(0xa5, at - 100, at);
}

/** Kills the process right after these writes are reported durable. */
async function unconfirmed(disk: FaultyDisk, write: () => Promise<unknown>): Promise<void> {
  let isDurable = false;
  const journal = disk.names.get(TABLES[1] as string);
  disk.hold();
  void write().then(() => {
    isDurable = true;
  });
  await clock.until(() => isDurable || void disk.releaseOne());
  // A kill would finish the confirmation that is in flight.
  const durable = journal?.durable.bytes.slice() ?? new Uint8Array(0);
  disk.kill();
  journal?.cached.write(0, durable);
}

test("a host outlives a shortage of file descriptors", async () => {
  const { disk, wal, writers } = await written();
  disk.fault = (call) => (call === "open" || call === "list" ? "EMFILE" : undefined);
  wal.checkpoint();
  await writers[0].append(2, 7);
  await clock.sleep(0);
  disk.fault = () => undefined;
  await wal.close();
  expect(wal.failure).toBeUndefined();
});

test("a read waits for a file descriptor, and loses no entry", async () => {
  const { disk, wal } = await written();
  const read = () => wal.storage(1).read(6, 1, new Uint8Array(4096));
  disk.fault = (call) => (call === "open" ? "EMFILE" : undefined);
  expect(read()).toBe(READ_LATER);
  disk.fault = () => undefined;
  expect(read()).toBeGreaterThan(0);
  await wal.close();
  expect(wal.failure).toBeUndefined();
});

describe("at a start", () => {
  test("a stale table of heads cuts no intact entries", async () => {
    const { disk, wal, writers } = await written();
    const old = disk.contents();
    for (const index of [7, 8, 9]) await writers[0].append(2, index);
    await wal.close();
    const stale = changed(disk, (files, segment) => {
      for (const name of TABLES) files.set(name, old.get(name) as Uint8Array);
      destroy(segment, "1/9/2");
    });
    const found = await find(await openWal(stale), 1);
    expect(found).toMatchObject({ isDamaged: true, entries: [...logOf(1), "1/7/2", "1/8/2"] });
    expect(found.last).toBeGreaterThanOrEqual(9);
  });

  longTest("a flipped bit costs at most one entry, and no vote", async () => {
    const { disk, wal } = await written();
    await wal.close();
    const step = byExtent({ quick: 53, all: 13 });
    let hits = 0;
    for (let at = 0; at < (disk.contents().get(SEGMENT)?.length ?? 0); at += step) {
      const opened = await openWal(
        changed(disk, (_, segment) => segment.writeUInt8(segment.readUInt8(at) ^ (1 << (at % 8)), at)),
      );
      const found = await Promise.all(GROUPS.map((group) => find(opened, group)));
      expect(found.map(({ hardState, last }) => ({ hardState, last }))).toEqual(
        GROUPS.map(whole).map(({ hardState, last }) => ({ hardState, last })),
      );
      const lost = GROUPS.map((group, i) => logOf(group).filter((name) => !found[i]?.entries.includes(name)));
      expect(
        found.map(({ isDamaged }) => isDamaged),
        `byte ${at}`,
      ).toEqual(lost.map(({ length }) => length > 0));
      expect(lost.flat().length).toBeLessThanOrEqual(1);
      hits += lost.flat().length;
    }
    expect(hits).toBeGreaterThan(400 / step);
  });

  test.each([0, 0xa5])("a sector filled with %i costs no vote, and no entry outside it", async (filler) => {
    const { disk, wal } = await written();
    await wal.close();
    for (const [name, bytes] of disk.contents()) {
      for (let at = 0; at < bytes.length; at += SECTOR) {
        const opened = await openWal(changed(disk, (files) => files.get(name)?.fill(filler, at, at + SECTOR)));
        const near =
          name === SEGMENT ? Buffer.from(bytes).toString("latin1", Math.max(0, at - 40), at + SECTOR + 140) : "";
        for (const group of GROUPS) {
          const { entries, hardState, isDamaged, last } = await find(opened, group);
          expect({ hardState, last }, `${name} at ${at}`).toEqual({ hardState: { term: 2, vote: group }, last: 6 });
          expect(entries).toEqual(expect.arrayContaining(logOf(group).filter((entry) => !near.includes(entry))));
          if (!isDamaged) expect(entries).toEqual(logOf(group));
        }
      }
    }
  });

  test("damage in compacted entries needs no repair, and is told", async () => {
    const { disk, wal } = await written();
    await wal.close();
    const notices: GroupWalNotice[] = [];
    const opened = await openWal(
      changed(disk, (_, segment) => destroy(segment, "2/1/1")),
      notices,
    );
    for (const group of GROUPS) expect(await find(opened, group)).toEqual(whole(group));
    expect(notices).toEqual([
      { kind: "damage-found", message: expect.stringMatching(/wal-0000000001\.log is damaged at byte \d+/) },
      { kind: "repaired", message: expect.stringContaining("No group needs its peers") },
    ]);
  });

  test("a truncated entry does not come back in place of a lost one", async () => {
    const { disk, wal } = await written();
    await wal.close();
    const opened = await openWal(
      changed(disk, (_, segment) => segment.fill(0xa5, segment.indexOf("2/5/2") - 260, segment.indexOf("2/5/2"))),
    );
    expect(await find(opened, 2)).toMatchObject({
      isDamaged: true,
      last: 6,
      entries: ["2/3/1", "2/4/1", "2/5/1", "2/6/2"],
    });
  });

  test("the entries of a removed group do not stand in for those of its successor", async () => {
    const { disk, wal, writers } = await written();
    await writers[0].storage.close();
    const from = disk.contents().get(SEGMENT)?.length;
    wal.remove(1);
    const successor = await Writer.open(wal, 1);
    await successor.vote(1, 1);
    await successor.append(1, 1, 2);
    const to = disk.contents().get(SEGMENT)?.length;
    await writers[1].append(2, 7);
    await wal.close();
    const opened = await openWal(changed(disk, (_, segment) => segment.fill(0xa5, from, to)));
    expect(await find(opened, 1)).toEqual({ isDamaged: true, hardState: { term: 1, vote: 1 }, last: 2, entries: [] });
  });

  test.each([true, false])(
    "nor do they without a table; the gap hides the successor's beginning too: %s",
    async (isLong) => {
      const { disk, wal, writers } = await written();
      await writers[0].storage.close();
      const from = disk.contents().get(SEGMENT)?.length;
      wal.remove(1);
      await wal.flush();
      const removed = disk.contents().get(SEGMENT)?.length;
      const successor = await Writer.open(wal, 1);
      await successor.vote(1, 1);
      await successor.append(1, 1, 2);
      const to = isLong ? disk.contents().get(SEGMENT)?.length : removed;
      await successor.append(1, 3);
      await wal.close();
      const damaged = changed(disk, (files, segment) => {
        for (const name of TABLES) files.delete(name);
        // An earlier release has left no tombstone.
        if (!isLong) for (const name of files.keys()) if (name.includes("removed")) files.delete(name);
        segment.write("1/old", segment.indexOf("1/3/1"));
        reseal(segment);
        segment.fill(0xa5, segment.lastIndexOf("1/2/1") - 100, segment.lastIndexOf("1/2/1"));
        segment.fill(0xa5, from, to);
      });
      const { entries } = await find(await openWal(damaged), 1);
      expect(entries).toEqual(isLong ? ["1/3/1"] : ["1/1/1", "1/3/1"]);
    },
  );

  test.each([false, true])("an outdated table does not bring a removed group back; cut off: %s", async (isCut) => {
    const { disk, wal, writers } = await written();
    const older = disk.contents().get(TABLES[1] as string) as Uint8Array;
    await writers[0].storage.close();
    const from = disk.contents().get(SEGMENT)?.length;
    wal.remove(1);
    await wal.flush();
    const to = disk.contents().get(SEGMENT)?.length;
    if (isCut) wal.log?.evacuate();
    await writers[1].append(2, 7);
    await clock.until(() => disk.names.has(SEGMENT) !== isCut);
    await wal.close();
    expect([...disk.names.keys()].some((name) => name.includes("removed"))).toBe(!isCut);
    if (isCut) flipBit(disk, "2/7/2");
    const files = disk.contents();
    files.get(SEGMENT)?.fill(0xa5, from, to);
    // All copies have lost their rows from the last one before the removal on.
    const end = Math.floor(older.subarray(0, 4096).findLastIndex(Boolean) / 64) * 64;
    for (const name of TABLES) files.set(name, files.get(name)?.subarray(0, end) as Uint8Array);
    expect((await openWal(FaultyDisk.of(files, SECTOR))).groups.toSorted()).toEqual([2, 3]);
  });

  test("a directory with two files of heads and no journal opens without a notice", async () => {
    const { disk, wal } = await written();
    await wal.close();
    const older = changed(disk, (files) => {
      files.set(`${DIRECTORY}/heads.copy`, files.get(TABLES[0] as string) as Uint8Array);
      files.delete(TABLES[1] as string);
    });
    const notices: GroupWalNotice[] = [];
    const opened = await openWal(older, notices);
    for (const group of GROUPS) expect(await find(opened, group)).toEqual(whole(group));
    expect([notices, older.names.has(`${DIRECTORY}/heads.copy`)]).toEqual([[], false]);
  });

  test("zeros in place of an acknowledged last write are damage, even right after a kill", async () => {
    const { disk } = await written();
    const opened = await openWal(changed(disk, (_, segment) => segment.fill(0, segment.indexOf("3/5/2") - 120)));
    expect([await find(opened, 1), await find(opened, 3)]).toEqual([whole(1), without(3, "3/5/2", "3/6/2")]);
  });

  test("after a kill, the end of each group is known even if any sector of the table is lost too", async () => {
    const { disk } = await written();
    for (const name of TABLES) {
      for (let at = 0; at < (disk.contents().get(name)?.length ?? 0); at += SECTOR) {
        const damaged = changed(disk, (files, segment) => {
          files.get(name)?.fill(0, at, at + SECTOR);
          files.set(SEGMENT, segment.subarray(0, segment.indexOf("3/5/2")));
        });
        const opened = await openWal(damaged);
        expect([await find(opened, 1), await find(opened, 3)]).toEqual([whole(1), without(3, "3/5/2", "3/6/2")]);
      }
    }
  });

  test("a last batch that was reported and is not confirmed yet counts if the end of the log is damaged", async () => {
    const { disk, writers } = await written();
    await unconfirmed(disk, () => writers[0].append(2, 7));
    const opened = await openWal(changed(disk, (_, segment) => segment.fill(0, segment.indexOf("3/6/2"))));
    expect([await find(opened, 1), await find(opened, 2)]).toEqual([{ ...without(1), last: 7 }, whole(2)]);
  });

  test.each([false, true])(
    "a last batch that seems torn costs no vote, and its entries need no repair; other damage: %s",
    async (hasOtherDamage) => {
      const { disk, wal, writers } = await written();
      const end = disk.contents().get(SEGMENT)?.length;
      const newcomer = await Writer.open(wal, 4);
      await unconfirmed(disk, () => Promise.all([writers[0].vote(3, 2), writers[1].append(2, 7), newcomer.vote(1, 3)]));
      const damaged = changed(disk, (_, segment) => {
        segment.fill(0, end);
        if (hasOtherDamage) destroy(segment, "2/1/1");
      });
      const notices: GroupWalNotice[] = [];
      await openWal(damaged, notices);
      expect(notices.map(({ kind }) => kind)).toEqual(hasOtherDamage ? ["damage-found", "repaired"] : ["torn-tail"]);
      damaged.crash(drawFrom(1));
      const opened = await openWal(damaged);
      expect([await find(opened, 1), await find(opened, 2), await find(opened, 4)]).toEqual([
        { ...whole(1), hardState: { term: 3, vote: 2 } },
        whole(2),
        { isDamaged: false, hardState: { term: 1, vote: 3 }, last: 0, entries: [] },
      ]);
    },
  );

  test("a lost last batch that has written a group again leaves its earlier entries", async () => {
    const { disk, wal, writers } = await written();
    await unconfirmed(disk, () => {
      wal.log?.rewrite(1);
      return writers[1].append(2, 7);
    });
    const opened = await openWal(changed(disk, (_, segment) => segment.fill(0, segment.indexOf("3/6/2"))));
    expect(await find(opened, 1)).toEqual(whole(1));
  });

  test("after a clean stop, a file that was cut short costs only what was cut off, even without the journal", async () => {
    const { disk, wal } = await written();
    await wal.close();
    const opened = await openWal(
      changed(disk, (files, segment) => {
        files.set(SEGMENT, segment.subarray(0, segment.indexOf("3/5/2")));
        files.delete(TABLES[1] as string);
      }),
    );
    expect([await find(opened, 1), await find(opened, 3)]).toEqual([whole(1), without(3, "3/5/2", "3/6/2")]);
    // The next start voids that knowledge.
    const writer = await Writer.open(await openWal(disk), 1);
    await writer.append(2, 7);
    const files = disk.contents();
    files.delete(TABLES[1] as string);
    files.delete(`${DIRECTORY}/wal-0000000002.log`);
    expect(await find(await openWal(FaultyDisk.of(files, SECTOR)), 1)).toMatchObject({
      isDamaged: true,
      last: UNBOUNDED,
    });
  });

  test("flipped bits in the last writes concern only their groups, even if the table of heads lacks them", async () => {
    const { disk, writers } = await written();
    const older = disk.contents();
    await writers[0].append(2, 7, 8);
    await writers[1].append(2, 7);
    flipBit(disk, "1/7/2");
    flipBit(disk, "2/7/2");
    const opened = await openWal(
      changed(disk, (files) => {
        for (const name of TABLES) files.set(name, older.get(name) as Uint8Array);
      }),
    );
    expect(await find(opened, 1)).toEqual({ ...without(1), last: 8, entries: [...logOf(1), "1/8/2"] });
    expect(await find(opened, 2)).toEqual({ ...without(2), last: 7 });
    expect(await find(opened, 3)).toEqual(whole(3));
  });

  test("a damaged record that claims a later place does not become the end of its group", async () => {
    const { disk, wal } = await written();
    await wal.close();
    const opened = await openWal(
      changed(disk, (_, segment) => {
        const at = segment.indexOf("2/3/1");
        // Before the entry's payload are its header, its seal, two headers, and the record's index.
        segment.writeUInt32LE(1000, at - 16 - 40 - 32 - 8);
      }),
    );
    expect(await find(opened, 2)).toEqual(without(2, "2/3/1"));
  });

  test.each(TABLES)("zeros at the start of %s are told", async (name) => {
    const { disk } = await written();
    const notices: GroupWalNotice[] = [];
    await openWal(
      changed(disk, (files) => files.get(name)?.fill(0, 0, SECTOR)),
      notices,
    );
    expect(notices).toMatchObject([{ message: expect.stringContaining(`${name} is damaged`) }, { kind: "repaired" }]);
  });

  test("a group knows its last configuration entry, unless that is among the lost ones", async () => {
    const { disk, wal, writers } = await written();
    const configuration = (group: number, index: number, term: number) => entryOf(group, index, term).fill(2, 12, 13);
    for (const writer of writers.slice(1)) {
      writer.storage.append(7, configuration(writer.group, 7, 2));
      await writer.append(2, 8);
    }
    // In group 3, another one replaces it.
    await writers[2].vote(3, 1);
    writers[2].storage.truncate(7);
    writers[2].storage.append(7, configuration(3, 7, 3));
    await wal.close();
    const damaged = changed(disk, (_, segment) => {
      for (const name of ["1/6/2", "2/8/2"]) destroy(segment, name);
      segment.fill(0xa5, segment.indexOf("3/7/3") - 200, segment.indexOf("3/7/3"));
    });
    await (await openWal(damaged)).close();
    const opened = await openWal(damaged);
    const scans = GROUPS.map(async (group) => (await opened.storage(group).repair?.salvage())?.survey(0));
    expect(await Promise.all(scans)).toMatchObject([
      { lastConfiguration: { index: 2 } },
      { lastConfiguration: { index: 7, term: 2 } },
      { lastConfiguration: undefined, configurations: [{ index: 7, term: 2 }] },
    ]);
  });

  test("the two tables of heads repair each other", async () => {
    const { disk, wal } = await written();
    await wal.close();
    const opened = await openWal(
      changed(disk, (files, segment) => {
        for (const [i, name] of TABLES.entries()) files.get(name)?.fill(0xa5, 70 + 64 * i, 72 + 64 * i);
        destroy(segment, "3/5/2");
      }),
    );
    expect([await find(opened, 1), await find(opened, 2)]).toEqual([whole(1), whole(2)]);
  });

  test("without a table, a gap hides the votes and ends of all groups, and perhaps whole groups", async () => {
    const { disk, wal } = await written();
    await wal.close();
    const damaged = changed(disk, (files, segment) => {
      for (const name of TABLES) files.delete(name);
      destroy(segment, "2/6/2");
    });
    await (await openWal(damaged)).close();
    // The log is intact by now, and still knows.
    const opened = await openWal(damaged);
    expect(await find(opened, 1)).toEqual({ ...without(1), hardState: undefined, last: UNBOUNDED });
    expect(await find(opened, 3)).toEqual(whole(3));
    expect(await find(opened, 4)).toEqual({ isDamaged: true, hardState: undefined, last: UNBOUNDED, entries: [] });
  });

  test("every segment has a version that earlier releases refuse, also after a rebuild and a repair", async () => {
    const versions = (disk: FaultyDisk) =>
      [...disk.contents()].filter(([name]) => name.includes("wal-")).map(([, bytes]) => bytes[12]);
    const { disk, wal } = await written();
    await wal.close();
    expect(versions(disk)).toEqual([102]);
    flipBit(disk, "2/4/1");
    const opened = await openWal(disk);
    expect(versions(disk)).toEqual([102, 102]);
    opened.log?.evacuate();
    await opened.close();
    expect(new Set(versions(disk))).toEqual(new Set([102]));
  });

  test("in a log that was rebuilt, wrong bytes in an entry still cost only that entry", async () => {
    const { disk, wal } = await written();
    await wal.close();
    flipBit(disk, "2/4/1");
    await (await openWal(disk)).close();
    flipBit(disk, "1/4/1");
    flipBit(disk, "3/4/1");
    const opened = await openWal(disk);
    expect([await find(opened, 1), await find(opened, 3)]).toEqual([without(1, "1/4/1"), without(3, "3/4/1")]);
  });

  test("power may fail at any call of a rebuild", async () => {
    const { disk, wal } = await written();
    await wal.close();
    flipBit(disk, "2/4/1");
    for (let calls = 0, isDone = false; !isDone; calls++) {
      const copy = changed(disk, () => undefined);
      copy.hold();
      void openWal(copy).then(
        () => {
          isDone = true;
        },
        () => undefined,
      );
      for (let i = 0; i <= calls; i++) {
        await new Promise((resolve) => setImmediate(resolve));
        copy.releaseOne();
      }
      copy.crash(drawFrom(calls));
      const opened = await openWal(copy);
      expect([await find(opened, 1), await find(opened, 2)], `${calls} calls`).toEqual([whole(1), without(2, "2/4/1")]);
    }
  });

  test("a damaged log of a single node is refused, and left as it is", async () => {
    const disk = new FaultyDisk(SECTOR);
    const single = new WalStorage({ directory: DIRECTORY, fileSystem: disk.mount() });
    await single.open(new Reports());
    single.writeHardState({ term: 1, vote: 1 });
    single.append(1, entryOf(1, 1, 1));
    single.repair.committed(1);
    await single.close();
    flipBit(disk, "1/1/1");
    const before = disk.contents();
    await expect(openWal(disk)).rejects.toThrow("not the log of a group host");
    expect(disk.contents()).toEqual(before);
  });

  test.each([false, true])("the recovery of a single node refuses the directory; damaged: %s", async (isDamaged) => {
    const { disk, wal } = await written();
    await wal.close();
    if (isDamaged) flipBit(disk, "2/4/1");
    const before = disk.contents();
    const stopped = new StoppedNode({ id: 1, directory: DIRECTORY, fileSystem: disk.mount(), acceptsLoss: true });
    await expect(stopped.write([{ id: 1 }])).rejects.toThrow(/the shared log of a host of groups.*GroupHost\.recover/);
    stopped.release();
    expect(disk.contents()).toEqual(before);
  });
});

describe("while the log is open", () => {
  test("a batch is reported only with its rows, which take one more sync, beside the log's", async () => {
    const { disk, writers } = await written();
    const { storage } = writers[0];
    const journal = disk.names.get(TABLES[1] as string);
    const { serial } = journal ?? {};
    const ticks = () => new Promise((resolve) => setImmediate(resolve));
    disk.hold();
    disk.calls.length = 0;
    void writers[0].vote(3, 2);
    // The log's write and sync. The journal's write has begun between them.
    for (const which of [0, 1]) await ticks().then(() => disk.releaseOne(which));
    await ticks();
    expect([disk.calls, journal?.serial, storage.written - storage.durable]).toEqual([["write", "sync"], serial, 1]);
    for (let i = 0; i < 2; i++) await ticks().then(() => disk.releaseOne());
    await ticks();
    expect([disk.calls, storage.written - storage.durable]).toEqual([["write", "sync", "write", "sync"], 0]);
  });

  test("a journal that takes no writes is replaced, and that is told", async () => {
    const notices: GroupWalNotice[] = [];
    const { disk, writers } = await written(notices);
    let writes = 0;
    disk.fault = (call) => (call === "write" && ++writes === 2 ? "EIO" : undefined);
    await writers[0].append(2, 7);
    expect(notices).toMatchObject([
      { kind: "damage-found", message: expect.stringContaining("heads.journal takes no writes") },
      { kind: "repaired" },
    ]);
    expect(writers[0].failures).toEqual([]);
  });

  test("a read that meets damage loses one entry, which a copy replaces", async () => {
    const notices: GroupWalNotice[] = [];
    const { disk, wal, writers } = await written(notices);
    const { damage, storage } = writers[1];
    const repair = storage.repair as LogRepair;
    flipBit(disk, "2/4/1");
    const into = new Uint8Array(1024);
    expect(namesOf([into.subarray(0, storage.read(3, 4, into))])).toEqual(["2/3/1"]);
    expect(storage.read(4, 1, into)).toBe(READ_LATER);
    expect(damage).not.toEqual([]);
    expect(repair.spans().filter(({ isLost }) => isLost)).toMatchObject([{ first: 4, last: 4, term: 1 }]);
    await clock.until(() => notices.at(-1)?.kind === "repaired" && !disk.names.has(SEGMENT));
    // The loss is durable, and the damaged file is gone.
    expect(await find(await openWal(FaultyDisk.of(disk.contents(), SECTOR)), 2)).toEqual(without(2, "2/4/1"));
    repair.patch(4, entryOf(2, 4, 1));
    await repair.rewrite();
    await wal.close();
    const opened = await openWal(disk, notices);
    for (const group of GROUPS) expect(await find(opened, group)).toEqual(whole(group));
    expect(notices.map(({ kind }) => kind)).toEqual(["damage-found", "repaired"]);
  });

  test.each([
    ["a segment's header", SEGMENT],
    ["the table of heads", TABLES[0] as string],
    ["its journal", TABLES[1] as string],
    ["the checkpoint", `${DIRECTORY}/checkpoint`],
  ])("scrubbing finds rot in %s, and no group notices", async (_, name) => {
    const notices: GroupWalNotice[] = [];
    const { disk, wal, writers } = await written(notices);
    disk.names.get(name)?.scatter({ at: 0, before: Uint8Array.of(), bytes: Uint8Array.of(0xa5, 0xa5) });
    while (!(await wal.scrub()));
    await clock.until(() => notices.length === 2);
    expect(notices).toMatchObject([
      { kind: "damage-found", message: expect.stringContaining(name) },
      { kind: "repaired" },
    ]);
    expect(writers.flatMap(({ damage, failures }) => [...damage, ...failures])).toEqual([]);
    await wal.close();
    const opened = await openWal(disk, notices);
    for (const group of GROUPS) expect(await find(opened, group)).toEqual(whole(group));
    expect(notices).toHaveLength(2);
  });

  test("a segment that vanishes costs its entries, and the log goes on", async () => {
    const { disk, wal, writers } = await written();
    disk.volume.changeName({ remove: SEGMENT });
    while (!(await wal.scrub()));
    await clock.until(() => !wal.isDamaged);
    await writers[0].append(2, 7);
    await wal.close();
    expect(await find(await openWal(disk), 1)).toEqual({ ...without(1), last: 7, entries: ["1/7/2"] });
  });
});

describe("a log of format 1", () => {
  const segment = () => Uint8Array.from(readFileSync(new URL("format-1.log", import.meta.url)));
  const commandsOf = (group: number) => ["", ...[1, 2, 3, 4].map((command) => `group ${group} command ${command}`)];

  test("opens whole, and is rewritten, so that rot costs single entries", async () => {
    const disk = FaultyDisk.of(new Map([[SEGMENT, segment()]]), SECTOR);
    const notices: GroupWalNotice[] = [];
    const wal = await openWal(disk, notices);
    expect(wal.groups).toEqual([1, 2]);
    const intact = (group: number) => ({
      isDamaged: false,
      hardState: { term: 1, vote: 1 },
      last: 5,
      entries: commandsOf(group),
    });
    expect([await find(wal, 1), await find(wal, 2)]).toEqual([intact(1), intact(2)]);
    await clock.until(() => !disk.names.has(SEGMENT));
    await wal.close();
    expect(notices).toEqual([]);
    flipBit(disk, "group 2 command 3");
    const opened = await openWal(disk);
    expect(await find(opened, 1)).toEqual(intact(1));
    expect(await find(opened, 2)).toEqual({ ...intact(2), isDamaged: true, entries: commandsOf(2).toSpliced(3, 1) });
  });

  longTest("with a flipped bit loses the entries of one record, and no vote or end of a log", async () => {
    const { length } = segment();
    // The last record is a mark.
    for (let at = 64; at < length - 32; at += byExtent({ quick: 23, all: 7 })) {
      const bytes = Buffer.from(segment());
      bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << (at % 8)), at);
      const wal = await openWal(FaultyDisk.of(new Map([[SEGMENT, Uint8Array.from(bytes)]]), SECTOR));
      for (const group of [1, 2]) {
        const { entries, hardState, isDamaged, last } = await find(wal, group);
        expect({ hardState, last }, `byte ${at}`).toEqual({ hardState: { term: 1, vote: 1 }, last: 5 });
        expect(commandsOf(group)).toEqual(expect.arrayContaining(entries));
        expect(isDamaged).toBe(entries.length < 5);
      }
      expect(await find(wal, 3)).toMatchObject({ isDamaged: false, last: 0 });
    }
  });

  test("with other damage keeps its intact records, and trusts votes only if holes explain all lost envelopes", async () => {
    const find1 = async (...hits: string[]) => {
      const disk = FaultyDisk.of(new Map([[SEGMENT, segment()]]), SECTOR);
      for (const hit of hits) flipBit(disk, hit);
      return find(await openWal(disk), 1);
    };
    expect(await find1("group 2 command 1", "2 command 1")).toEqual({
      isDamaged: true,
      hardState: { term: 1, vote: 1 },
      last: 5,
      entries: commandsOf(1).toSpliced(1, 2),
    });
    expect(await find1("group 2 command 3", "2 command 3")).toMatchObject({ hardState: undefined, last: UNBOUNDED });
  });
});
