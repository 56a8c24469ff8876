/** Entries that a leader reads from storage for a follower that lags. */

import { expect, onTestFinished, test } from "vitest";
import { MemoryStorage } from "../../../host/index.js";
import { TICK_BYTES } from "../../../host/node/reads/follower-reads.js";
import { MemoryCluster, QUICK, text, until } from "../../support/memory-cluster.js";

const MAX_MESSAGE = 2 << 20;

/** Notes the most bytes that were read without a break. */
class CountingStorage extends MemoryStorage {
  most = 0;
  #bytes = 0;

  override read(index: number, count: number, into: Uint8Array): number {
    const length = super.read(index, count, into);
    if (this.#bytes === 0) queueMicrotask(() => this.#pause());
    // The first entry is empty, and says nothing about the others.
    if (count > 1 && index > 1) this.#bytes += length;
    this.most = Math.max(this.most, this.#bytes);
    return length;
  }

  #pause(): void {
    this.#bytes = 0;
  }
}

test("a tick reads only so much, although the follower could take more", async () => {
  const capacity = { ...QUICK, maxMessage: MAX_MESSAGE, windowBytes: 4 << 20, uncommittedBytes: 2 << 20 };
  const cluster = new MemoryCluster(1, { capacity });
  onTestFinished(() => cluster.stopAll());
  const storage = new CountingStorage();
  const { machine, node } = await cluster.start(1, { storage });
  await cluster.leader();
  for (let i = 0; i < 300; i++) await node.propose(text(String(i).padEnd(60_000)));
  const follower = await cluster.join(2);
  await node.addMember({ id: 2, address: "memory:2" });
  await until(() => follower.machine.applied.length === machine.applied.length);
  expect(storage.most).toBeGreaterThanOrEqual(TICK_BYTES);
  expect(storage.most).toBeLessThan(2 * TICK_BYTES);
});
