/** Directories of format 1, in which a batch has one checksum, that are damaged before their first start with this release. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { concat } from "../../../host/base/bytes.js";
import { EntryKind } from "../../../host/core/abi.js";
import { RecordKind } from "../../../host/groups/wal/format.js";
import { PartialLog } from "../../../host/groups/wal/partial-log.js";
import { drawFrom } from "../storage/faulty-disk.js";
import { cutUp, entry, OldSegment, seeds, tally, words } from "../storage/old-segment.js";
import { GroupCluster, putFile } from "./group-hosts.js";

const HOSTS = [1, 2, 3];
/** Group 3 is idle: it has written nothing since the damaged batch. */
const GROUPS = [1, 2, 3];
const SEGMENT = "/groups/wal-0000000001.log";
let cluster: GroupCluster;

beforeEach(() => {
  cluster = new GroupCluster(GROUPS.length, {}, 512);
});

afterEach(async () => {
  await cluster.stopAll();
  expect(cluster.failures).toEqual([]);
});

const envelope = (group: number, kind: number, index: number, body: Uint8Array) =>
  entry(255, concat([words(group, kind, index, 0), body]));
const command = (group: number, index: number) => `<${group}/${index}>`.padEnd(64, ".");
const range = (first: number, last: number) => Array.from({ length: last + 1 - first }, (_, i) => first + i);

/** An envelope with commands. */
function commands(group: number, first: number, last = first): Uint8Array {
  const entries = range(first, last).map((index) => entry(EntryKind.NORMAL, Buffer.from(command(group, index))));
  return envelope(group, RecordKind.entries, first, concat(entries));
}

const ELECTIONS = GROUPS.flatMap((group) => [
  envelope(group, RecordKind.checkpoint, 0, words(0, 0, 0, 0, 0, 0)),
  envelope(group, RecordKind.hardState, 0, words(1, 0, 1, 0)),
  envelope(group, RecordKind.entries, 1, entry(EntryKind.NOOP, new Uint8Array(0))),
]);

/** Gives each host a segment in which all groups have elected a leader, and these batches follow. */
async function write(batches: readonly Uint8Array[][], damage: (segment: Buffer, id: number) => void): Promise<void> {
  for (const id of HOSTS) {
    const { bytes } = new OldSegment([ELECTIONS, [commands(3, 2)], ...batches]);
    damage(bytes, id);
    putFile(cluster.disk(id), SEGMENT, bytes);
  }
}

const at = (segment: Buffer, group: number, index: number) => segment.indexOf(`<${group}/${index}>`);
const flip = (segment: Buffer, offset: number) => segment.writeUInt8(segment.readUInt8(offset) ^ 4, offset);
const wipe = (segment: Buffer, offset: number) =>
  segment.fill(0, offset - (offset % 512), offset - (offset % 512) + 512);

/** Waits for a condition, for at most 20 seconds of the hosts' own time. */
async function soon(condition: () => boolean): Promise<void> {
  const { clock } = cluster.member(1);
  const end = clock.now() + 20_000;
  await cluster.until(() => condition() || clock.now() > end);
  expect(condition(), cluster.notices.map(({ message }) => message).join("\n")).toBe(true);
}

/** @param lasts the index of each group's last command */
async function expectWhole(...lasts: number[]): Promise<void> {
  const wanted = lasts.map((last, i) => HOSTS.map(() => range(2, last).map((index) => command(i + 1, index))));
  await soon(() => wanted.every((all, i) => cluster.applied(i + 1).flat().length >= all.flat().length));
  expect(lasts.map((_, i) => cluster.applied(i + 1))).toEqual(wanted);
}

const SHARED_BATCH = [[commands(1, 2, 9), commands(2, 2, 9)]];
const LATER_BATCH = [commands(1, 10), commands(2, 10), commands(3, 3)];

test("a flipped bit in the last batch of two hosts heals from the third", async () => {
  await write(SHARED_BATCH, (segment, id) => id < 3 && flip(segment, at(segment, id, 2 + id) + 20));
  await cluster.startAll();
  await expectWhole(9, 9, 2);
});

test("a lost sector in the last batch of one host heals, and so does the idle group", async () => {
  await write(SHARED_BATCH, (segment, id) => id === 1 && wipe(segment, at(segment, 2, 2)));
  await cluster.startAll();
  await expectWhole(9, 9, 2);
});

