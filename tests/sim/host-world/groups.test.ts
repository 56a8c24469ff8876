/** Worlds of group hosts: rot on any number of them loses nothing, and all groups come back. */

import { expect, test } from "vitest";
import { parseHostFaults, runHostWorld } from "../../../sim/host-world/index.js";
import { recordHostRun, replayHostTrace } from "../../../sim/host-world/replay.js";
import { formatHostTrace, parseHostTrace } from "../../../sim/host-world/trace.js";
import { byExtent, longTest } from "../../support/extent.js";

const PROBES = [
  "rot on all hosts of groups",
  "shared logs rebuilt",
  "shared logs repaired while running",
  "groups repaired at a start",
  "groups repaired while running",
];
const MAX_SEEDS = 30;
const WORLD = {
  nodes: 3,
  groups: 3,
  steps: 8000,
  clients: 1,
  thinking: 200,
  chaos: 150,
  snapshotEntries: 0,
  faults: parseHostFaults("scattered-rot:20,bit-rot,power:0.2,lost,torn-sector,drop"),
};

longTest("hosts and groups are repaired, at a start and while they run", async () => {
  const missing = new Set(PROBES);
  for (let seed = 1; seed <= MAX_SEEDS && missing.size > 0; seed++) {
    const { answered, detail, probes, rule } = await runHostWorld({ ...WORLD, seed });
    expect([rule, detail], `seed ${seed}`).toEqual([null, null]);
    expect(answered).toBeGreaterThan(0);
    for (const probe of Object.keys(probes)) missing.delete(probe);
  }
  expect([...missing]).toEqual([]);
});

test("hosts heal after a majority was killed and has lost the ends of its logs", async () => {
  const wanted = byExtent({ quick: 2, all: 8 });
  let count = 0;
  for (let seed = 1; seed <= MAX_SEEDS && count < wanted; seed++) {
    const faults = parseHostFaults("scattered-rot:20");
    const { detail, probes, rule } = await runHostWorld({ ...WORLD, thinking: 60, faults, seed });
    expect([rule, detail], `seed ${seed}`).toEqual([null, null]);
    count += probes["log ends lost on a majority of killed hosts"] ?? 0;
  }
  expect(count).toBeGreaterThanOrEqual(wanted);
});

longTest("hosts move, and recovered groups keep their old members out", async () => {
  const missing = new Set(["hosts of groups moved", "groups recovered"]);
  const faults = parseHostFaults("disaster:20,move:2,power:0.2,lost,drop");
  for (let seed = 1; seed <= MAX_SEEDS && missing.size > 0; seed++) {
    const { detail, probes } = await runHostWorld({ ...WORLD, snapshotEntries: 15, faults, seed });
    expect(detail, `seed ${seed}`).toBeNull();
    for (const probe of Object.keys(probes)) missing.delete(probe);
  }
  expect([...missing]).toEqual([]);
});

test("a host on an empty volume takes no part", async () => {
  const faults = parseHostFaults("empty-volume:20,kill,partition");
  const { detail, probes } = await runHostWorld({ ...WORLD, faults, seed: 1 });
  expect(detail).toBeNull();
  expect(probes["empty volumes refused"]).toBeGreaterThan(0);
});

test("a trace repeats a run", async () => {
  const { result, trace } = await recordHostRun({ ...WORLD, steps: 3000, seed: 1 });
  const replayed = await replayHostTrace(parseHostTrace(formatHostTrace(trace), "trace"));
  expect(replayed.result.digest).toBe(result.digest);
});
