/**
 * The end of a run: faults stop and damage is repaired. Within a number of election timeouts, there must be a leader,
 * every lost node must be replaced, every client answered, and all members must have the same state. Then the
 * application does its own final checks.
 */

import type { NodeContext, SimulatedHost } from "./context.js";

/** Election timeouts within which a cluster must recover; replacing several nodes takes most of them. */
const MAX_TIMEOUTS = 150;
const MICROSECONDS = 1000;
/** The number of snapshots that a node keeps, once it has taken enough. */
const MAX_SNAPSHOTS = 2;
/** Segments that a log may have in addition to the space for its entries: the one being written, and one shared with
 * others. */
const MAX_SEGMENTS = 3;
/** The entries that a compacted log may have beyond `keepEntries`. */
const SLACK_ENTRIES = 30;
const MAX_ENTRY = 1024;
/** ms in which a write reaches every node, and unnecessary data is removed. */
const SETTLING = 1000;
/** ms in which a snapshot is taken. */
const SNAPSHOT_TIME = 10_000;

/** Lets the cluster recover, and does the final checks. Returns the election timeouts that the recovery took. */
export async function finishRun(world: NodeContext): Promise<number | undefined> {
  const recovery = await recover(world);
  if (world.violation === undefined) await checkRoom(world);
  if (world.violation === undefined) await finish(world, "the final check", world.application.checkResults());
  return recovery;
}

async function recover(world: NodeContext): Promise<number | undefined> {
  const timeout = timeoutOf(world);
  const from = world.queue.now;
  world.calm();
  for (const host of world.hosts) host.spare();
  return (await settles(world)) ? (world.queue.now - from) / timeout : undefined;
}

/** Lets events happen until everything is well. False if a rule was broken first; taking too long breaks one. */
function settles(world: NodeContext): Promise<boolean> {
  return world.stepUntil(
    () => checkRecovery(world),
    deadlineOf(world),
    (problem) => `${MAX_TIMEOUTS} election timeouts after faults stopped, ${problem}`,
  );
}

/**
 * Takes two snapshots on every member, with a write before each. Nodes then keep these two and no others, and only the
 * part of the log after the older one.
 */
async function checkRoom(world: NodeContext): Promise<void> {
  const { capacity, segmentBytes } = world.settings;
  const max = MAX_SEGMENTS * segmentBytes + (capacity.keepEntries + SLACK_ENTRIES) * MAX_ENTRY;
  const incarnations = new Map(membersOf(world).map((host) => [host, host.up?.incarnation]));
  for (let round = 0; round < 2; round++) {
    const wrote = world.application.write();
    if (!(await finish(world, "a write", wrote))) return;
    if (!(await finish(world, "nothing", world.sleep(SETTLING)))) return;
    for (const host of membersOf(world)) if (!(await takesSnapshot(world, host))) return;
    if (!(await finish(world, "nothing", world.sleep(SETTLING)))) return;
  }
  if (!(await settles(world))) return;
  for (const host of membersOf(world)) {
    const { id, volume } = host;
    // A node that met damage and started again, or has just joined, has not taken both.
    if (host.up === undefined || host.up.incarnation !== incarnations.get(host)) continue;
    const snapshots = volume.count(/snapshot-\d+\.image$/);
    if (snapshots > MAX_SNAPSHOTS) world.violate("room", `node ${id} keeps ${snapshots} snapshots`);
    await checkLogSize(world, host, max);
  }
}

/** Segments are removed one by one, each with a sync, so a log may be too large for as long as it keeps shrinking. */
async function checkLogSize(world: NodeContext, { id, volume }: SimulatedHost, max: number): Promise<void> {
  const size = () => volume.bytesOf(/wal-\d+\.log$/);
  for (let bytes = size(); bytes > max && world.violation === undefined; bytes = size()) {
    await finish(world, "nothing", world.sleep(SETTLING));
    if (size() >= bytes) world.violate("room", `node ${id} has a log of ${bytes} bytes, and ${max} would do`);
  }
}

/** Takes a snapshot on a member. False if a rule was broken. A node that finds earlier damage may stop. */
async function takesSnapshot(world: NodeContext, host: SimulatedHost): Promise<boolean> {
  const { up } = host;
  if (up === undefined) return true;
  const taken = world.within(SNAPSHOT_TIME, () => up.node.snapshot());
  if (!(await finish(world, `a snapshot of node ${host.id}`, taken))) return false;
  const { kind } = await taken;
  if (kind !== "ok" && up.incarnation.alive)
    world.violate("snapshots", `node ${host.id} takes none although nothing is wrong`);
  return world.violation === undefined;
}

/** Lets events happen until `work` is done. False if a rule was broken first; taking too long breaks one. */
function finish(world: NodeContext, what: string, work: Promise<unknown>): Promise<boolean> {
  let problem: string | undefined = `${what} is not done`;
  world.spawn(
    work.then(() => {
      problem = undefined;
    }),
  );
  return world.stepUntil(
    () => problem,
    deadlineOf(world),
    (found) => `after ${MAX_TIMEOUTS} election timeouts, ${found}`,
  );
}

function deadlineOf(world: NodeContext): number {
  return world.queue.now + MAX_TIMEOUTS * timeoutOf(world);
}

/** Longest election timeout, in microseconds. */
function timeoutOf(world: NodeContext): number {
  const { electionJitter, electionTimeout } = world.settings.capacity;
  return (electionTimeout + electionJitter) * MICROSECONDS;
}

function membersOf(world: NodeContext): readonly SimulatedHost[] {
  return world.hosts.filter(({ id }) => world.members.includes(id));
}

/** Why the cluster has not recovered yet. */
function checkRecovery(world: NodeContext): string | undefined {
  if (world.operator.isBusy) return "a node is still being replaced";
  const pending = world.application.pending();
  if (pending !== undefined) return pending;
  const members = membersOf(world);
  const down = members.find(({ up }) => up === undefined);
  if (down !== undefined) return `node ${down.id} is not up`;
  if (world.leader() === undefined) return "nobody leads";
  return checkStates(world, members);
}

function checkStates(world: NodeContext, members: readonly SimulatedHost[]): string | undefined {
  const first = members[0]?.up;
  if (first === undefined) return "there are no members";
  const { applied } = first.node.status;
  for (const { id, up } of members) {
    if (up === undefined) return `node ${id} is not up`;
    const { status } = up.node;
    if (status.applied !== applied || status.lastIndex !== applied) {
      return `node ${id} has applied ${status.applied} of ${status.lastIndex}, and another node ${applied}`;
    }
    if (up.machine.last < world.applications.last) {
      return `node ${id} has applied up to ${up.machine.last}, and ${world.applications.last} was applied somewhere`;
    }
    if (up.stateDigest() !== first.stateDigest()) {
      world.violate("convergence", `the states of nodes ${members[0]?.id} and ${id} differ at index ${applied}`);
    }
  }
  return undefined;
}
