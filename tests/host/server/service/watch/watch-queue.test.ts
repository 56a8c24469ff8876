/** The queue of watches. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { Link, Queue } from "../../../../../host/server/service/watch/watch-queue.js";

const LINKS = 5;

test("links wait in the order of a Set, whichever come and leave", () => {
  const step = fc.record({ comes: fc.boolean(), id: fc.nat(LINKS - 1) });
  const keepsOrder = fc.property(fc.array(step, { size: "medium" }), (steps) => {
    const links = Array.from({ length: LINKS }, (_, id) => new Link(id));
    const queue = new Queue<number>();
    const model = new Set<number>();
    for (const { comes, id } of steps) {
      const link = links[id] as Link<number>;
      if (comes) {
        queue.add(link);
        model.add(id);
      } else {
        link.leave();
        model.delete(id);
      }
      expect(queue.first).toBe([...model][0]);
    }
    for (const id of model) {
      expect(queue.first).toBe(id);
      links[id]?.leave();
    }
    expect(queue.first).toBeUndefined();
  });
  fc.assert(keepsOrder, { seed: 1 });
});
