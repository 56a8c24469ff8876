/** Fuzz targets for the files of the log and of backups. Half of the inputs get valid checksums, to reach the code behind them. */

import { ok } from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { crc32c } from "../../host/base/crc32c.js";
import { Entry } from "../../host/core/abi.js";
import { encodeConfiguration } from "../../host/core/configuration.js";
import { ROW_BYTES } from "../../host/groups/heads/head.js";
import { GroupWal } from "../../host/groups/wal/wal.js";
import { restoredImage } from "../../host/kv/restored-image.js";
import { NodeFileSystem } from "../../host/storage/fs/node-file-system.js";
import { SnapshotFile } from "../../host/storage/snapshot/file.js";
import { sealedFile } from "../../host/storage/snapshot/stream.js";
import {
  RECORD_HEADER_BYTES,
  recordDurable,
  recordSize,
  SEGMENT_HEADER_BYTES,
  sealRecord,
} from "../../host/storage/wal/format.js";
import { segmentFile } from "../../host/storage/wal/segment.js";
import { WalStorage } from "../../host/storage/wal/wal.js";
import { DamageError, StorageError } from "../../host/traits/storage.js";
import { FaultyDisk } from "../host/storage/faulty-disk.js";
import { accepts, type Target } from "./fuzzer.js";
import { states } from "./store-targets.js";

const SALT = 7;
/** The offset of the salt in a segment. */
const HEADER_SALT = 20;
const EVENTS = { durable: () => undefined, failed: () => undefined };

async function inDirectory<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-fuzz-"));
  try {
    return await use(directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const openLog = (directory: string) => new WalStorage({ directory, random: () => SALT, notesOwner: false });

function entry(term: number): Uint8Array {
  const bytes = Buffer.alloc(Entry.size + 8, "payload!").fill(0, 0, Entry.size);
  bytes.writeBigUInt64LE(BigInt(term), Entry.term);
  bytes.writeUInt32LE(8, Entry.length);
  return bytes;
}

function resealRecords(segment: Buffer, salt = SALT): void {
  const view = new DataView(segment.buffer, segment.byteOffset, segment.length);
  for (
    let at = SEGMENT_HEADER_BYTES;
    at + RECORD_HEADER_BYTES <= segment.length && at + recordSize(view, at) <= segment.length;
  ) {
    at += sealRecord(segment, view, at, { salt, offset: at, durable: recordDurable(view, at) });
  }
}

export const log: Target = {
  samples: () =>
    inDirectory(async (directory) => {
      const storage = openLog(directory);
      await storage.open(EVENTS);
      storage.writeHardState({ term: 2, vote: 1 });
      storage.append(1, Buffer.concat([1, 1, 1].map(entry)));
      storage.truncate(3);
      storage.append(3, Buffer.concat([2, 2].map(entry)));
      storage.compact(1);
      await storage.close();
      return [readFileSync(segmentFile(directory, 1))];
    }),
  parse: (input, random) =>
    inDirectory(async (directory) => {
      if (random.oneIn(2)) resealRecords(input);
      writeFileSync(segmentFile(directory, 1), input);
      const storage = openLog(directory);
      return accepts(StorageError, async () => {
        const { entries } = await storage.open(EVENTS);
        Array.from(entries);
      }).finally(() => storage.close());
    }),
};

const GROUPS = "/groups";
const openGroups = (disk: FaultyDisk) =>
  new GroupWal({ directory: GROUPS, fileSystem: disk.mount(), random: () => SALT });

/** One file of a log with two groups. */
async function writeGroups(name: string): Promise<Buffer> {
  const disk = new FaultyDisk(512);
  const wal = openGroups(disk);
  await wal.open();
  for (const group of [1, 2]) {
    const storage = wal.storage(group);
    await storage.open(EVENTS);
    storage.writeHardState({ term: 2, vote: 1 });
    storage.append(1, Buffer.concat([1, 1, 1].map(entry)));
    storage.truncate(3);
    storage.append(3, Buffer.concat([2, 2].map(entry)));
    storage.compact(1);
    wal.log?.rewrite(group);
  }
  await wal.close();
  return Buffer.from(disk.contents().get(`${GROUPS}/${name}`) ?? []);
}

/** Opens a directory with these files, and reads each group or its partial log. */
function readGroups(files: Readonly<Record<string, Uint8Array>>): Promise<boolean> {
  const wal = openGroups(
    FaultyDisk.of(new Map(Object.entries(files).map(([name, bytes]) => [`${GROUPS}/${name}`, bytes])), 512),
  );
  return accepts(StorageError, async () => {
    await wal.open();
    for (const storage of wal.groups.map((group) => wal.storage(group))) {
      await (await storage.repair?.salvage())?.survey(0);
      await accepts(DamageError, async () => void Array.from((await storage.open(EVENTS)).entries));
    }
  }).finally(() => wal.close());
}

const SEGMENT = basename(segmentFile(".", 1));

/** A segment of the shared log of groups, in both versions. */
export const groupLog: Target = {
  samples: async () => [await writeGroups(SEGMENT), readFileSync("tests/host/groups/format-1.log")],
  parse(input, random) {
    if (random.oneIn(2) && input.length >= SEGMENT_HEADER_BYTES) resealRecords(input, input.readUInt32LE(HEADER_SALT));
    return readGroups({ [SEGMENT]: input });
  },
};

let damagedGroups: Promise<Buffer> | undefined;

/** The table of heads, beside a segment with a gap. */
export const groupHeads: Target = {
  samples: async () => [await writeGroups("heads")],
  async parse(input, random) {
    const reseals = random.oneIn(2);
    for (let at = 0; reseals && at + ROW_BYTES <= input.length; at += ROW_BYTES) {
      input.writeUInt32LE(crc32c(input.subarray(at + 4, at + ROW_BYTES)), at);
    }
    damagedGroups ??= writeGroups(SEGMENT).then((segment) => segment.fill(0xa5, 1400, 1500));
    return readGroups({ [SEGMENT]: await damagedGroups, heads: input });
  },
};

const sealed = (image: Uint8Array) =>
  Buffer.concat([...sealedFile({ index: 20, term: 1, bytes: image.length }, [image])]);
const MEMBERS = encodeConfiguration([{ id: 1, roles: 1, priority: 0, address: "127.0.0.1:7001" }]);
const images = () => states().map((state) => Buffer.concat([MEMBERS, state]));

/** The file of a backup or a snapshot. Damage must not yield another image. */
export const backups: Target = {
  samples: () => images().map(sealed),
  parse: (input) =>
    inDirectory((directory) => {
      const name = join(directory, "backup");
      writeFileSync(name, input);
      return accepts(StorageError, () => {
        const file = SnapshotFile.open(new NodeFileSystem(), name);
        try {
          const image = Buffer.concat(Array.from(file.pieces(), (piece) => Buffer.from(piece)));
          ok(
            images().some((known) => known.equals(image)),
            "a damaged file has yielded another image",
          );
        } finally {
          file.close();
        }
      });
    }),
};

/** The image inside a backup whose checksums are valid, as `metalraft restore` rewrites it. */
export const backupImages: Target = {
  samples: images,
  parse(input) {
    const options = { timeOfDay: Date.UTC(2030, 0), randomBytes: (length: number) => new Uint8Array(length) };
    const { pieces, revision } = restoredImage([input], options);
    ok(Buffer.concat([...pieces]).length === input.length, "the image has changed its length");
    return revision === undefined || Number.isSafeInteger(revision);
  },
};
