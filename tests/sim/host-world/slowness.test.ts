/** Worlds in which all disks, processors or links are slow. */

import { describe, expect, test } from "vitest";
import {
  formatHostTrace,
  parseHostTrace,
  recordHostRun,
  replayHostTrace,
  runHostWorld,
} from "../../../sim/host-world/index.js";
import { HOST_CAPACITY, type HostSettings } from "../../../sim/host-world/settings.js";
import { drawSlowSwarm } from "../../../sim/host-world/slow-swarm.js";

const DEFAULT_TIMES = { ...HOST_CAPACITY, electionTimeout: 1000, electionJitter: 1000, heartbeat: 100 };
const BUSY_LINE = { bytesPerMs: 12, roundTrip: 800, queueBytes: 1 << 20 };
const QUIET = { seed: 5, steps: 1, faults: new Map(), clients: 1, thinking: 400, capacity: DEFAULT_TIMES };

describe.each([
  ["nodes", {}],
  ["groups", { groups: 2 }],
])("at the default timeout, %s keep their leader, write and fail over", (_, kind) => {
  test.each<[string, Partial<HostSettings>]>([
    ["syncs of 800 ms", { slowness: { syncs: [800, 800, 800] }, segmentBytes: 1024 }],
    ["a processor for 100 of every 700 ms", { slowness: { period: 700 } }],
    ["common pauses of 3 s", { slowness: { pause: 3000 } }],
    ["common pauses of five minutes", { slowness: { pause: 300_000 } }],
    ["round trips of 800 ms", { slowness: {}, line: BUSY_LINE, clients: 8, thinking: 40 }],
  ])("with %s", async (_, slow) => {
    const { detail, probes } = await runHostWorld({ ...QUIET, ...kind, ...slow });
    expect(detail).toBeNull();
    expect(probes["failovers of slow clusters"]).toBe(1);
  });
});

test.each([4, 7, 17])("a trace repeats the slow run of seed %i", async (seed) => {
  const { result, trace } = await recordHostRun(drawSlowSwarm(seed));
  const replayed = await replayHostTrace(parseHostTrace(formatHostTrace(trace), "trace"));
  expect(replayed.result).toMatchObject({ digest: result.digest, rule: null });
});
