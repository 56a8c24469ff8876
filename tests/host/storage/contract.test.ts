/** Every storage of the library keeps the contract of its trait; what that is stands in sim/conformance/storage.ts. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, test } from "vitest";
import { MemoryStorage } from "../../../host/storage/memory.js";
import { WalStorage } from "../../../host/storage/wal/wal.js";
import { entry, Reports } from "../../../sim/conformance/log-model.js";
import { type StorageFixture, storageConformance } from "../../../sim/conformance/storage.js";
import { drawFrom, FaultyDisk } from "./faulty-disk.js";

/** A log in a directory of its own. */
function onDisk(make: (directory: string) => WalStorage): () => StorageFixture {
  return () => {
    const directory = mkdtempSync(join(tmpdir(), "metalraft-storage-"));
    return { next: () => make(directory), cleanUp: () => rmSync(directory, { recursive: true }) };
  };
}

function inMemory(): StorageFixture {
  const storage = new MemoryStorage();
  return { next: () => storage };
}

function withPowerCuts(options: { segmentBytes?: number } = {}): StorageFixture {
  const [disk, draw] = [new FaultyDisk(512), drawFrom(1)];
  return {
    next: () => new WalStorage({ ...options, directory: "/log", fileSystem: disk.mount() }),
    crash: () => disk.crash(draw),
  };
}

describe.each([
  ["MemoryStorage", inMemory],
  ["WalStorage", onDisk((directory) => new WalStorage({ directory: join(directory, "a", "log") }))],
  ["WalStorage with small segments", onDisk((directory) => new WalStorage({ directory, segmentBytes: 256 }))],
  ["WalStorage with power cuts", withPowerCuts],
  ["WalStorage with small segments and power cuts", () => withPowerCuts({ segmentBytes: 256 })],
])("%s", (_, makeFixture) => {
  for (const { name, run } of storageConformance(makeFixture)) test(name, run);

  it("says what was wrong with a call that only a mistake can bring about", async () => {
    const place = makeFixture();
    const storage = place.next();
    expect(() => storage.append(1, entry(1, 1, 1))).toThrow("not open");
    await storage.open(new Reports());
    expect(() => storage.append(1, entry(1, 1, 1))).toThrow("before the first hard state");
    storage.writeHardState({ term: 1, vote: 0 });
    expect(() => storage.append(2, entry(1, 1, 1))).toThrow("from index 2 on, after last index 0");
    storage.append(1, entry(1, 1, 1));
    expect(() => storage.append(2, new Uint8Array(8))).toThrow("whole entries");
    expect(() => storage.read(2, 1, new Uint8Array(100))).toThrow("after last index 1");
    expect(() => storage.read(1, 1, new Uint8Array(16))).toThrow("does not fit");
    await storage.close();
    expect(() => storage.sync()).toThrow("not open");
    await place.cleanUp?.();
  });
});
