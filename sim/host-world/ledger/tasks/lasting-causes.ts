/**
 * Some members compute other values until the operator removes the cause, while the calls go on. The operator follows
 * the manual's steps in its order, and all members must end with the history that the chosen one had before.
 *
 *   a setting   it goes with a clean restart, after which a replay would compute another history
 *   a bundle    it reads something that differs between the hosts, until its fix is active
 */

import { LEADERS_SNAPSHOT, type LedgerHost } from "../host.js";
import { type Drift, digestOf } from "../machine.js";
import { mend } from "./resyncs.js";
import type { Task } from "./task.js";

/** The longest time for which a member is down while the others take commands, in ms. */
const MAX_PAUSE_MS = 700;
const START_MS = 3000;

export async function removeLastingCause(task: Task): Promise<void> {
  const { random, world } = task;
  const { code, oracle } = world;
  await task.until("all members to have saved their copies", () => task.joined.every(hasSavedCopy));
  if (task.joined.length < 2) return;
  const wasStable = world.operator.watchMembers();
  const [sound, chosen] = [task.pickMember(), task.pickMember()];
  const drifting = task.joined.filter((host) => host !== sound).filter((_, at) => at === 0 || random.oneIn(2));
  const bundle = random.oneIn(3) ? undefined : digestOf(code);
  const changesOutcomes = random.oneIn(2) || (world.canWait && !world.traits.hasDigest);
  const cause = { first: oracle.lastIndex + 1, last: Number.POSITIVE_INFINITY, changesOutcomes, bundle };
  const name = bundle === undefined ? "a setting" : "a bundle";
  task.report(
    "split",
    `${name} makes members ${drifting.map(({ id }) => id)} differ, and member ${chosen.id} is right`,
  );
  oracle.allow("drifting");
  for (const host of drifting) host.drifts.push(cause);
  await task.until("the right member to notice the difference", async () => {
    await task.callers.appendPlainly(task.pickMember());
    if (random.oneIn(3)) await world.within(START_MS, async () => world.leader()?.node.compareStates());
    return !wasStable() || knowsDifference(chosen);
  });
  const [drift, told, wasWarned] = [chosen.view?.drift ?? 0, chosen.told.length, wasStable()];

  if (bundle === undefined) await restartAll(task, cause);
  else await task.deploy({ ...code, style: (code.style ?? 0) + 1 });
  for (const host of drifting) endCause(host, cause, oracle.lastIndex);
  await mend(task, { source: chosen, isSilent: () => !wasWarned });

  // The operator may have had to choose another source, and a member that lags far needs the leader's snapshot.
  const isGivenUp = chosen.told.slice(told).some((kind) => kind === "resync-backup" || kind === LEADERS_SNAPSHOT);
  if (!wasWarned || isGivenUp || chosen.state !== "member") return;
  const added = (chosen.view?.drift ?? 0) - drift;
  if (drifting.includes(chosen) ? added < 0 : added !== 0)
    world.violate("kept or given up", `member ${chosen.id} has another history than before the repair`);
  world.probe(`lasting causes removed: ${name}`);
}

/** Restarts the members without the setting: one by one, or all at once. It does not wait for them to be ready. */
async function restartAll(task: Task, cause: Drift): Promise<void> {
  const { joined, random, world } = task;
  const isRolling = random.oneIn(2);
  for (const host of joined) {
    const hasReplayed = (host.up?.operations.appliedIndex ?? -1) >= host.startedAfter;
    const isSaved = (await task.stopCleanly(host)) && hasReplayed;
    // After a stop that has failed, the operator lets the old setting replay the log.
    endCause(host, cause, isSaved ? 0 : world.oracle.lastIndex);
    host.stayDown(isRolling ? 0 : MAX_PAUSE_MS * joined.length);
    await world.sleep(random.below(MAX_PAUSE_MS));
    if (isRolling) await task.until(`the start of member ${host.id}`, () => host.up, START_MS);
  }
}

/** Limits a cause on one member to the entries up to an index. */
function endCause({ drifts }: LedgerHost, cause: Drift, last: number): void {
  if (drifts.includes(cause)) drifts[drifts.indexOf(cause)] = { ...cause, last };
}

function hasSavedCopy({ up }: LedgerHost): boolean {
  return up?.isReady === true && up.node.status.snapshotIndex >= (up.operations.parts.record.facts.joinedAt ?? 0);
}

/** Whether a member has caught up since its start, and would know of the difference after a crash too. */
function knowsDifference({ startedAfter, up }: LedgerHost): boolean {
  if (up === undefined || up.operations.appliedIndex < startedAfter) return false;
  const { differingPeers = [] } = up.operations.parts.record.durableFacts;
  return up.operations.seesDifference && differingPeers.length > 0;
}
