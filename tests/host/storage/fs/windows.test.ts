/** Windows' rules for files, on the simulated disk and imitated in Node's own module. */

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { expect, onTestFinished, test, vi } from "vitest";
import { copyDirectory } from "../../../../host/cli/admin/directory-copy.js";
import { defineMachine, type StoppedState, startReplica } from "../../../../host/index.js";
import { NodeFileSystem } from "../../../../host/storage/fs/node-file-system.js";
import { replaceFile } from "../../../../host/storage/fs/replace-file.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { DiskError, drawFrom, FaultyDisk } from "../faulty-disk.js";

/** Every directory and read-only handle refuses its sync with this code, and every rename fails once. */
function imitateWindows(code: string): void {
  const { openSync, renameSync } = fs;
  const flagsOf = new Map<number, fs.OpenMode>();
  const { open } = fs.promises;
  let renames = 0;
  vi.spyOn(process, "platform", "get").mockReturnValue("win32");
  vi.spyOn(fs, "renameSync").mockImplementation((from, to) => {
    if (renames++ % 2 === 0) throw new DiskError("EPERM");
    renameSync(from, to);
  });
  vi.spyOn(fs.promises, "open").mockImplementation(async (path, flags = "r", mode) => {
    const granted = fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() ? "r" : flags;
    const handle = await open(path, granted, mode);
    flagsOf.set(handle.fd, granted);
    return handle;
  });
  vi.spyOn(fs, "fsync").mockImplementation((descriptor, done) => {
    done(flagsOf.get(descriptor) === "r" ? new DiskError(code) : null);
  });
  vi.spyOn(fs, "openSync").mockImplementation((path, flags, mode) => {
    const descriptor = openSync(path, flags, mode);
    flagsOf.set(descriptor, flags);
    return descriptor;
  });
  vi.spyOn(fs, "fsyncSync").mockImplementation((descriptor) => {
    if (flagsOf.get(descriptor) === "r") throw new DiskError(code);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
}

test("a durable replica runs and restarts", async () => {
  const data = `${temporaryDirectory()}/data`;
  const counter = defineMachine({
    name: "counter",
    initial: () => ({ n: 0 }),
    commands: { add: (state) => ++state.n },
  });
  imitateWindows("EPERM");
  for (const expected of [1, 2]) {
    const replica = await startReplica(counter, { data });
    expect(await replica.commands.add()).toBe(expected);
    await replica.node.snapshot();
    await replica.stop();
  }
});

test("an I/O error in the sync of a directory is reported", async () => {
  const directory = temporaryDirectory();
  imitateWindows("EIO");
  await expect(new NodeFileSystem().syncFolder(directory)).rejects.toThrow("EIO");
});

test("the disk of the storage tests syncs no read-only handle, and replaces no open file", async () => {
  const disk = FaultyDisk.of(new Map(["d/a", "d/b"].map((name) => [name, Uint8Array.of(1)]))).mount();
  const file = disk.open("d/a", "read");
  await expect(file.sync()).rejects.toThrow("EPERM");
  expect(() => disk.rename("d/b", "d/a")).toThrow("EPERM");
  file.close();
  disk.rename("d/b", "d/a");
  expect(disk.list("d")).toEqual(["a"]);
});

test("recover copies a directory, and syncs its files", () => {
  const data = `${temporaryDirectory()}/data`;
  fs.mkdirSync(data);
  fs.writeFileSync(`${data}/log`, "entries");
  imitateWindows("EPERM");
  expect(fs.readdirSync(copyDirectory(data, { term: 1, lastIndex: 2 } as StoppedState))).toEqual(["log"]);
  expect(fs.fsyncSync).toHaveReturned();
});

test.each([1, 2, 3, 4, 5, 6])(
  "a replaced file is durable although its directory is not synced, seed %i",
  async (seed) => {
    const disk = new FaultyDisk(undefined, true);
    await replaceFile("d\\node.json", "{}", disk.mount());
    disk.crash(drawFrom(seed));
    expect(disk.mount().list("d")).toEqual(["node.json"]);
  },
);
