/** A replica that starts while its predecessor still has the data directory. */

import { expect, it, onTestFinished } from "vitest";
import { startReplica } from "../../../../host/index.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { journal } from "../machines.js";

it("waits for the directory only with lockTimeout, which the error names", async () => {
  const data = temporaryDirectory();
  const old = await startReplica(journal, { data });
  onTestFinished(() => old.stop());
  const waiting = startReplica(journal, { data, lockTimeout: 600_000 });
  await expect(startReplica(journal, { data })).rejects.toThrow(/is in use by .* give the option lockTimeout/);
  await expect(startReplica(journal, { data, lockTimeout: 1 })).rejects.toThrow("within the lockTimeout of 1 ms");
  const signal = AbortSignal.abort(new Error("no longer wanted"));
  await expect(startReplica(journal, { data, lockTimeout: 600_000, signal })).rejects.toThrow("no longer wanted");
  await expect(startReplica(journal, { data, lockTimeout: -1 })).rejects.toThrow("lockTimeout");
  await old.commands.add("a");
  await old.stop();
  const next = await waiting;
  onTestFinished(() => next.stop());
  expect(await next.commands.add("b")).toBe(2);
});
