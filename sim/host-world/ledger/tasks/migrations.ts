/**
 * The operator deploys a version whose migration changes the state and then fails. The cluster must say so, or activate
 * the version all the same. Then the operator deploys a correction, or goes back.
 *
 *   broken    it fails in every rehearsal
 *   data      it fails on an item that arrives while one member's rehearsal is slow, and so at the activation
 *   service   it fails once at the activation: on all members, on the leader, or on some
 */

import type { LedgerCode } from "../machine.js";
import type { Task } from "./task.js";

/** The election timeouts that a slow rehearsal takes. The leader holds commands for two. */
const SLOW_TIMEOUTS = 6;
/** The longest time until the operator reacts, in ms. */
const MAX_PAUSE_MS = 1500;

export async function migrate(task: Task): Promise<void> {
  const { callers, random, world } = task;
  const { code, settings } = world;
  const version = code.version + world.traits.stride;
  const next = { ...code, version, lacksPrevious: code.style !== undefined, migration: undefined };
  const kind = random.pick(["broken", "data", "data", "service", "service", "service"] as const);
  const victims = random.pick(["all", "all", "the leader", "some"] as const);
  const slowMs = SLOW_TIMEOUTS * settings.capacity.electionTimeout;
  const [isSlow, activationMs] = [kind === "data" || random.oneIn(2), random.pick([0, 50, slowMs])];
  const [slowpoke, parity, poison] = [random.below(world.members.length), random.below(2), world.nextItem()];
  /** The members on which the activation has run before. */
  const tried = new Set<number>();
  let isPoisoned = kind !== "data";
  const migration: LedgerCode["migration"] = ({ isActivation, items, member }) => {
    const isBad = kind === "broken" || items.includes(poison);
    const isLeader = member === world.leaderId();
    if (!isActivation) {
      const followers = task.joined.filter(({ id }) => id !== world.leaderId());
      const isSlowpoke = isSlow && followers[slowpoke % followers.length]?.id === member;
      const leader = world.members.find(({ id }) => id === world.leaderId());
      if (isSlowpoke && !isPoisoned && leader !== undefined) world.spawn(callers.appendPlainly(leader, poison));
      isPoisoned ||= isSlowpoke;
      return { ms: isSlowpoke ? slowMs : 0, fails: isBad };
    }
    if (kind === "broken")
      world.violate("migrations", `member ${member} runs a migration that has failed its rehearsal`);
    const isVictim = victims === "all" || (victims === "some" ? member % 2 === parity : isLeader);
    const isUnavailable = kind === "service" && isVictim && !tried.has(member);
    tried.add(member);
    return { ms: isLeader ? activationMs : activationMs / 10, fails: isBad || isUnavailable };
  };
  const faulty = { ...next, migration, defect: world.queue.now };
  const isActive = () => world.members.some(({ up }) => up?.isReady && up.version === next.version);
  const marks = world.hosts.map(({ told }) => told.length);
  const isTold = (text: string) =>
    world.hosts.some(({ told }, at) => told.slice(marks[at]).some((each) => each.includes(text)));
  const hasFailed = () => isTold("migration-failed");
  task.report("migration", `version ${next.version} is deployed, with a failure of the kind "${kind}" on ${victims}`);
  await task.rollOut(faulty, "the result of a migration", () => hasFailed() || isActive() || isTold("migrate()"));
  await world.sleep(random.below(MAX_PAUSE_MS));
  if (isActive()) world.probe("migrations that pass on some members, or at a later attempt");
  else if (tried.size > 0) world.probe("activations cancelled");
  // A migration that has failed for a passing reason may be active at any moment.
  const goesBack = kind !== "service" && hasFailed() && !isActive() && random.oneIn(3);
  await task.deploy(goesBack ? code : { ...next, migration: slowly(task, isSlow ? slowMs : 0) });
  world.probe(goesBack ? "migrations rolled back" : "migrations corrected");
}

/** A sound migration that takes another time on each member. A slow member must not make the others repeat theirs. */
function slowly({ world }: Task, ms: number): LedgerCode["migration"] {
  return ({ member, rehearsals }) => {
    if (rehearsals > 1 && world.settings.replicas.isAimed !== true)
      world.violate("migrations", `member ${member} repeats a rehearsal that it has passed`);
    return { ms: (ms * (1 + (member % 3))) / 3, fails: false };
  };
}
