/** The staleness that nodes report while groups are quiescent, against their real contacts after every event. */

import { describe, expect, it } from "vitest";
import { Node } from "../../../host/core/abi.js";
import type { CoreInstance } from "../../../host/core/instance.js";
import { shippedCore } from "../../../host/core/module.js";
import { parseHostFaults } from "../../../sim/host-world/kernel/faults.js";
import type { World } from "../../../sim/host-world/kernel/world.js";
import { checkAge } from "../../../sim/host-world/kv/local-reads.js";
import { NodeWorld } from "../../../sim/host-world/nodes/node-world.js";
import { runScript } from "../../../sim/host-world/run.js";
import { HOST_CAPACITY, type HostSettings, hostSettings, type Sabotage } from "../../../sim/host-world/settings.js";

const MAX_SEEDS = 20;

/** Clients that leave their group time to rest, and faults that wake some of its nodes. */
const RESTFUL = {
  steps: 3000,
  clients: 2,
  thinking: 200,
  capacity: { ...HOST_CAPACITY, quiesceRounds: 3 },
} as const;

/**
 * Hides from the host that a node is quiescent, so that it takes the time of the waking for that of a leader's message.
 */
function sleepwalking(instance: CoreInstance): void {
  const { init } = instance.exports;
  const u32 = instance.u32.bind(instance);
  let quiescence = 0;
  instance.exports.init = (arena, ...rest) => {
    quiescence = arena + Node.quiescence;
    return init(arena, ...rest);
  };
  instance.u32 = (address) => (address === quiescence ? 0 : u32(address));
}

/**
 * Runs a world in which the age of every node is checked after every event.
 * @returns which rule is broken, and how often a node was checked while quiescent
 */
async function checked(settings: Partial<HostSettings>, sabotage: Sabotage = {}) {
  const rested = { LEADER: 0, FOLLOWER: 0 };
  const look = (world: World) => {
    if (!(world instanceof NodeWorld)) return;
    for (const host of world.hosts) {
      checkAge(world, host);
      const status = host.up?.node.status;
      if (status?.quiescent === true) rested[status.role === "LEADER" ? "LEADER" : "FOLLOWER"]++;
    }
  };
  const all = hostSettings({ ...RESTFUL, ...settings, sabotage });
  const { rule } = await runScript(all, shippedCore(), undefined, look);
  return { rule, rested };
}

/** The first seed, from that of the settings on, whose run breaks the rule with such nodes. */
async function seedThatTells(settings: Partial<HostSettings>): Promise<number> {
  const { seed: first = 1 } = settings;
  for (let seed = first; seed < first + MAX_SEEDS; seed++) {
    const { rule } = await checked({ ...settings, seed }, { instance: sleepwalking });
    if (rule === "staleness") return seed;
  }
  throw new Error(`none of ${MAX_SEEDS} seeds tells`);
}

describe("the age of a state, where groups quiesce", () => {
  it.each([
    ["nodes that come back", { seed: 11, faults: parseHostFaults("kill") }],
    ["nodes that missed what their leader said", { faults: parseHostFaults("drop:3,delay") }],
    ["nodes on which everything goes wrong", { faults: parseHostFaults("all"), nodes: 5 }],
  ] satisfies [string, Partial<HostSettings>][])("is not understated, woken by %s", async (_, settings) => {
    const seed = await seedThatTells(settings);
    const { rested, rule } = await checked({ ...settings, seed });
    expect(rule).toBeNull();
    expect(Math.min(rested.LEADER, rested.FOLLOWER)).toBeGreaterThan(50);
  });
});
