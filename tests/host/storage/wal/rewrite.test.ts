/** The rewrite with which a running node replaces a damaged log. */

import { expect, test, vi } from "vitest";
import { NodeFileSystem } from "../../../../host/storage/fs/node-file-system.js";
import { WalStorage } from "../../../../host/storage/wal/wal.js";
import { Reports } from "../../../../sim/conformance/log-model.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";

test.each([
  ["no term yet", undefined],
  ["term 0", { term: 0, vote: 0 }],
  ["a vote", { term: 2, vote: 1 }],
])("a log with %s opens if its process ended before a rewrite removed the old segments", async (_, hardState) => {
  const directory = temporaryDirectory();
  const fileSystem = new NodeFileSystem();
  vi.spyOn(fileSystem, "remove").mockResolvedValue();
  const written = new WalStorage({ directory, fileSystem });
  await written.open(new Reports());
  if (hardState !== undefined) written.writeHardState(hardState);
  await written.repair.rewrite();
  await written.close();

  const reopened = new WalStorage({ directory });
  expect((await reopened.open(new Reports())).hardState).toEqual(hardState ?? { term: 0, vote: 0 });
  await reopened.close();
});
