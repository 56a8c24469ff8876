/** Machines that give up their state before they load a snapshot from the leader: nobody sees that, whatever happens to the nodes. */

import { expect, test } from "vitest";
import { parseHostFaults, runHostWorld } from "../../../sim/host-world/index.js";
import type { HostMachine } from "../../../sim/host-world/kv/checked-kv-machine.js";
import { byExtent } from "../../support/extent.js";

/** @returns how often a machine gave up its state */
async function run(seed: number): Promise<number> {
  let vacated = 0;
  const machine = (inner: HostMachine) => {
    const vacate = inner.vacate?.bind(inner);
    const counted = () => {
      vacated++;
      vacate?.();
    };
    return Object.defineProperties(inner, { isLarge: { value: true }, vacate: { value: counted } });
  };
  const faults = parseHostFaults("power,kill,drop,partition,pause,snapshot,transfer,membership");
  const result = await runHostWorld({ seed, faults, sabotage: { machine }, steps: 20_000, clients: 3 });
  expect(result.detail, `seed ${seed}`).toBeNull();
  return vacated;
}

test.each(byExtent({ quick: [1], all: [1, 11, 21, 31] }))(
  "reads and snapshots are right, from seed %i on",
  async (first) => {
    let vacated = 0;
    // In a few runs, no follower needs a snapshot.
    for (let seed = first; seed < first + 10 && vacated === 0; seed++) vacated = await run(seed);
    expect(vacated).toBeGreaterThan(0);
  },
);
