/** Where SQLite's temporary files go, if the usual directory is on another volume than the database. */

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { claimTemporaryDirectory, releaseTemporaryDirectory } from "../../../../host/machine/sqlite/temporary-files.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";

const GIB = 2 ** 30;

it.each([
  ["move to the database's directory if the usual one is too small for a copy", 2 * GIB, true],
  ["stay in the usual directory if that has room", 10 * GIB, false],
])("temporary files %s", (_, free, moves) => {
  const directory = temporaryDirectory();
  const path = join(directory, "state.db");
  const statements: string[] = [];
  const db = { exec: (sql: string) => statements.push(sql), prepare: () => ({ get: () => undefined }) } as never;
  const { statSync } = fs;
  const onOwnVolume = (file: string) => Object.assign(statSync(file), { dev: Number(file === directory) });
  const spaceAt = (file: string) => ({ bsize: 1, bavail: file === directory ? 100 * GIB : free });
  const spies = [
    vi.spyOn(fs, "statSync").mockImplementation(onOwnVolume as never),
    vi.spyOn(fs, "statfsSync").mockImplementation(spaceAt as never),
  ];
  vi.stubEnv("SQLITE_TMPDIR", undefined);
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    vi.unstubAllEnvs();
    syncBuiltinESMExports();
    releaseTemporaryDirectory(db, path);
  });
  claimTemporaryDirectory(db, path, 3 * GIB);
  expect(statements).toEqual(moves ? [`PRAGMA temp_store_directory = '${directory}'`] : []);
});
