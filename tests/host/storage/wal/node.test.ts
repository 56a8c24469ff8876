/** The write-ahead log on the file system of Node: the cases that the simulated disk cannot show. */

import fs, {
  chmodSync,
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { isLocal } from "../../../../host/storage/fs/local-disk.js";
import { NodeFileSystem } from "../../../../host/storage/fs/node-file-system.js";
import { replaceFile } from "../../../../host/storage/fs/replace-file.js";
import { type TornTail, WalStorage } from "../../../../host/storage/wal/wal.js";
import { StorageError } from "../../../../host/traits/storage.js";
import { describeRecovered, entry, Reports } from "../../../../sim/conformance/log-model.js";

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "metalraft-wal-"));
});

afterEach(() => {
  rmSync(directory, { recursive: true });
});

test("a path that is no directory is refused, with the hint", async () => {
  const file = join(directory, "file");
  writeFileSync(file, "mine");
  for (const path of [file, join(file, "below")]) {
    const refused = new WalStorage({ directory: path }).open(new Reports());
    await expect(refused).rejects.toThrow(StorageError);
    await expect(refused).rejects.toThrow(`cannot create the directory ${path}: `);
    await expect(refused).rejects.toThrow("Choose a directory");
  }
  expect(readFileSync(file, "utf8")).toBe("mine");
});

test("a torn tail is cut off the file, a damaged file is left as it is and the directory unlocked", async () => {
  const first = new WalStorage({ directory });
  await first.open(new Reports());
  first.writeHardState({ term: 1, vote: 1 });
  first.append(1, entry(1, 0, 1));
  first.truncate(2);
  first.append(2, entry(1, 100, 2));
  await first.close();
  const file = `${directory}/wal-0000000001.log`;
  // As if power had failed during the batch: without its checkpoint,
  rmSync(join(directory, "checkpoint"));
  // its mark and the end of its last entry.
  truncateSync(file, readFileSync(file).length - 32 - 8);

  const notices: TornTail[] = [];
  const second = new WalStorage({ directory, onNotice: (notice) => notices.push(notice) });
  expect(describeRecovered(await second.open(new Reports()))).toMatch(/^term 1 vote 1 last 1\n1 .*$/);
  await second.close();
  // A header, a hard state, an entry without payload, a truncation; then the entry that was torn.
  const offset = 64 + 48 + 48 + 32;
  expect(notices).toEqual([{ file, offset, bytes: 32 + 16 + 104 - 8 }]);
  expect(readFileSync(file)).toHaveLength(offset);

  truncateSync(file, 10);
  const before = readdirSync(directory);
  await expect(new WalStorage({ directory }).open(new Reports())).rejects.toThrow(`${file} is damaged at byte 10`);
  expect(readdirSync(directory)).toEqual(before);
  expect(readFileSync(file)).toHaveLength(10);
});

