/** The removal of files: it hardly delays other users of the disk, and keeps files with another link. */

import {
  closeSync,
  fstatSync,
  linkSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { removeFile } from "../../../../host/storage/fs/remove-file.js";

const BYTES = 20 << 20;
let directory: string;
let file: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "metalraft-remove-"));
  file = join(directory, "file");
  writeFileSync(file, new Uint8Array(BYTES));
});

afterEach(() => {
  rmSync(directory, { recursive: true });
});

// On Windows, removeFile only unlinks the file.
test.skipIf(process.platform === "win32")("a large file is not freed at once", async () => {
  const open = openSync(file, "r");
  await removeFile(file);
  expect(readdirSync(directory)).toEqual([]);
  expect(fstatSync(open).size).toBeLessThanOrEqual(8 << 20);
  closeSync(open);
});

test("a file that has another name, too, keeps its content there", async () => {
  const copy = join(directory, "copy");
  linkSync(file, copy);
  await removeFile(file);
  expect(readdirSync(directory)).toEqual(["copy"]);
  expect(statSync(copy).size).toBe(BYTES);
});

test("a file that is not there is an error that names it", async () => {
  await expect(removeFile(join(directory, "other"))).rejects.toThrow(/ENOENT.*other/);
});
