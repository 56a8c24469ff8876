/** Commands that take several ticks: nothing overtakes them, whatever happens to the nodes. */

import { expect, test } from "vitest";
import { parseHostFaults, runHostWorld } from "../../../sim/host-world/index.js";
import type { HostMachine } from "../../../sim/host-world/kv/checked-kv-machine.js";
import { byExtent } from "../../support/extent.js";
import { SlowMachine } from "./slow-machine.js";

test.each(byExtent({ quick: [1], all: [1, 2, 3, 4] }))(
  "reads, snapshots and further commands wait for them, seed %i",
  async (seed) => {
    let machines = 0;
    const sabotage = {
      machine: (machine: HostMachine) => {
        machines++;
        return new SlowMachine(machine);
      },
    };
    const faults = parseHostFaults("power,kill,drop,partition,pause");
    const result = await runHostWorld({ seed, faults, sabotage, steps: 12_000, clients: 3 });
    expect(result.detail).toBeNull();
    expect(machines).toBeGreaterThan(3);
  },
);
