/** Small JSON files with a checksum and a copy. */

import { expect, test } from "vitest";
import { readMirrored, writeMirrored } from "../../../../host/storage/fs/mirrored-file.js";
import { DiskError, FaultyDisk } from "../faulty-disk.js";

const FILE = "/node/note.json";
const TEXT = `${JSON.stringify({ id: 7, cluster: "0x1f" }, undefined, 2)}\n`;

async function written() {
  const disk = new FaultyDisk();
  await writeMirrored(FILE, TEXT, disk.mount());
  const files = disk.contents();
  return {
    files,
    read: () => readMirrored(FILE, (name) => files.get(name) && new TextDecoder().decode(files.get(name))),
  };
}

test("any flipped bit of either file leaves the fields as they were", async () => {
  const { files, read } = await written();
  expect(read()).toEqual({ text: TEXT, isFromCopy: false, isIntact: true });
  for (const bytes of files.values()) {
    for (let bit = 0; bit < 8 * bytes.length; bit++) {
      const flip = () => bytes.fill((bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7)), bit >> 3, (bit >> 3) + 1);
      flip();
      expect(JSON.parse(read().text ?? ""), `${bit}`).toMatchObject(JSON.parse(TEXT));
      flip();
    }
  }
});

test("JSON without a checksum counts, whatever the copy says", async () => {
  const { files, read } = await written();
  files.set(FILE, new TextEncoder().encode('{"id": 8}'));
  expect(read()).toEqual({ text: '{"id": 8}', isFromCopy: false, isIntact: false });
});

test("an I/O error is thrown only if neither file can be read", async () => {
  const { files } = await written();
  const readWithout = (...unreadable: string[]) =>
    readMirrored(FILE, (name) => {
      if (unreadable.includes(name)) throw new DiskError("EIO");
      return new TextDecoder().decode(files.get(name));
    });
  expect(readWithout(FILE)).toEqual({ text: TEXT, isFromCopy: true, isIntact: false });
  expect(readWithout(`${FILE}.copy`)).toEqual({ text: TEXT, isFromCopy: false, isIntact: false });
  expect(() => readWithout(FILE, `${FILE}.copy`)).toThrow("EIO");
});
