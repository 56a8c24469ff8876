/** The option `directory`, and its deprecated name `folder`. */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { type DirectoryOption, directoryOf } from "../../../host/base/directory-option.js";
import { DiskSnapshotStore, GroupWal, StoppedNode, type WalOptions, WalStorage } from "../../../host/index.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

test.each(["directory", "folder"] as const)("the stores take their directory from the option %s", async (name) => {
  const root = temporaryDirectory();
  const at = (inner: string): DirectoryOption => ({ [name]: join(root, inner) });
  const log = new WalStorage(at("log"));
  await log.open({ durable: vi.fn(), failed: vi.fn() });
  await log.close();
  for (const store of [new GroupWal(at("groups")), new DiskSnapshotStore(at("snapshots"))]) {
    await store.open();
    await store.close();
  }
  expect(readdirSync(root).sort()).toEqual(["groups", "log", "snapshots"]);
  expect(() => new StoppedNode({ id: 1, ...at("absent") })).toThrow(join(root, "absent"));
});

test.each([
  [{}, "directory is undefined"],
  [{ directory: "" }, "directory is"],
  [{ folder: "" }, "folder is"],
  [{ directory: "a", folder: "b" }, "give only directory"],
])("%j is refused", (options, message) => {
  expect(() => directoryOf(options)).toThrow(message);
});

test("the options compile in the programs of both earlier releases", () => {
  const of010: WalOptions = { folder: "a" };
  const of020: WalOptions = { directory: of010.folder satisfies string };
  expect([of010, of020].map(directoryOf)).toEqual(["a", "a"]);
});
