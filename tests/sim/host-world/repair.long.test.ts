/** Rare paths of the repair of disks, in worlds that are made for them. */

import { expect, test } from "vitest";
import { parseHostFaults, runHostWorld } from "../../../sim/host-world/index.js";
import { HOST_CAPACITY } from "../../../sim/host-world/settings.js";

const PROBES = ["unreadable sectors", "repairs of entries that no peer's log has", "log ends lost on a majority"];
/** The second probe comes in about one run of a hundred, so the search starts near such a seed. */
const FIRST_SEED = 160;
const MAX_SEEDS = 60;

test("nodes repair unreadable sectors, the ends of their logs, and entries that they have not applied", async () => {
  const missing = new Set(PROBES);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + MAX_SEEDS && missing.size > 0; seed++) {
    const { detail, probes, rule } = await runHostWorld({
      seed,
      nodes: 3,
      steps: 12_000,
      clients: 2,
      thinking: 300,
      chaos: 200,
      segmentBytes: 1024,
      snapshotEntries: 0,
      faults: parseHostFaults("scattered-rot:20,kill:0.1,partition:0.1,power:0.3,lost,drop"),
      capacity: { ...HOST_CAPACITY, windowEntries: 16, keepEntries: 0 },
    });
    expect([rule, detail], `seed ${seed}`).toEqual([null, null]);
    for (const probe of PROBES) if ((probes[probe] ?? 0) > 0) missing.delete(probe);
  }
  expect([...missing]).toEqual([]);
}, 300_000);
