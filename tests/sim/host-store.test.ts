/** Watches and leases in the host world: no event is missed, given twice or out of order, and no lease ends early. */

import { expect, test } from "vitest";
import { parseHostFaults, runHostWorld } from "../../sim/host-world/index.js";

test.each([1, 2, 3])("hold whatever happens to the nodes, seed %i", async (seed) => {
  const faults = parseHostFaults("power,kill,drop,partition,pause");
  const result = await runHostWorld({ seed, faults, watches: true, steps: 12_000, clients: 2 });
  expect(result.detail).toBeNull();
  expect(result.probes["events watched"]).toBeGreaterThan(10);
  expect(result.probes["leases renewed"]).toBeGreaterThan(5);
});

test.each([2, 4])("a cluster that was recovered after a disaster is judged by itself, seed %i", async (seed) => {
  const result = await runHostWorld({ seed, faults: parseHostFaults("all"), watches: true, steps: 40_000, clients: 3 });
  expect(result.detail).toBeNull();
  expect(result.probes["clusters recovered"]).toBeGreaterThan(0);
});
