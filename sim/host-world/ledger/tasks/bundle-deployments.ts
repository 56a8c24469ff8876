/**
 * The operator ships the ledger as bundles, each with other results. Every command must run with the same bundle on all
 * members, and in every replay.
 */

import { digestOf, type LedgerCode } from "../machine.js";
import type { Task } from "./task.js";

/** The longest time between two steps of a roll-out, in ms. */
const MAX_PAUSE_MS = 1000;
/** The number of different result styles that bundles have. It is small, so that earlier bundles return. */
const STYLES = 7;

export async function deployBundles(task: Task): Promise<void> {
  const { random, world } = task;
  const draw = (version = world.code.version + (random.oneIn(4) ? world.traits.stride : 0)): LedgerCode => {
    return { version, style: random.below(STYLES), hasAdded: random.oneIn(2), lacksPrevious: true };
  };
  const roll = async (code: LedgerCode, hosts = task.joined) => {
    for (const host of hosts) {
      await task.roll(code, [host]);
      if (random.oneIn(2)) await world.sleep(random.below(MAX_PAUSE_MS));
    }
  };
  const isAdoption = world.code.style === undefined;
  // The first bundle has the code that the cluster already runs.
  let next = isAdoption ? { ...world.code, style: 0 } : draw();
  task.report("deploy", `bundle ${digestOf(next)} is deployed`);
  if (random.oneIn(2)) {
    // The loss of one member must not activate a release from which there is no way back.
    const behind = isAdoption || next.version > world.code.version ? 2 : 1;
    await roll(next, task.joined.slice(Math.max(behind, random.below(1 + world.members.length))));
    // A member that is down holds the activation up too.
    for (const host of random.oneIn(2) ? task.joined.slice(0, 1) : []) host.stayDown(MAX_PAUSE_MS);
    await world.sleep(random.below(2 * MAX_PAUSE_MS));
    const isAbandoned = random.oneIn(2);
    next = isAbandoned || isAdoption ? world.code : draw();
    world.probe(isAbandoned ? "roll-outs abandoned" : "roll-outs overtaken");
  }
  // The next roll-out begins while the members are still activating this one.
  if (next.style !== undefined && !isAdoption && random.oneIn(2)) {
    await roll(next);
    next = draw(next.version);
  }
  await roll(next);
  await task.deploy(next);
  if (next.style !== undefined) world.probe("bundles activated");
}
