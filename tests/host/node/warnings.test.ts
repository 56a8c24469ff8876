/** A node's warnings. */

import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { MemoryCluster } from "../../support/memory-cluster.js";

afterEach(() => void vi.restoreAllMocks());

async function warningsOf(options: object): Promise<string[]> {
  const warnings: string[] = [];
  vi.spyOn(process, "emitWarning").mockImplementation((message) => void warnings.push(String(message)));
  const { node } = await new MemoryCluster(1).start(1, options);
  onTestFinished(() => node.stop());
  await vi.waitFor(() => node.propose(Uint8Array.of(1)));
  await node.propose(Uint8Array.of(1));
  return warnings;
}

it("an unknown option is a warning that names it", async () => {
  expect(await warningsOf({ electionTimeout: 150, snapshotStore: {}, absent: undefined })).toEqual([
    "RaftNode has no option electionTimeout, and ignores it: give it as capacity.electionTimeout",
    expect.stringMatching(/no option snapshotStore.*snapshots/),
  ]);
});

it("a notice is a warning unless it has a handler", async () => {
  const machine = { apply: async () => undefined };
  expect(await warningsOf({ machine })).toEqual([
    expect.stringMatching(/^node 1: .*no method snapshot/),
    expect.stringMatching(/^node 1: apply\(\) .* returned a promise/),
  ]);
  expect(await warningsOf({ machine, onNotice: () => undefined })).toEqual([]);
});
