/** Entries that a leader reads from storage for a follower that lags. */

import { expect, onTestFinished, test } from "vitest";
import { MemoryStorage } from "../../../host/index.js";
import { READ_BACK_BYTES } from "../../../host/node/effects.js";
import { MemoryCluster, QUICK, text, until } from "../memory-cluster.js";

const MAX_MESSAGE = 1 << 18;

/** Notes the most bytes that were read without a break. */
class CountingStorage extends MemoryStorage {
  most = 0;
  #bytes = 0;

  override read(index: number, count: number, into: Uint8Array): number {
    const length = super.read(index, count, into);
    if (this.#bytes === 0) queueMicrotask(() => this.#pause());
    if (count > 1) this.#bytes += length;
    this.most = Math.max(this.most, this.#bytes);
    return length;
  }

  #pause(): void {
    this.#bytes = 0;
  }
}

test("a turn reads only so much, although the follower could take more", async () => {
  const capacity = { ...QUICK, maxMessage: MAX_MESSAGE, windowBytes: 1 << 20, uncommittedBytes: 1 << 19 };
  const cluster = new MemoryCluster(1, { capacity });
  onTestFinished(() => cluster.stopAll());
  const storage = new CountingStorage();
  const { machine, node } = await cluster.start(1, { storage });
  await cluster.leader();
  for (let i = 0; i < 300; i++) await node.propose(text(String(i).padEnd(60_000)));
  const follower = await cluster.join(2);
  await node.addMember({ id: 2, address: "memory:2" });
  await until(() => follower.machine.applied.length === machine.applied.length);
  expect(storage.most).toBeGreaterThanOrEqual(READ_BACK_BYTES);
  expect(storage.most).toBeLessThan(READ_BACK_BYTES + MAX_MESSAGE);
});
