/** Directories of format 1, in which a batch has one checksum, heal although they are damaged before their first start with this release. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { concat } from "../../../host/base/bytes.js";
import { EntryKind } from "../../../host/core/abi.js";
import { entrySizeOf } from "../../../host/core/entry.js";
import { RecordKind } from "../../../host/groups/wal/format.js";
import {
  beginRecord,
  encodeSegmentHeader,
  RECORD_HEADER_BYTES,
  sealRecord,
  RecordKind as WalRecordKind,
} from "../../../host/storage/wal/format.js";
import { LogState } from "../../../host/storage/wal/log-state.js";
import { GroupCluster, putFile } from "./group-hosts.js";

const HOSTS = [1, 2, 3];
/** Group 3 is idle: it has written nothing since the damaged batch. */
const GROUPS = [1, 2, 3];
const SEGMENT = "/groups/wal-0000000001.log";
const SALT = 4711;
let cluster: GroupCluster;

beforeEach(() => {
  cluster = new GroupCluster(GROUPS.length, {}, 512);
});

afterEach(async () => {
  await cluster.stopAll();
  expect(cluster.failures).toEqual([]);
});

function entry(kind: number, payload: Uint8Array): Uint8Array {
  const bytes = Buffer.alloc(entrySizeOf(payload.length));
  bytes.writeUInt32LE(1, 0);
  bytes.writeUInt32LE(payload.length, 8);
  bytes.writeUInt8(kind, 12);
  bytes.set(payload, 16);
  return bytes;
}

const words = (...values: number[]) => new Uint8Array(Uint32Array.from(values).buffer);
const carrier = (group: number, kind: number, index: number, body: Uint8Array) =>
  entry(255, concat([words(group, kind, index, 0), body]));
const command = (group: number, index: number) => `<${group}/${index}>`.padEnd(64, ".");
const range = (first: number, last: number) => Array.from({ length: last + 1 - first }, (_, i) => first + i);

/** A carrier with commands. */
function commands(group: number, first: number, last = first): Uint8Array {
  const entries = range(first, last).map((index) => entry(EntryKind.NORMAL, Buffer.from(command(group, index))));
  return carrier(group, RecordKind.entries, first, concat(entries));
}

/** Gives each host a segment in which all groups have elected a leader, and these batches follow. */
async function write(batches: readonly Uint8Array[][], damage: (segment: Buffer, id: number) => void): Promise<void> {
  const elections = GROUPS.flatMap((group) => [
    carrier(group, RecordKind.checkpoint, 0, words(0, 0, 0, 0, 0, 0)),
    carrier(group, RecordKind.hardState, 0, words(1, 0, 1, 0)),
    carrier(group, RecordKind.entries, 1, entry(EntryKind.NOOP, new Uint8Array(0))),
  ]);
  const parts = [encodeSegmentHeader({ number: 1, salt: SALT, previousLength: 0, state: new LogState() })];
  const add = (kind: number, index: number, body: Uint8Array) => {
    const offset = concat(parts).length;
    const record = concat([new Uint8Array(RECORD_HEADER_BYTES), body]);
    const view = new DataView(record.buffer, record.byteOffset);
    beginRecord(view, 0, kind, body.length, index);
    sealRecord(record, view, 0, { salt: SALT, offset, durable: offset });
    parts.push(record);
  };
  add(WalRecordKind.hardState, 0, words(1, 0, 0, 0));
  let next = 1;
  for (const batch of [elections, [commands(3, 2)], ...batches]) {
    add(WalRecordKind.entries, next, concat(batch));
    add(WalRecordKind.mark, 0, new Uint8Array(0));
    next += batch.length;
  }
  for (const id of HOSTS) {
    const segment = Buffer.from(concat(parts));
    damage(segment, id);
    putFile(cluster.disk(id), SEGMENT, segment);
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

test("three hosts with a flipped bit in three different entries of their last batch heal", async () => {
  await write(SHARED_BATCH, (segment, id) => flip(segment, at(segment, 1 + (id % 2), 2 + id) + 20));
  await cluster.startAll();
  await expectWhole(9, 9, 2);
  expect(cluster.told("repaired", 1)).toHaveLength(3);
  expect(cluster.told("repaired").join()).toContain("was mended with copies");
});

test("so do hosts with a flipped bit that no copy of an entry can mend", async () => {
  // In the index of the second carrier.
  await write(SHARED_BATCH, (segment) => flip(segment, at(segment, 2, 2) - 24));
  await cluster.startAll();
  await expectWhole(9, 9, 2);
});

test("wrong bytes in different entries of one batch heal, also after a restart, and so does the idle group", async () => {
  await write(SHARED_BATCH, (segment, id) => void segment.write("wrong", at(segment, 1 + (id % 2), 2 + id) + 20));
  for (const id of HOSTS) {
    await cluster.start(id);
    await cluster.crash(id);
  }
  await cluster.startAll();
  await expectWhole(9, 9, 2);
  expect(HOSTS.map((id) => cluster.member(id).host.health.mayLackGroups)).toEqual([false, false, false]);
  await soon(() => HOSTS.every((id) => ![...cluster.disk(id).names.keys()].join().includes("damaged")));
});

test("two hosts with the same wrong bytes do not outvote the third one's entry", async () => {
  await write([...SHARED_BATCH, [commands(1, 10), commands(2, 10), commands(3, 3)]], (segment, id) => {
    segment.write("wrong", at(segment, 1, id === 3 ? 8 : 4) + 20);
  });
  for (const id of [1, 2]) await cluster.start(id);
  await soon(() => cluster.told("repair-waits", 1).length >= 2);
  await cluster.start(3);
  await expectWhole(10, 10, 3);
});

test("a sector that each host has lost at another place of one group's batch heals", async () => {
  await write([[commands(1, 2, 80)], [commands(2, 2)]], (segment, id) => wipe(segment, at(segment, 1, 20 * id)));
  await cluster.startAll();
  await expectWhole(80, 2, 2);
});

const INTERLEAVED = range(2, 60).flatMap((index) => [commands(1, index), commands(2, index)]);

test("so does one that has taken the headers of many carriers, for groups that have written since", async () => {
  const later = [commands(1, 61), commands(2, 61), commands(3, 3)];
  await write([INTERLEAVED, later], (segment, id) => wipe(segment, at(segment, 1, 15 * id)));
  await cluster.startAll();
  await expectWhole(61, 61, 3);
});

test("an entry that the same sector has cut short on all hosts is lost, not confirmed", async () => {
  const later = [commands(1, 61), commands(2, 61), commands(3, 3)];
  await write([INTERLEAVED, later], (segment) => void segment.fill(0, at(segment, 1, 30) + 32, at(segment, 2, 30)));
  await cluster.startAll();
  await soon(() => /copy of entry 30,/.test(cluster.told("entries-lost", 1).at(-1) ?? ""));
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
