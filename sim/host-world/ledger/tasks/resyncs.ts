/** The operator mends members that differ. If they can see the difference, only their notice prompts a resync. */

import { LEADERS_SNAPSHOT, type LedgerHost } from "../host.js";
import type { Limit, View } from "../oracle.js";
import { mayLoseWrites } from "../settings.js";
import { isHostStarved, isStarved } from "../starvation.js";
import type { Task } from "./task.js";

/** The ms that a request may take, and for which the operator looks for a moment to compare the members. */
const REQUEST_MS = 2000;
const FORGOTTEN: Limit = "one member has run a command, and forgets it after the others have skipped it";

interface Plan {
  /** The member from which the first resync copies the state. */
  readonly source?: LedgerHost | undefined;
  /** A member that cannot be the source of a resync. */
  readonly unfit?: LedgerHost | undefined;
  /** The kind of notice that the first resync waits for. By default, any alarm will do. */
  readonly notice?: () => string | undefined;
  /** Tells whether the members can compare no outcome that differs, so that only a digest can show the difference. */
  readonly isSilent?: () => boolean;
  /** Whether members that are equal need no resync. Otherwise their files may still bring the difference back. */
  readonly mayBeOver?: boolean;
  /** Whether the first resync must keep every acknowledged command. */
  readonly keeps?: boolean;
}

/** Repairs members that differ, with resyncs. Resolves when the members are equal and ready. */
export async function mend(task: Task, plan: Plan): Promise<void> {
  const { world } = task;
  const { oracle } = world;
  const isBlind = world.canWait && !world.traits.hasDigest;
  let limit = (): Limit | undefined =>
    isBlind && plan.isSilent?.() ? "durable members without a digest come to have different data" : undefined;
  let { keeps = false } = plan;
  const toldBefore = plan.source?.told.length;
  for (let round = 0; ; round++) {
    const areEqual = await awaitNotice(task, () => (round === 0 ? plan.notice?.() : undefined), limit);
    // Without a digest, no comparison can clear a member that a majority has outvoted.
    const isOutvoted = isBlind && world.members.some(({ up }) => up?.node.isCorrupt);
    if (areEqual && !isOutvoted && (round > 0 || plan.mayBeOver)) break;
    if (round > 0) world.probe("resyncs repeated");
    const { joined } = task;
    keeps &&= round === 0 && !oracle.told.has(LEADERS_SNAPSHOT);
    oracle.told.clear();
    const source = await resync(task, round === 0 ? plan.source : undefined, plan.unfit);
    const hasSnapshot = oracle.told.has(LEADERS_SNAPSHOT);
    const hasSpread = hasSnapshot || world.members.some((host) => !joined.includes(host));
    limit = () =>
      isBlind && hasSpread ? "during a resync, the source or a new member loads the leader's snapshot" : undefined;
    keeps &&= source === plan.source && source?.state === "member" && !hasSnapshot;
  }
  const isCalm = ({ up }: LedgerHost) => up?.isReady === true && !up.operations.seesDifference;
  await task.until("the end of the alarm", async () => {
    await tend(task);
    const isLeaving = world.hosts.some(({ state }) => state === "leaving");
    return !isLeaving && world.members.every(isCalm) && oracle.areEqual(world.members);
  });
  // A power failure can still make the source forget its command after the resync was ordered.
  const hasForgotten = mayLoseWrites(world.settings) && plan.source?.told.slice(toldBefore).includes("command-skipped");
  if (keeps && hasForgotten === true) oracle.meet(FORGOTTEN);
  oracle.settle(task.pickMember().view as View, !keeps || hasForgotten === true);
}

