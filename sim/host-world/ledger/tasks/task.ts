/** One task of the operator, and the means that all tasks share. Members may come, go and crash at any of its waits. */

import { succeeds } from "../../../../host/base/runtime.js";
import { UsageError } from "../../../../host/base/usage-error.js";
import { checkRollout } from "../../../../host/cli/admin/rollout.js";
import type { Rng } from "../../kernel/rng.js";
import type { Callers } from "../clients/callers.js";
import type { LedgerContext, LedgerHost } from "../host.js";
import { digestOf, type LedgerCode } from "../machine.js";
import { SNAPSHOT_FAULTS } from "../settings.js";
import { isHostStarved } from "../starvation.js";

/** The ms between two checks of a condition that the operator waits for. */
export const POLL_MS = 100;
/** The ms for which a roll-out waits for one member. */
const START_MS = 3000;

export class Task {
  /** The event that the operator waits for, for the report of a task that never ends. */
  waitsFor = "nothing";

  constructor(
    readonly name: string,
    readonly world: LedgerContext,
    readonly callers: Callers,
    public random: Rng,
  ) {}

  /** The members whose start has succeeded at least once. */
  get joined(): LedgerHost[] {
    return this.world.members.filter(({ hasJoined }) => hasJoined);
  }

  pickMember(): LedgerHost {
    return this.random.pick(this.joined);
  }

  /** Picks a member: mostly the leader, and otherwise any. */
  pickLeader(): LedgerHost {
    const leader = this.joined.find(({ id }) => id === this.world.leaderId());
    return leader === undefined || this.random.oneIn(3) ? this.pickMember() : leader;
  }

  /** Counts the task among the faults, and adds it to the story. */
  report(fault: Parameters<LedgerContext["faults"]["count"]>[0], what: string): void {
    this.world.faults.count(fault, () => what);
    this.world.log(what);
  }

  /** Waits until a condition is met. Returns false if `ms` have passed first. */
  async until(what: string, isMet: () => unknown, ms = Number.POSITIVE_INFINITY): Promise<boolean> {
    const { world } = this;
    for (const end = world.milliseconds + ms; world.milliseconds < end; await world.sleep(POLL_MS)) {
      this.waitsFor = what;
      if (await isMet()) return true;
    }
    return false;
  }

  /** Stops a replica, and leaves it to the caller to end its process. Returns whether it must have saved its state. */
  async stopCleanly(host: LedgerHost): Promise<boolean> {
    const { up } = host;
    const { faults, replicas } = this.world.settings;
    const mayFail = replicas.isAimed === true || SNAPSHOT_FAULTS.some((fault) => faults.has(fault));
    // No snapshot begins while a change of the members is uncommitted.
    const wasStable = this.world.operator.watchMembers();
    const hasStopped = up !== undefined && (await Promise.race([succeeds(up.stop()), host.ended])) === true;
    return hasStopped && host.up === up && !mayFail && wasStable();
  }

  /** Restarts members with a release, one after the other. A member that is still joining needs the active one. */
  async roll(code: LedgerCode, hosts: readonly LedgerHost[] = this.joined): Promise<void> {
    for (const host of hosts) {
      host.code = code;
      if (host.up === undefined || this.random.oneIn(4)) host.end("kill");
      else host.stop();
      await this.until(
        `the start of member ${host.id}`,
        () => host.up !== undefined || host.state !== "member",
        START_MS,
      );
    }
  }

  /** Gives a release to all members, also to those that join meanwhile, until a condition is met. */
  async rollOut(code: LedgerCode, what: string, isMet: () => boolean): Promise<void> {
    await this.until(what, async () => {
      await this.roll(
        code,
        this.joined.filter((host) => host.code !== code),
      );
      return isMet();
    });
  }

  /** Rolls a release out, and waits until it is active. */
  async deploy(code: LedgerCode): Promise<void> {
    const { world } = this;
    // A member that is refused its snapshot catches up only after the resync, which comes after the correction.
    const awaited = () => world.members.filter((host) => !isHostStarved(world, host));
    await this.rollOut(code, "the activation of its release", () => isActive(code, awaited()));
    world.code = code;
  }
}

/** Whether a release is active on these members. `metalraft rollout` decides for a bundle, and the metric otherwise. */
function isActive(code: LedgerCode, members: readonly LedgerHost[]): boolean {
  const digest = digestOf(code);
  if (members.some(({ running }) => running !== code)) return false;
  if (digest === undefined) return members.every(({ up }) => up?.operations.isReleaseActive);
  const programs = new Map(members.map(({ id, up }) => [id, up?.operations.admin["replicaView"]().program]));
  try {
    return checkRollout(digest, programs) === undefined;
  } catch (error) {
    // A migration that has failed for a passing reason is tried again.
    if (error instanceof UsageError) return false;
    throw error;
  }
}
