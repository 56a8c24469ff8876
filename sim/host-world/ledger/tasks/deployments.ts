/** The operator changes the ledger's program. None of these deployments may change an outcome, or stop a member for good. */

import type { Rng } from "../../kernel/rng.js";
import type { LedgerContext, LedgerHost } from "../host.js";
import type { LedgerCode } from "../machine.js";
import { SNAPSHOT_FAULTS } from "../settings.js";

/** ms between two looks, and ms for which a trial runs. */
const POLL_MS = 100;
const TRIAL_MS = 1000;
/** The operator's own items begin here, above those of the clients. */
const OWN_ITEMS = 1e9;

export class Deployments {
  constructor(
    private readonly world: LedgerContext,
    private readonly random: Rng,
  ) {}

  runAny(host: LedgerHost): Promise<void> {
    const events = [
      () => this.#edit(host),
      () => this.#migrate(host),
      () => this.#tryCanary(host),
      () => this.#addCommand(host),
      () => this.#tryWrongPrevious(host),
    ];
    return (events[this.random.below(events.length)] as () => Promise<void>)();
  }

  /** A member restarts with code that would give its last command another outcome. */
  async #edit(host: LedgerHost): Promise<void> {
    const { random, world } = this;
    const { up } = host;
    if (up === undefined) return;
    world.faults.count("deploy", () => `member ${host.id} restarts with edited code`);
    const { applied } = up.node.status;
    const stop = () =>
      up.stop().then(
        () => host.up === up,
        () => false,
      );
    const isClean = random.oneIn(2) && (await Promise.race([stop(), host.ended])) === true;
    host.edit = {
      upTo: applied,
      mayReplay: !isClean || SNAPSHOT_FAULTS.some((fault) => world.settings.faults.has(fault)),
    };
    host.end("kill");
    await world.sleep(2 * TRIAL_MS);
    host.end("kill");
    host.edit = undefined;
  }

  /** A migration fails in its rehearsal or at its index, and a corrected migration goes through. */
  async #migrate(host: LedgerHost): Promise<void> {
    const { world } = this;
    const next = { ...world.code, version: world.code.version + 1 };
    world.faults.count("deploy", () => `version ${next.version} is deployed, first with a migration that fails`);
    const isMigrationFlaky = this.random.oneIn(2);
    const isMigrationSlow = this.random.oneIn(2);
    const failing = isMigrationFlaky ? { isMigrationFlaky, isMigrationSlow } : { isMigrationBroken: true };
    await this.#roll(world.members, { ...next, ...failing });
    await world.sleep(TRIAL_MS);
    // A flaky migration may have passed on a member that restarted.
    if (!isMigrationFlaky) await this.#roll([host], world.code);
    await this.#finish({ ...next, isMigrationSlow });
    while (world.members.some(({ up }) => up?.version !== next.version)) await world.sleep(POLL_MS);
    world.code = next;
    world.probe("migrations corrected");
  }

  /** One member tries version 2 without the code of version 1, is asked for a snapshot, and goes back. */
  async #tryCanary(host: LedgerHost): Promise<void> {
    const { world } = this;
    if (world.code.version > 1 || world.members.length < 2 || world.settings.replicas.isDurable) return;
    world.faults.count("deploy", () => `member ${host.id} tries version 2`);
    await this.#roll([host], { ...world.code, version: 2, lacksPrevious: true });
    await world.sleep(TRIAL_MS);
    await world.within(TRIAL_MS, async () => host.up?.node.snapshot());
    await this.#roll([host], undefined);
    world.probe("canaries rolled back");
  }

  /** One member gets a new version whose `previous` is not the deployed code. It must notice, and heal with the old program or a corrected one. */
  async #tryWrongPrevious(host: LedgerHost): Promise<void> {
    const { world } = this;
    if (world.members.length < 2) return;
    world.faults.count("deploy", () => `member ${host.id} gets a wrong previous`);
    const next = { ...world.code, version: world.code.version + 1 };
    // No replay meets a recorded outcome, which would stop the member at once.
    host.end("kill");
    await this.#roll([host], { ...next, previousWrongFrom: host.oracle.lastIndex + 1 });
    while (!(await this.#hasNoticed(host))) {
      await world.within(TRIAL_MS, async () => host.up?.commands["append"]?.(OWN_ITEMS + world.queue.now));
      await world.sleep(POLL_MS);
    }
    const goesBack = this.random.oneIn(2);
    await this.#roll([host], goesBack ? undefined : next);
    while (host.up?.isReady !== true) await world.sleep(POLL_MS);
    world.probe("wrong previous versions healed");
    if (goesBack) return;
    await this.#finish(next);
    while (world.members.some(({ up }) => up?.version !== next.version)) await world.sleep(POLL_MS);
  }

  /** Whether a member refuses calls for its `previous`, and its disk knows that. */
  async #hasNoticed({ up }: LedgerHost): Promise<boolean> {
    if (up?.unreadyReason?.includes("serves no calls") !== true) return false;
    return (await this.world.within(TRIAL_MS, () => up.operations.parts.record.durable())).kind === "ok";
  }

  /** All members get a command that clients then use. One member goes back, and gets the command again. */
  async #addCommand(host: LedgerHost): Promise<void> {
    const { world } = this;
    if (world.members.length < 2) return;
    world.faults.count("deploy", () => `a command is added, and member ${host.id} goes back`);
    await this.#finish({ ...world.code, hasAdded: true });
    await world.sleep(TRIAL_MS);
    await this.#roll([host], { ...world.code, hasAdded: false });
    await world.sleep(TRIAL_MS);
    await this.#roll([host], undefined);
  }

  /** Gives the code to all members, present and future. */
  async #finish(code: LedgerCode): Promise<void> {
    const { world } = this;
    await this.#roll(world.members, code);
    world.code = code;
    for (const host of world.members) host.code = undefined;
  }

  #roll(hosts: readonly LedgerHost[], code: LedgerCode | undefined): Promise<void> {
    return roll(this.world, this.random, hosts, code);
  }
}

/** Restarts members one after the other. Without `code`, they get the world's. */
export async function roll(
  world: LedgerContext,
  random: Rng,
  hosts: readonly LedgerHost[],
  code: LedgerCode | undefined,
): Promise<void> {
  for (const host of hosts) {
    host.code = code;
    if (host.up === undefined || random.oneIn(4)) host.end("kill");
    else host.stop();
    while (host.up === undefined) await world.sleep(POLL_MS);
  }
}