/** Settles a skip. If some members have finished the command that others skip, the operator keeps or drops it. */
export async function settleSkip(task: Task, index: number, survivor?: LedgerHost): Promise<void> {
  const { random, world } = task;
  const { oracle } = world;
  const isPast = ({ up }: LedgerHost) => up !== undefined && up.operations.appliedIndex >= index;
  await task.until("all members to pass the command", () => oracle.state === "disputed" || world.members.every(isPast));
  if (oracle.state === "exposed") return oracle.settle();
  const finishers = () => world.members.filter((host) => oracle.hasFinished(host, index));
  const before = new Map(finishers().map((host) => [host, host.told.length]));
  await task.until("the return of all members", () => world.members.every(isPast) || oracle.isNamed);
  await world.sleep(random.below(REQUEST_MS));
  const [finisher] = finishers();
  for (const [host, told] of before) {
    if (host.state !== "member" || finishers().includes(host)) continue;
    if (host.told.slice(told).includes("state-needed"))
      world.violate("kept or given up", `member ${host.id} has dropped the command at index ${index} by itself`);
  }
  if (finisher === undefined) oracle.meet(FORGOTTEN);
  const keeps = finisher !== undefined && random.oneIn(2);
  const source = keeps ? finisher : world.members.find((host) => host.hasJoined && !finishers().includes(host));
  // Only the survivor's record of its outcomes shows that a skip is the cause. A copy of its state has none.
  const isKnown = finisher !== undefined && !mayLoseWrites(world.settings);
  const notice = () => (isKnown && (survivor?.state ?? "member") === "member" ? "skip-differs" : undefined);
  await mend(task, { source, keeps, notice });
  world.probe(keeps ? "disputed commands kept" : "disputed commands dropped");
}

/**
 * Runs `metalraft resync`.
 * @returns the order's number; 0 if it was not given
 */
export async function order({ world }: Task, source: LedgerHost, through: LedgerHost): Promise<number> {
  const { up } = through;
  const outcome = await world.within(REQUEST_MS, async () => up?.operations.resync(source.id, REQUEST_MS));
  // The code of a killed process may run on, but nobody gets its response.
  if (outcome.kind !== "ok" || outcome.value === undefined || through.up !== up) return 0;
  world.log(`a resync from member ${source.id} is ordered through member ${through.id}`);
  return outcome.value.number;
}

/** The source of the resync that all these members have completed; undefined if there is none. */
export function completedSource(hosts: readonly LedgerHost[]): number | undefined {
  const orders = hosts.map(({ up }) => (up?.leader ? up.operations.parts.record.durableFacts.resync : undefined));
  const isDone = orders.every((each, at) => {
    const isSame = each?.number === orders[0]?.number && each?.from === orders[0]?.from;
    return isSame && each?.unsaved.includes(hosts[at]?.id ?? 0) === false;
  });
  return isDone ? orders[0]?.from : undefined;
}

/** The leader, if it has withheld its snapshot from a member for a while. Only a resync from it is then sure to end. */
function watchStarvation({ world }: Task): () => LedgerHost | undefined {
  let since = world.milliseconds;
  return () => {
    const starved = world.hosts.find((host) => host.state !== "retired" && isHostStarved(world, host));
    if (starved === undefined) since = world.milliseconds;
    return world.milliseconds - since > REQUEST_MS
      ? world.members.find(({ id }) => id === starved?.replica?.leader)
      : undefined;
  };
}

/** A source whose migration or replay has failed waits for the state of the members that wait for it. */
function isStuck(source: LedgerHost): boolean {
  return /migrate\(\)|has another outcome/.test(source.told.at(-1) ?? "");
}

/** If all other members wait for its state, the operator follows this one's error, and starts its earlier program. */
function rollBackLastSource({ joined }: Task, unfit: LedgerHost): void {
  const isWaiting = (host: LedgerHost) => host === unfit || host.up?.operations["guards"].previous.isHealing === true;
  if (unfit.earlierDrift === undefined || !isStuck(unfit) || !joined.every(isWaiting)) return;
  unfit.drifts.push(unfit.earlierDrift);
  unfit.earlierDrift = undefined;
}