/** The flags with which a file is open in this process. */
function flagsOf(file: string): number {
  const linkOf = (descriptor: string) => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`);
    } catch {
      return undefined;
    }
  };
  const descriptor = readdirSync("/proc/self/fd").find((one) => linkOf(one) === file);
  const [, flags = ""] = /^flags:\s*(\d+)$/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, "utf8")) ?? [];
  return Number.parseInt(flags, 8);
}

test.runIf(isLocal(tmpdir()))("on Deno, whose writes block the event loop, a write does not sync", () => {
  vi.stubGlobal("Deno", {});
  onTestFinished(() => void vi.unstubAllGlobals());
  const file = join(directory, "log");
  writeFileSync(file, "");
  const log = new NodeFileSystem().open(file, "update");
  onTestFinished(() => log.close());
  expect(flagsOf(file) & constants.O_DSYNC).toBe(0);
});

test.runIf(isLocal(tmpdir()))(
  "what is written to the log is durable at once, and only what is not is synced",
  async () => {
    const syncs = vi.spyOn(fs, "fdatasync");
    syncBuiltinESMExports();
    onTestFinished(() => {
      syncs.mockRestore();
      syncBuiltinESMExports();
    });
    const file = join(directory, "log");
    writeFileSync(file, "");
    const log = new NodeFileSystem().open(file, "update");
    expect(flagsOf(file) & constants.O_DSYNC).toBe(constants.O_DSYNC);
    const syncsOf = async (act: () => unknown) => {
      const before = syncs.mock.calls.length;
      await act();
      await log.sync();
      return syncs.mock.calls.length - before;
    };
    const write = () => log.write(Uint8Array.of(1, 2, 3), 0);
    // Those before may have left something in the system's cache.
    expect(await syncsOf(write)).toBe(1);
    expect(await syncsOf(write)).toBe(0);
    expect(await syncsOf(() => log.truncate(2))).toBe(1);
    expect(await syncsOf(write)).toBe(0);
    log.close();

    const other = new NodeFileSystem().open(join(directory, "other"), "create");
    for (const expected of [1, 2]) {
      const before = syncs.mock.calls.length;
      await other.write(Uint8Array.of(expected), 0);
      await other.sync();
      expect(syncs.mock.calls.length - before).toBe(1);
    }
    other.close();
  },
);

test("the directory is made, with those above it, and holds nothing but the files of the log when it is closed", async () => {
  const path = join(directory, "a", "b", "c");
  const storage = new WalStorage({ directory: path });
  await storage.open(new Reports());
  expect(existsSync(path)).toBe(true);
  await storage.close();
  expect(readdirSync(path)).toEqual(["checkpoint", "last-batch", "wal-0000000001.log"]);
});

// Windows has no file modes.
test.skipIf(process.platform === "win32")(
  "what is new is for the user who runs the node alone; a directory that exists keeps its mode",
  async () => {
    const modeOf = (path: string) => statSync(path).mode & 0o777;
    const [own, given] = [join(directory, "above", "own"), join(directory, "given")];
    mkdirSync(given);
    chmodSync(given, 0o750);
    for (const path of [own, given]) {
      const log = new WalStorage({ directory: path });
      await log.open(new Reports());
      await log.close();
      await replaceFile(join(path, "node.json"), "{}");
      expect(readdirSync(path).map((name) => modeOf(join(path, name)))).toEqual([0o600, 0o600, 0o600, 0o600]);
    }
    expect([own, given].map(modeOf)).toEqual([0o700, 0o750]);
    // The owner of a directory of the node may have to get there.
    expect(modeOf(join(directory, "above"))).toBe(0o777 & ~process.umask());
  },
);

test("other work continues while a long log is opened, and the log can be read from any entry on", async () => {
  const written = new WalStorage({ directory });
  await written.open(new Reports());
  written.writeHardState({ term: 1, vote: 1 });
  const sizes = Array.from({ length: 40 }, (_, at) => 50_000 + at * 8);
  for (let first = 0; first < sizes.length; first += 3) {
    written.append(first + 1, Buffer.concat(sizes.slice(first, first + 3).map((size, at) => entry(1, size, at))));
  }
  await written.close();

  let pauses = 0;
  class CountingFileSystem extends NodeFileSystem {
    override pause(): Promise<void> {
      pauses++;
      return super.pause();
    }
  }
  const storage = new WalStorage({ directory, fileSystem: new CountingFileSystem() });
  const { entries, entriesFrom } = await storage.open(new Reports());
  expect(pauses).toBeGreaterThan(4);
  const all = Buffer.concat(Array.from(entries, ({ bytes }) => Buffer.from(bytes)));
  let offset = 0;
  for (const [at, size] of sizes.entries()) {
    const runs = Array.from(entriesFrom?.(at + 1) ?? [], ({ bytes, first }) => ({ first, bytes: Buffer.from(bytes) }));
    expect(runs[0]?.first).toBe(at + 1);
    expect(Buffer.concat(runs.map(({ bytes }) => bytes)).equals(all.subarray(offset))).toBe(true);
    offset += entry(1, size, 0).length;
  }
  await storage.close();
});
