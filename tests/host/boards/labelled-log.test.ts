/** The label by which the log of a Node member among boards names its machine. */

import { expect, test } from "vitest";
import { LabelledLog } from "../../../host/boards/labelled-log.js";
import { WalStorage } from "../../../host/storage/wal/wal.js";
import { entry, Reports } from "../../../sim/conformance/log-model.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

test("a stored log without a label opens, and belongs to its machine from then on", async () => {
  const directory = temporaryDirectory();
  const [unlabelled, reports] = [new WalStorage({ directory }), new Reports()];
  await unlabelled.open(reports);
  unlabelled.writeHardState({ term: 1, vote: 1 });
  unlabelled.append(1, entry(1, 8, 1));
  unlabelled.sync();
  await reports.settled(unlabelled);
  await unlabelled.close();

  const logOf = (machine: string) => new LabelledLog(directory, machine, () => undefined);
  const own = logOf("door");
  expect(await own.open(new Reports())).toMatchObject({ lastIndex: 1 });
  await own.close();
  await expect(logOf("lamp").open(new Reports())).rejects.toThrow('is that of another machine, "door"');
});
