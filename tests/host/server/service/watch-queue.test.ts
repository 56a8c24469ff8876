import fc from "fast-check";
import { expect, test } from "vitest";
import { Watch } from "../../../../host/server/service/watch.js";
import { WatchQueue } from "../../../../host/server/service/watch-queue.js";

const WATCHES = 5;

test("watches wait in the order of a Set, whichever are added and deleted", () => {
  const step = fc.tuple(fc.constantFrom("add", "delete"), fc.nat(WATCHES - 1));
  const keepsOrder = fc.property(fc.array(step, { size: "medium" }), (steps) => {
    const request = { key: Uint8Array.of(1) };
    const watches = Array.from({ length: WATCHES }, (_, id) => new Watch(id, request, 1, () => undefined));
    const queue = new WatchQueue();
    const model = new Set<Watch>();
    for (const [action, id] of steps) {
      for (const one of [queue, model]) one[action](watches[id] as Watch);
      expect(queue.first).toBe([...model][0]);
    }
    for (const watch of model) {
      expect(queue.first).toBe(watch);
      queue.delete(watch);
    }
    expect(queue.first).toBeUndefined();
  });
  fc.assert(keepsOrder, { seed: 1 });
});
