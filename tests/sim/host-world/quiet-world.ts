/** Worlds of servers for tests that script their own events, in virtual time. */

import { expect } from "vitest";
import { drawServerSwarm, type HostSettings, parseHostFaults } from "../../../sim/host-world/index.js";
import { ServerWorld } from "../../../sim/host-world/servers/server-world.js";
import type { ServerScenario, ServerWorldSettings } from "../../../sim/host-world/servers/settings.js";
import { SERVER_WORLD_CAPACITY } from "../../../sim/host-world/servers/swarm.js";

const PLAIN: ServerScenario = {
  deployment: "serve",
  neighbours: 0,
  users: false,
  large: false,
  tickTime: 60,
  watchers: 1,
  lessees: 0,
  lockers: 0,
};

export function settingsOf(faults: string, servers: Partial<ServerScenario>, seed = 1): Partial<HostSettings> {
  const common = { nodes: 3, steps: 8000, clients: 1, thinking: 300, chaos: 1000, capacity: SERVER_WORLD_CAPACITY };
  return { ...common, seed, faults: parseHostFaults(faults), servers: { ...PLAIN, ...servers } };
}

/** Servers that have just been started, without faults or clients. */
export async function quietWorld(nodes = 3): Promise<ServerWorld> {
  const settings = { ...drawServerSwarm(1), ...settingsOf("none", { watchers: 0 }), clients: 0, nodes };
  const world = new ServerWorld(settings as ServerWorldSettings);
  // A world steps only from a microtask.
  await Promise.resolve();
  world.begin();
  return world;
}

export async function until(world: ServerWorld, condition: () => boolean): Promise<void> {
  await world.stepUntil(() => (condition() ? undefined : `${condition}`), world.queue.now + 30_000_000, String);
  expect(world.violation).toBeUndefined();
}
