/** Members compare the digest of the active version, whichever program they run. */

import { expect, it } from "vitest";
import { MemoryNetwork, startReplica } from "../../../../host/index.js";
import { durableJournal, type Ledger, ledgers } from "../machines.js";
import { Deployment } from "./deployment.js";

const lines = (file: Ledger) => file.lines;

it.each([
  { change: "changes", before: lines },
  { change: "adds", before: undefined },
])("a digest that version 2 $change counts from the activation on", async ({ before }) => {
  const cluster = new Deployment(3);
  const ledgerOf = ledgers();
  const previous = durableJournal(ledgerOf, [], before);
  const next = { ...durableJournal(ledgerOf, [], (_, id) => id === 3), version: 2, previous };
  await cluster.startAll(previous);
  await cluster.command(1, "add", "tea");
  await cluster.roll(next, 3, 2);
  await cluster.sleep(40_000);
  expect(cluster.told).not.toContain("differs");
  expect(cluster.told.includes('version 1 of machine "journal" has no digest')).toBe(before === undefined);
  await cluster.roll(next, 1);
  await cluster.sleep(40_000);
  expect(cluster.versions).toEqual([2, 2, 2]);
  expect(cluster.told).toContain("the state of node 3 differs");
});

it("a new cluster needs a digest for a store of its own, unless it says that it never compares", async () => {
  const options = { id: 1, members: { 1: "one", 2: "two" }, network: new MemoryNetwork(), onNotice() {} };
  await expect(startReplica(durableJournal(ledgers()), options)).rejects.toThrow("has no digest");
  await (await startReplica(durableJournal(ledgers()), { ...options, compare: "never" })).stop();
});
