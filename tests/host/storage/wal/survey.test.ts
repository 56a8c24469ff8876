/** The facts that a survey finds in a damaged log. */

import { expect, test } from "vitest";
import { WalStorage } from "../../../../host/storage/wal/wal.js";
import { entry, Reports } from "../../../../sim/conformance/log-model.js";
import { FaultyDisk } from "../faulty-disk.js";

const DIRECTORY = "/log";

test.each([
  ["is known from the checkpoint", true, { isVoteKnown: true, term: 2, vote: 3 }],
  ["is unknown without a checkpoint", false, { isVoteKnown: false }],
])("a vote in a lost sector %s", async (_, hasCheckpoint, expected) => {
  const disk = new FaultyDisk(512);
  const storage = new WalStorage({ directory: DIRECTORY, fileSystem: disk.mount() });
  const reports = new Reports();
  await storage.open(reports);
  for (const term of [1, 2]) {
    // The second vote is in the second sector.
    storage.writeHardState({ term, vote: term + 1 });
    storage.append(term, entry(term, 600, term));
    storage.sync();
    await reports.settled(storage);
  }
  await storage.close();
  disk.names.get(`${DIRECTORY}/wal-0000000001.log`)?.cached.bytes.fill(0, 512, 1024);
  if (!hasCheckpoint) disk.volume.changeName({ remove: `${DIRECTORY}/checkpoint` });
  const salvage = await storage.repair.salvage();
  expect(await salvage.survey(0)).toMatchObject(expected);
  salvage.release();
});
