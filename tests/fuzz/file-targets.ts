/** Fuzz targets for the files of the log and of backups. Half of the inputs get valid checksums, to reach the code behind them. */

import { ok } from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Entry } from "../../host/core/abi.js";
import { encodeConfiguration } from "../../host/core/configuration.js";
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
import { StorageError } from "../../host/traits/storage.js";
import { accepts, type Target } from "./fuzzer.js";
import { states } from "./store-targets.js";

const SALT = 7;
const EVENTS = { durable: () => undefined, failed: () => undefined };

async function inDirectory<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-fuzz-"));
  try {
    return await use(directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const openLog = (directory: string) => new WalStorage({ folder: directory, random: () => SALT, notesOwner: false });

function entry(term: number): Uint8Array {
  const bytes = Buffer.alloc(Entry.size + 8, "payload!").fill(0, 0, Entry.size);
  bytes.writeBigUInt64LE(BigInt(term), Entry.term);
  bytes.writeUInt32LE(8, Entry.length);
  return bytes;
}

function resealRecords(segment: Buffer): void {
  const view = new DataView(segment.buffer, segment.byteOffset, segment.length);
  for (
    let at = SEGMENT_HEADER_BYTES;
    at + RECORD_HEADER_BYTES <= segment.length && at + recordSize(view, at) <= segment.length;
  ) {
    at += sealRecord(segment, view, at, { salt: SALT, offset: at, durable: recordDurable(view, at) });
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
