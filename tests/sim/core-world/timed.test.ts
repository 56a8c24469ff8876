/** Timed runs of the core's simulator. */

import { describe, expect, it } from "vitest";
import { coreSimulator } from "../../../sim/campaign/core-simulator.js";
import { ROOMY_CAPACITY } from "../../../sim/core-world/settings.js";
import { EXPERIMENT_NAMES, ROTATION, runTimed } from "../../../sim/core-world/timed/run.js";
import { PROGRESS, Timeline } from "../../../sim/core-world/timed/timeline.js";
import { V8Core } from "../../../sim/index.js";
import { longTest } from "../../support/extent.js";

const core = new V8Core();

describe("timed runs", () => {
  longTest.each(EXPERIMENT_NAMES.map((name) => ({ name, seed: ROTATION.indexOf(name) })))(
    "$name breaks no rule, and repeats",
    ({ name, seed }) => {
      const result = runTimed(seed, core);
      expect(result).toMatchObject({ experiment: name, violation: null });
      expect(runTimed(seed, core)).toEqual(result);
    },
  );

  it("a follower with an older log is noticed", () => {
    expect(runTimed(ROTATION.indexOf("older log"), core).regressions).toBe(1);
  });

  longTest.each([
    { seed: 122262799, what: "a lost chunk to a needed follower" },
    { seed: 35614795, what: "a chunk that arrives with a later heartbeat" },
    { seed: 122263962, what: "a slow disk under full load" },
    { seed: 99179542, what: "a failover that needs a stalled follower with a long backlog" },
    { seed: 1764, what: "a follower that gets entries and cannot answer" },
  ])("seed $seed has $what, and meets no limit", ({ seed }) => {
    expect(runTimed(seed, core)).toMatchObject({ violation: null, limit: null });
  });

  longTest("a campaign counts a run whose entries flow more slowly on a long link", () => {
    const simulator = coreSimulator(() => core, []);
    const tally = simulator.emptyTally();
    expect(simulator.run(711663552, tally)).toBeNull();
    expect(tally.probes["limit: entries on a long link"]).toBe(1);
  });

  it("are part of a campaign", () => {
    const simulator = coreSimulator(() => core, []);
    const tally = simulator.emptyTally();
    expect(simulator.run(64, tally)).toBeNull();
    expect(tally.probes["timed: older log"]).toBe(1);
  });
});

describe("a timeline", () => {
  const open = () => new Timeline({ core, seed: 1, nodes: [{}, {}], capacity: ROOMY_CAPACITY, batches: false });

  it("delivers a message after its latency and the time of its bytes", () => {
    const timeline = open();
    const { followers, leader } = timeline.elect();
    const [follower = leader] = followers;
    timeline.until("the line is empty", 1, () => timeline.world.network.count === 0);
    timeline.connect(leader, follower, 20, 50);
    timeline.world.propose(leader, new Uint8Array(896));
    timeline.world.flush(leader);
    const sent = timeline.now;
    timeline.until("it arrives", 1, () => follower.core.state.last === 2);
    // 1,000 bytes with the headers.
    expect(timeline.now - sent).toBe(10 + 1000 / 50);
  });

  it("reports what does not happen in time", () => {
    const timeline = open();
    timeline.crash(timeline.world.node(2));
    expect(() => timeline.elect()).toThrow(PROGRESS);
  });
});
