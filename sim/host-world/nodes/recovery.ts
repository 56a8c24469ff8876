/**
 * The end of a run: faults stop and damage is repaired. Within a number of election timeouts, there must be a leader,
 * every lost node must be replaced, every client answered, and all members must have the same state. Then all keys are
 * read once more, and all answers to clients are checked.
 */

import type { Operation } from "../../checkers/history.js";
import { checkLinearizable } from "../../checkers/linearizability/linearizability.js";
import type { Generation } from "./generation.js";
import type { Host } from "./host.js";
import type { NodeWorld } from "./node-world.js";

/** Election timeouts within which a cluster must recover; replacing several nodes takes most of them. */
const MAX_TIMEOUTS = 150;
const MICROSECONDS = 1000;
/** Snapshots that a node keeps, once it has taken enough. */
const MAX_SNAPSHOTS = 2;
/** Segments that a log may have in addition to the space for its entries: the one being written, and one shared with
 * others. */
const MAX_SEGMENTS = 3;
/** Entries beyond those that are kept, and their bytes including records; some are longer, most shorter. */
const SLACK_ENTRIES = 30;
const MAX_ENTRY = 1024;
/** ms in which a write reaches every node, and unnecessary data is removed. */
const SETTLING = 1000;
/** ms in which a snapshot is taken. */
const SNAPSHOT_TIME = 10_000;

/** @returns the election timeouts that it took, undefined if a rule was broken */
export async function recover(world: NodeWorld): Promise<number | undefined> {
  const timeout = timeoutOf(world);
  const from = world.queue.now;
  world.faults.on = false;
  world.isPatient = true;
  world.isServing = false;
  world.network.heal();
  for (const host of world.hosts) host.spare();
  return (await settles(world)) ? (world.queue.now - from) / timeout : undefined;
}

/** Lets events happen until everything is well. False if a rule was broken first; taking too long breaks one. */
async function settles(world: NodeWorld): Promise<boolean> {
  const end = world.queue.now + MAX_TIMEOUTS * timeoutOf(world);
  let problem = recoveryProblem(world);
  while (problem !== undefined) {
    if (world.queue.now > end) {
      world.violate("liveness", `${MAX_TIMEOUTS} election timeouts after faults stopped, ${problem}`);
    }
    if (!(await world.step())) return false;
    problem = recoveryProblem(world);
  }
  return true;
}

/**
 * Takes two snapshots on every member, with a write before each. Nodes then keep these two and no others, and only the
 * part of the log after the older one.
 */
export async function checkRoom(world: NodeWorld): Promise<void> {
  const { capacity, segmentBytes } = world.settings;
  const most = MAX_SEGMENTS * segmentBytes + (capacity.keepEntries + SLACK_ENTRIES) * MAX_ENTRY;
  const incarnations = new Map(membersOf(world).map((host) => [host, host.up?.incarnation]));
  for (let round = 0; round < 2; round++) {
    const wrote = world.clients[0]?.touch() ?? Promise.resolve();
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
    const bytes = volume.bytesOf(/wal-\d+\.log$/);
    const snapshots = volume.count(/snapshot-\d+\.snap$/);
    if (snapshots > MAX_SNAPSHOTS) world.violate("room", `node ${id} keeps ${snapshots} snapshots`);
    if (bytes > most) world.violate("room", `node ${id} has a log of ${bytes} bytes, and ${most} would do`);
  }
}

/** Takes a snapshot on a member. False if a rule was broken. A node that finds earlier damage may stop. */
async function takesSnapshot(world: NodeWorld, host: Host): Promise<boolean> {
  const { up } = host;
  if (up === undefined) return true;
  const taken = world.within(SNAPSHOT_TIME, () => up.node.snapshot());
  if (!(await finish(world, `a snapshot of node ${host.id}`, taken))) return false;
  const { kind } = await taken;
  if (kind !== "ok" && up.incarnation.alive)
    world.violate("snapshots", `node ${host.id} takes none although nothing is wrong`);
  return world.violation === undefined;
}

/** Lets events happen until something is done. False if a rule was broken first; taking too long breaks one. */
async function finish(world: NodeWorld, what: string, work: Promise<unknown>): Promise<boolean> {
  const end = world.queue.now + MAX_TIMEOUTS * timeoutOf(world);
  let isDone = false;
  void work.then(() => {
    isDone = true;
  });
  while (!isDone) {
    if (world.queue.now > end)
      world.violate("liveness", `after ${MAX_TIMEOUTS} election timeouts, ${what} is not done`);
    if (!(await world.step())) return false;
  }
  return true;
}

/** Longest election timeout, in microseconds. */
function timeoutOf(world: NodeWorld): number {
  const { electionJitter, electionTimeout } = world.settings.capacity;
  return (electionTimeout + electionJitter) * MICROSECONDS;
}

function membersOf(world: NodeWorld): readonly Host[] {
  return world.hosts.filter(({ id }) => world.members.includes(id));
}

/** Reads all keys, and checks the answers that clients received. */
export async function checkHistory(world: NodeWorld): Promise<void> {
  const client = world.clients[0];
  const looks = world.keys.map((key) => client?.look(key));
  if (!(await finish(world, "a read of all keys", Promise.all(looks)))) return;
  for (const generation of world.generations) checkGeneration(world, generation);
}

/** Checks the answers that clients of one cluster received. Its initial data counts as written before all their
 * requests. */
function checkGeneration(world: NodeWorld, generation: Generation): void {
  const written = world.keys.map((key) => ({ key, value: generation.valueAtFirst(key) }));
  const before: Operation[] = written.flatMap(({ key, value }) =>
    value === null
      ? []
      : [{ client: 0, key, kind: "write", argument: value, invoked: 0, returned: 0, outcome: "ok", result: null }],
  );
  const result = checkLinearizable([...before, ...generation.history.operations]);
  if (result.verdict === "not linearizable") {
    world.violate(
      "linearizability",
      `no order of the operations explains the answers:\n${JSON.stringify(result.explanation, null, 1)}`,
    );
  } else if (result.verdict === "unknown") {
    world.violate(
      "linearizability",
      `the search met a bound on keys ${result.undecided.map(({ key }) => key).join(", ")}`,
    );
  }
}

/** Why the cluster has not recovered yet. */
function recoveryProblem(world: NodeWorld): string | undefined {
  if (world.operator.isBusy) return "a node is still being replaced";
  const waiting = world.clients.find(({ doing }) => doing !== undefined);
  if (waiting !== undefined) return `client ${waiting.id} waits for ${waiting.doing}`;
  const members = membersOf(world);
  const down = members.find(({ up }) => up === undefined);
  if (down !== undefined) return `node ${down.id} is not up`;
  if (world.leader() === undefined) return "nobody leads";
  return stateProblem(world, members) ?? world.storeClient?.lacks;
}

function stateProblem(world: NodeWorld, members: readonly Host[]): string | undefined {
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
    if (up.machine.inner.digest() !== first.machine.inner.digest()) {
      world.violate("convergence", `the states of nodes ${members[0]?.id} and ${id} differ at index ${applied}`);
    }
  }
  return undefined;
}
