/** Some members compute other values for a while, as another release of Node would. A resync mends that. */

import { LEADERS_SNAPSHOT, type LedgerHost } from "../host.js";
import { completedSource, mend, order } from "./resyncs.js";
import type { Task } from "./task.js";

/** The number of indexes at which the members differ. */
export const SPLIT_LENGTH = 3;
/** The longest time until the operator reacts, and the time that it gives a part of the members, in ms. */
const MAX_PAUSE_MS = 1000;
const PATIENCE_MS = 3000;

export async function split(task: Task): Promise<void> {
  const { random, world } = task;
  const { oracle } = world;
  const drifting = task.joined.filter(() => random.oneIn(2));
  const [changesOutcomes, isUpgraded, changesMind] = [random.oneIn(2), random.oneIn(3), random.oneIn(2)];
  if (task.joined.length < 2) return;
  if (drifting.length === 0) drifting.push(task.pickMember());
  task.report("split", `members ${drifting.map(({ id }) => id).join(", ")} compute other values`);
  // Each member may compute a value of its own.
  const first = await drift(task, drifting, (at) => 1 + (at % 2), changesOutcomes);
  await world.sleep(random.below(MAX_PAUSE_MS));
  // Its replay has other outcomes than its first run, which may stop it at every start.
  const [unfit] = isUpgraded ? drifting : [];
  if (unfit !== undefined) unfit.earlierDrift = unfit.drifts.pop();
  unfit?.end("kill");
  const ordersEarly = changesMind && unfit === undefined && task.joined.length > 2;
  const wasStable = world.operator.watchMembers();
  // That resync voids the outcomes so far. Only a new member or the leader's snapshot can carry a difference past it.
  const hasSpread = () => ordersEarly && (!wasStable() || oracle.told.has(LEADERS_SNAPSHOT));
  if (ordersEarly) await random.pick([overrule, loseSource])(task, wasStable);
  // A member compares only the outcomes since its start.
  const haveRestarted = () => world.members.every(({ storedAt }) => storedAt >= first);
  await mend(task, { unfit, isSilent: () => !changesOutcomes || hasSpread() || haveRestarted() });
  task.pickMember().end("kill");
  world.probe("splits mended");
}

/**
 * Lets members compute other values for some commands.
 * @param groupOf by position, a number from 1 on. Members with the same number stay equal
 * @returns the index of the first such command
 */
export async function drift(
  task: Task,
  hosts: readonly LedgerHost[],
  groupOf: (at: number) => number,
  changesOutcomes: boolean,
): Promise<number> {
  const { oracle } = task.world;
  const first = oracle.lastIndex + 1;
  const ends = hosts.map((_, at) => first + SPLIT_LENGTH * groupOf(at));
  oracle.allow("drifting");
  for (const [at, host] of hosts.entries()) host.drifts.push({ first, last: ends[at] as number, changesOutcomes });
  await task.until("commands to run", async () => {
    await task.callers.appendPlainly(task.pickMember());
    return oracle.lastIndex > Math.max(first + 2 * SPLIT_LENGTH, ...ends);
  });
  return first;
}

/** Picks the source of a first resync, and among the other members that of a second one. */
function pickSources(task: Task) {
  const first = task.pickMember();
  const others = task.joined.filter((host) => host !== first);
  return { first, others, source: task.random.pick(others) };
}

/** Gives a resync order to a member that is cut off. The others then complete a later one, which must stand. */
async function overrule(task: Task, wasStable: () => boolean): Promise<void> {
  const { world } = task;
  const { first: lone, others, source } = pickSources(task);
  const rankOf = ({ replica }: LedgerHost) => replica?.operations.parts.record.facts.resync?.term ?? 0;
  const rank = Math.max(...task.joined.map(rankOf));
  world.network.isolate(
    [lone.id],
    others.map(({ id }) => id),
  );
  await task.until("a member to miss its leader", () => lone.up?.leader === 0, PATIENCE_MS);
  const orderedAt = world.milliseconds;
  // With two orders, the lone member has the higher number, so only the rank can decide for the others.
  await order(task, lone, lone);
  const isOrdered = await order(task, lone, lone);
  // Another fault may have delayed a peer's poll, or opened its link. The member then believes in a majority.
  const hearsPeers = rankOf(lone) > rank && others.some(({ id }) => world.network.lastArrival(id, lone.id) > orderedAt);
  const isOverruled =
    isOrdered &&
    (await task.until("a later order", () => source.up?.leader && order(task, source, source), PATIENCE_MS)) &&
    (await task.until("the end of a resync", () => completedSource(others) === source.id, PATIENCE_MS));
  world.network.heal();
  // Another fault may have left the later order without a majority too. Then either order may stand.
  if (!isOverruled || rankOf(source) <= rank) return;
  await task.until("the end of a resync", () => !wasStable() || completedSource(world.members), 3 * PATIENCE_MS);
  if (!wasStable() || completedSource(world.members) !== lone.id) world.probe("resyncs overruled");
  else if (hearsPeers) world.oracle.meet("a resync begins on a member that hears its peers, but cannot reach them");
  else world.violate("resync", `the order for member ${lone.id} has overruled the later one for member ${source.id}`);
}

/** Kills the source of a resync at once. While it stays down, the others must follow an order with another source. */
async function loseSource(task: Task, wasStable: () => boolean): Promise<void> {
  const { world } = task;
  const { first: lost, others, source } = pickSources(task);
  if (!(await order(task, lost, source))) return;
  lost.stayDown(Number.POSITIVE_INFINITY);
  // Another task may need the lost member, and so may a majority.
  const isDisturbed = () => !wasStable() || world.operator.hasOverlap || others.some(({ up }) => up === undefined);
  const isDone = () => completedSource(others) === source.id;
  if (await task.until("a later order", () => order(task, source, source), PATIENCE_MS))
    await task.until("the end of a resync without the first source", () => isDisturbed() || isDone());
  if (isDone()) world.probe("sources of resyncs replaced");
  lost.stayDown(0);
}