test("two hosts with the same wrong bytes wait for the third one's intact batch", async () => {
  await write(
    [...SHARED_BATCH, LATER_BATCH],
    (segment, id) => id < 3 && segment.write("wrong", at(segment, 1, 4) + 20),
  );
  for (const id of [1, 2]) await cluster.start(id);
  await soon(() => cluster.told("repair-waits", 1).length >= 2);
  await cluster.start(3);
  await expectWhole(10, 10, 3);
});

test("a batch that is damaged on all hosts is reported as lost, and nothing of it is applied", async () => {
  await write([...SHARED_BATCH, LATER_BATCH], (segment, id) => flip(segment, at(segment, 1, 2 + id) + 20));
  await cluster.startAll();
  await soon(() => [1, 2].every((group) => /entries 2 to 9,/.test(cluster.told("entries-lost", group).join())));
  expect([1, 2].flatMap((group) => cluster.applied(group).flat())).toEqual([]);
});

test("a lost record that one group's hole explains hides nothing of the others", async () => {
  await write([[commands(1, 2)], [commands(1, 3)]], (segment, id) => {
    if (id < 3) segment.fill(0xa5, at(segment, 1, 2) - 80, at(segment, 1, 2));
  });
  await cluster.startAll();
  await expectWhole(3, 1, 2);
  expect(cluster.told("damage-found", 3)).toEqual([]);
});

test("records that a majority has lost and nothing explains may hold a commit of an idle group, which waits", async () => {
  await write([[commands(1, 2)], [commands(1, 3)], [commands(1, 4)]], (segment, id) => {
    if (id < 3) segment.fill(0xa5, at(segment, 1, 2) - 80, at(segment, 1, 3));
  });
  await cluster.startAll();
  await expectWhole(4);
  await soon(() => /entries from 3 on/.test(cluster.told("entries-lost", 3).join()));
});

test("a record, which states no link, continues the one before it in a damaged log", () => {
  const log = new PartialLog(1);
  for (const term of [1, 2]) {
    const chunks = [{ first: term, last: term, term, bytes: new Uint8Array(8) }];
    log.take({ group: 1, size: 8, type: "append", chunks, isSealed: false }, term);
  }
  const found = [...log.chunks((run) => [{ ...run, bytes: undefined }])];
  expect(found.at(-1)).toMatchObject({ first: 2, term: 2, parent: 1 });
});

const count = tally();

test.each(seeds(8))("random damage at many places heals if each entry is in an intact batch: seed %i", async (seed) => {
  const draw = drawFrom(seed);
  const indexes = range(9, 70);
  const [maxRun, maxBatch] = [[8, 40, 100][draw(3)] as number, [2, 8][draw(2)] as number];
  const hosts = HOSTS.map((id) => {
    const runs = [1, 2].flatMap((group) => cutUp(indexes, maxRun, draw).map((run) => ({ group, run })));
    const batches = cutUp(
      runs.sort((a, b) => (a.run[0] ?? 0) - (b.run[0] ?? 0)),
      maxBatch,
      draw,
    );
    const segment = new OldSegment([
      [...ELECTIONS, commands(3, 2), commands(1, 2, 8), commands(2, 2, 8)],
      ...batches.map((batch) => batch.map(({ group, run }) => commands(group, run[0] ?? 0, run.at(-1)))),
      [commands(1, 71, 78), commands(2, 71, 78), commands(3, 3)],
    ]);
    const places = batches.flatMap((batch, nth) =>
      batch.flatMap(({ group, run }) =>
        run.map((index) => ({
          name: command(group, index),
          batch: nth + 1,
          at: at(segment.bytes, group, index) - 16,
        })),
      ),
    );
    const offsets = places.map((place) => place.at);
    for (let left = draw(3); left > 0; left--) segment.damage(offsets, draw);
    putFile(cluster.disk(id), SEGMENT, segment.bytes);
    return { places, segment };
  });
  const verifiable = hosts.flatMap(({ places, segment }) => places.filter(({ batch }) => segment.isIntact(batch)));
  const isDecidable = new Set(verifiable.map(({ name }) => name)).size === 2 * indexes.length;
  await cluster.startAll();
  const { clock } = cluster.member(1);
  const end = clock.now() + (isDecidable ? 3000 : 500);
  const applied = () => [1, 2].flatMap((group) => cluster.applied(group).map((some) => ({ group, some })));
  const isHealed = () => applied().every(({ some }) => some.length >= 77);
  await cluster.until(() => isHealed() || clock.now() > end);
  count(isDecidable, isHealed());
  for (const { group, some } of applied())
    expect(some).toEqual(range(2, some.length + 1).map((index) => command(group, index)));
  if (isDecidable) expect(isHealed()).toBe(true);
});
