/** How files are removed: others that use the disk hardly notice, and what else has a name stays. */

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
let folder: string;
let file: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "metalraft-remove-"));
  file = join(folder, "file");
  writeFileSync(file, new Uint8Array(BYTES));
});

afterEach(() => {
  rmSync(folder, { recursive: true });
});

test("a large file is not freed at once", async () => {
  const open = openSync(file, "r");
  await removeFile(file);
  expect(readdirSync(folder)).toEqual([]);
  expect(fstatSync(open).size).toBeLessThanOrEqual(8 << 20);
  closeSync(open);
});

test("a file that has another name, too, keeps its content there", async () => {
  const copy = join(folder, "copy");
  linkSync(file, copy);
  await removeFile(file);
  expect(readdirSync(folder)).toEqual(["copy"]);
  expect(statSync(copy).size).toBe(BYTES);
});

test("a file that is not there is an error that names it", async () => {
  await expect(removeFile(join(folder, "other"))).rejects.toThrow(/ENOENT.*other/);
});
