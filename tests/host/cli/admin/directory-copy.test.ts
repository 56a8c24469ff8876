/** The copy that `metalraft recover` makes before it changes anything. */

import { lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { copyDirectory } from "../../../../host/cli/admin/directory-copy.js";

const STATE = {
  term: 3,
  lastIndex: 7,
  lastTerm: 3,
  snapshotIndex: 0,
  isLogSuperseded: false,
  configuration: undefined,
  damagedSnapshots: undefined,
};

test.each(["directory", "link"])("a %s is copied, but for its lock, for this user alone", (name) => {
  const place = mkdtempSync(join(tmpdir(), "metalraft-copy-"));
  onTestFinished(() => rmSync(place, { recursive: true }));
  mkdirSync(join(place, "directory"));
  symlinkSync("directory", join(place, "link"));
  for (const file of ["wal-1.log", "lock.1.2.3"]) writeFileSync(join(place, "directory", file), file);
  const copy = copyDirectory(join(place, name), STATE);
  expect(copy).toBe(join(place, `${name}.backup-3-7`));
  expect(lstatSync(copy).isSymbolicLink()).toBe(false);
  expect(lstatSync(copy).mode & 0o777).toBe(0o700);
  expect(readdirSync(copy)).toEqual(["wal-1.log"]);
  expect(() => copyDirectory(join(place, name), STATE)).toThrow("already exists");
});