/** Whether members wait for an earlier resync that only a new order can end. */
function hasStuckOrder({ members }: Task["world"]): boolean {
  const sources = members.map(({ up }) => up?.operations.parts.record.facts.resync?.from);
  const cannotSend = (host: LedgerHost) => (host.up === undefined ? isStuck(host) : isStarved({ members }, host.up));
  return members.some((host) => sources.includes(host.id) && cannotSend(host));
}

/** Orders a resync, and waits until it is done. Returns its source, or undefined if the operator changed that. */
async function resync(task: Task, preferred?: LedgerHost, unfit?: LedgerHost): Promise<LedgerHost | undefined> {
  const { random, world } = task;
  const isFit = (host: LedgerHost) => host.state === "member" && (host !== unfit || task.joined.length === 1);
  const wasStable = world.operator.watchMembers();
  let source = preferred as LedgerHost;
  let number = 0;
  await task.until("a member to take the order of a resync", async () => {
    await tend(task);
    if (unfit !== undefined && task.joined.length > 1) rollBackLastSource(task, unfit);
    source = preferred !== undefined && isFit(preferred) ? preferred : random.pick(task.joined.filter(isFit));
    number = await order(task, source, task.pickMember());
    return number > 0;
  });
  const orderedProcess = source.up;
  if (random.oneIn(5)) source.stayDown(REQUEST_MS);
  // If the source is down or lost, the operator chooses another one, or waits for its return or its removal.
  const reorders = random.oneIn(2);
  // A new member without a state is refused as the source, but a crash may take its copy after the order.
  const hasLostCopy = () => source.up !== orderedProcess && source.up?.unreadyReason?.includes("can send its state");
  const isWrong = () => source.up?.unreadyReason?.includes("previous");
  const isUseless = () => (source.up ? isWrong() || hasLostCopy() : reorders || isStuck(source));
  // If the order is lost with a write or a member, `metalraft resync` says that no member has heard of it.
  const isUnheard = ({ up }: LedgerHost) => up && (up.operations.parts.record.facts.resync?.number ?? 0) < number;
  const isDone = () => completedSource(world.members) !== undefined && !world.members.some(isUnheard);
  const findWithholder = watchStarvation(task);
  await task.until("the end of a resync", async () => {
    await tend(task);
    const isLost = (mayLoseWrites(world.settings) || !wasStable()) && world.members.every(isUnheard);
    return isDone() || isUseless() || isLost || (findWithholder() ?? source) !== source;
  });
  if (isDone()) return source;
  const next = await resync(task, findWithholder(), unfit);
  return next === source ? source : undefined;
}

/**
 * Waits until a notice says that the members differ, until they are equal, or until a resync is stuck.
 * @param limit the reason for which no notice may come
 * @returns whether the members are equal
 */
async function awaitNotice(
  task: Task,
  kindOf: () => string | undefined,
  limit: () => Limit | undefined,
): Promise<boolean> {
  const { oracle } = task.world;
  const what = `a notice ${kindOf() ?? "that the members differ"}`;
  let areEqual: boolean | undefined;
  const compare = () => {
    areEqual = oracle.areEqual(task.world.members);
    return areEqual !== undefined;
  };
  await task.until(what, async () => {
    await tend(task);
    await task.until(what, compare, REQUEST_MS);
    const kind = kindOf();
    if (areEqual || (kind === undefined ? oracle.isNamed : oracle.told.has(kind))) return true;
    if (hasStuckOrder(task.world)) return true;
    const met = areEqual === false ? limit() : undefined;
    if (met !== undefined) oracle.meet(met);
    return met !== undefined;
  });
  return areEqual === true;
}

/** Restarts a member that needs it. Now and then the leader compares the states, as it does every 30 s. */
async function tend({ random, world }: Task): Promise<void> {
  for (const host of world.members) if (host.up?.unreadyReason?.includes("serves no calls")) host.stop();
  if (random.oneIn(10)) await world.within(REQUEST_MS, async () => world.leader()?.node.compareStates());
}
