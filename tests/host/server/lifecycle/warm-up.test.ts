import { expect, test, vi } from "vitest";
import { TimeSlicer } from "../../../../host/base/time-slicer.js";
import { warmUp } from "../../../../host/server/lifecycle/warm-up.js";
import { memoryStore } from "../../../../host/server/service/memory-store.js";

test("a new process first carries out transactions on a store that no one needs, and leaves other work its turns", async () => {
  let turns = 0;
  const store = memoryStore();
  const txn = vi.spyOn(store, "txn");
  const close = vi.spyOn(store, "close");
  await warmUp(
    () => store,
    new TimeSlicer((action) => {
      turns++;
      setImmediate(action);
    }),
  );
  expect(txn).toHaveBeenCalledTimes(50);
  expect(turns).toBeGreaterThan(50);
  expect(store.status().keys).toBe(451);
  expect(close).toHaveBeenCalledOnce();
});
