/**
 * A verdict stays in force for a while, and members come and go meanwhile. One may be a learner all that time.
 *
 *   a majority    one member differs, and may then be the only one that can send a lagging member a snapshot
 *   a tie-break   all members differ, and one of them is away during the verdict
 */

import { MemberRole } from "../../../../host/core/abi.js";
import type { LedgerHost } from "../host.js";
import { mend } from "./resyncs.js";
import { drift, SPLIT_LENGTH } from "./splits.js";
import type { Task } from "./task.js";

/** The ms that a request may take, and for which the operator watches each arrangement of the members. */
const PATIENCE_MS = 2000;
/** The ms in which the members store a verdict. */
const SAVING_MS = 600;
/** The ms for two comparisons, each of which waits for a member that is away. */
const VERDICT_MS = 7000;
/** The commands that a member must miss to need a snapshot. */
const LAG = 3;

export async function prolongVerdict(task: Task): Promise<void> {
  const { random, world } = task;
  const isProven = task.joined.every(({ up }) => up?.operations.parts.record.facts.isProven === true);
  if (task.joined.length < 3 || !isProven || (world.canWait && !world.traits.hasDigest)) return;
  // The voters must survive the loss of one more member.
  const learner = task.joined.length > 3 && random.oneIn(2) ? task.pickMember() : undefined;
  if (learner !== undefined) await setRole(task, learner, MemberRole.LEARNER);
  const away = task.pickMember();
  await (random.oneIn(2) ? outvote : breakTie)(task, away);
  if (learner !== undefined) world.probe("verdicts with a lasting learner");
  await mend(task, { isSilent: () => true });
  if (learner !== undefined) await setRole(task, learner, MemberRole.VOTER);
}

/** Lets a majority outvote one member, and then leaves that member alone with one that needs a snapshot. */
async function outvote(task: Task, lagging: LedgerHost): Promise<void> {
  const { random, world } = task;
  const odd = random.pick(task.joined.filter((host) => host !== lagging));
  task.report("split", `member ${odd.id} differs, and member ${lagging.id} then falls behind`);
  await drift(task, [odd], () => 1, random.oneIn(2));
  if (!(await compareUntil(task, () => odd.up?.node.isCorrupt === true))) return;
  lagging.stayDown(Number.POSITIVE_INFINITY);
  await compactLogs(task);
  // Those that stay away leave a bare majority, in which only the odd one may have the whole log.
  const others = task.joined.filter((host) => host !== odd && host !== lagging);
  for (const host of others.slice(0, (task.joined.length - 1) >> 1)) host.stayDown(2 * PATIENCE_MS);
  lagging.stayDown(0);
  if (await task.until("a leader that differs", () => odd.up?.isLeader, PATIENCE_MS))
    world.probe("corrupt leaders with a lagging member");
  await world.sleep(2 * PATIENCE_MS);
}

/** Gives each member a state of its own while one is away. No other member may serve beside the winner later. */
async function breakTie(task: Task, absent: LedgerHost): Promise<void> {
  const { random, world } = task;
  const { joined } = task;
  const wasStable = world.operator.watchMembers();
  task.report("split", `all members differ while member ${absent.id} is away`);
  absent.stayDown(Number.POSITIVE_INFINITY);
  // Another member may be lost meanwhile, and the commands then need this one.
  let isDrifting = true;
  void world.sleep(2 * PATIENCE_MS).then(() => isDrifting && absent.stayDown(0));
  const first = await drift(task, joined, (at) => at + 1, random.oneIn(2));
  isDrifting = false;
  // Two members stay equal if no item falls between the ends of their drifts, and then they may rightly serve together.
  const hasItemIn = (span: number) =>
    world.oracle.itemsAt((index) => Math.ceil((index - first) / SPLIT_LENGTH) === span).length > 0;
  const doAllDiffer = joined.every((_, at) => at === 0 || hasItemIn(at + 1));
  const present = joined.filter((host) => host !== absent);
  const losers = () => present.filter(({ up }) => up?.node.isCorrupt === true);
  await compareUntil(task, () => losers().length === present.length - 1);
  await world.sleep(SAVING_MS);
  const [winner] = present.filter((host) => !losers().includes(host));
  const isDecided = doAllDiffer && losers().length === present.length - 1;
  const isKept = isDecided && present.every(hasSavedRecord) && absent.isKeptDown;
  if (random.oneIn(3)) await compactLogs(task);
  for (const host of present) if (random.oneIn(3)) host.stayDown(random.below(PATIENCE_MS));
  absent.stayDown(0);
  // A copy for a new member may bring about a majority.
  const rival = () => world.members.find((host) => host !== winner && host.up?.isReady === true);
  const hasRival = () => isKept && wasStable() && rival() !== undefined;
  if (await task.until("the members to meet again", hasRival, 2 * PATIENCE_MS))
    world.violate("verdicts", `member ${winner?.id} has won a tie-break, and member ${rival()?.id} serves`);
  if (isKept) world.probe("members that have missed a tie-break");
}

function hasSavedRecord({ up }: LedgerHost): boolean {
  const record = up?.operations.parts.record;
  return record !== undefined && record.facts === record.durableFacts;
}

function compareUntil(task: Task, isDecided: () => boolean): Promise<boolean> {
  const { world } = task;
  const compare = async () => {
    if (!isDecided()) await world.within(VERDICT_MS, async () => world.leader()?.node.compareStates());
    return isDecided();
  };
  return task.until("a verdict", compare, VERDICT_MS);
}

/** Runs commands, and has the running members drop their logs, so that the others will need a snapshot. */
async function compactLogs(task: Task): Promise<void> {
  const { callers, world } = task;
  for (let count = 0; count < LAG; count++) {
    const host = task.joined.find(({ up }) => up?.isReady === true);
    if (host !== undefined) await callers.appendPlainly(host);
  }
  await world.sleep(SAVING_MS);
  await Promise.all(task.joined.map(({ up }) => world.within(PATIENCE_MS, async () => up?.node.renewSnapshot())));
  // The core keeps the latest entries in memory.
  for (const host of task.joined) if (host.up !== undefined) await task.roll(host.code, [host]);
  await task.until("a leader", () => world.leader()?.isReady, PATIENCE_MS);
}

/** Runs `metalraft demote` or `promote`, unless the member has gone. */
async function setRole(task: Task, host: LedgerHost, roles: number): Promise<void> {
  const { world } = task;
  await task.until(`another role for member ${host.id}`, async () => {
    const leader = world.leader();
    if (host.state !== "member" || leader === undefined) return host.state !== "member";
    const { index: base, joint, members, pending } = leader.node.configuration();
    if (members.some((member) => member.id === host.id && member.roles === roles)) return !pending && !joint;
    const target = members.map((member) => (member.id === host.id ? { ...member, roles } : member));
    const order = { kind: "reconfigure", target, options: { base } } as const;
    return void (await world.within(PATIENCE_MS, () => leader.operations.admin.send(leader.id, order, PATIENCE_MS)));
  });
}
