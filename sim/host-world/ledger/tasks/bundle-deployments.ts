/** The operator ships the ledger as bundles, each with other results. Every command must run with the same bundle on all members, and in every replay. */

import type { Rng } from "../../kernel/rng.js";
import type { LedgerContext } from "../host.js";
import { digestOf, type LedgerCode } from "../machine.js";
import { roll } from "./deployments.js";

const POLL_MS = 100;
/** The longest time between two steps of a roll-out, in ms. */
const MAX_PAUSE_MS = 1000;
/** Few, so that earlier bundles return. */
const STYLES = 7;

export class BundleDeployments {
  constructor(
    private readonly world: LedgerContext,
    private readonly random: Rng,
  ) {}

  async runAny(): Promise<void> {
    const { random, world } = this;
    const isAdoption = world.code.style === undefined;
    // The first bundle has the code that the cluster already runs.
    let next: LedgerCode = isAdoption ? { ...world.code, style: 0 } : this.#draw();
    world.faults.count("deploy", () => `bundle ${digestOf(next)} is deployed`);
    if (random.oneIn(2)) {
      await this.#roll(next, world.members.slice(1 + random.below(world.members.length)));
      const isAbandoned = random.oneIn(2);
      next = isAbandoned || isAdoption ? world.code : this.#draw();
      world.probe(isAbandoned ? "roll-outs abandoned" : "roll-outs overtaken");
    }
    if (next.version > world.code.version && random.oneIn(2))
      await this.#roll({ ...next, isMigrationBroken: true }, world.members);
    await this.#roll(next, world.members);
    // The next roll-out begins while the members are still activating this one.
    if (next.style !== undefined && !isAdoption && random.oneIn(2)) {
      next = { ...this.#draw(), version: next.version };
      await this.#roll(next, world.members);
    }
    await this.#awaitActivation(next);
  }

  /** Deploys a bundle on all members, without a detour. */
  async activate(code: LedgerCode): Promise<void> {
    await this.#roll(code, this.world.members);
    await this.#awaitActivation(code);
  }

  async #awaitActivation(next: LedgerCode): Promise<void> {
    const { world } = this;
    const isActive = () => world.members.every(({ up }) => up?.operations.activeBundle === digestOf(next));
    while (!isActive()) await world.sleep(POLL_MS);
    world.code = next;
    for (const host of world.members) host.code = undefined;
    if (next.style !== undefined) world.probe("bundles activated");
  }

  #draw(): LedgerCode {
    const { random, world } = this;
    const version = world.code.version + Number(random.oneIn(4));
    return { version, style: random.below(STYLES), hasAdded: random.oneIn(2), lacksPrevious: true };
  }

  async #roll(code: LedgerCode, hosts: LedgerContext["members"]): Promise<void> {
    const { random, world } = this;
    for (const host of hosts) {
      await roll(world, random, [host], code);
      if (random.oneIn(2)) await world.sleep(random.below(MAX_PAUSE_MS));
    }
  }
}
