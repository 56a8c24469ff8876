/** The atomic replacement of small files. */

import { expect, test } from "vitest";
import { replaceFile } from "../../../../host/storage/fs/replace-file.js";
import { drawFrom, FaultyDisk } from "../faulty-disk.js";

const FILE = "directory/node.json";
const OLD = "what was there";
const NEW = "what is written now";

test("whenever power fails there is the old file or the new one, and the new one once it was written", async () => {
  for (let seed = 1; seed <= 200; seed++) {
    const draw = drawFrom(seed);
    const disk = FaultyDisk.of(new Map([[FILE, new TextEncoder().encode(OLD)]]));
    disk.hold();
    let isDone = false;
    void replaceFile(FILE, NEW, disk.mount()).then(() => {
      isDone = true;
    });
    for (let steps = draw(8); steps > 0; steps--) {
      disk.releaseOne();
      await new Promise((resolve) => setImmediate(resolve));
    }
    disk.crash(draw);
    const text = new TextDecoder().decode(disk.contents().get(FILE));
    expect(isDone ? [NEW] : [OLD, NEW], `seed ${seed}`).toContain(text);
  }
});

test("a disk that fails is told with the hint, and the old file stays", async () => {
  for (const call of ["open", "write", "sync", "rename"]) {
    const disk = FaultyDisk.of(new Map([[FILE, new TextEncoder().encode(OLD)]]));
    disk.fault = (name) => (name === call ? "ENOSPC" : undefined);
    await expect(replaceFile(FILE, NEW, disk.mount())).rejects.toThrow("Free space on this disk");
    expect(new TextDecoder().decode(disk.contents().get(FILE))).toBe(OLD);
  }
});
