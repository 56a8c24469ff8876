/**
 * The operator deploys a version whose migration changes the state and then fails. The cluster must say so, or activate
 * the version all the same. Then the operator deploys a correction, or goes back.
 *
 *   broken    it fails in every rehearsal
 *   data      it fails on an item that arrives while one member's rehearsal is slow, and so at the activation
 *   service   it fails once at the activation: on all members, on the leader, or on some
 *   own       each member's rehearsal gives another state
 *   forgotten in memory, it does not set a new field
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
  const kinds = ["broken", "data", "data", "service", "service", "service"] as const;
  const kind = random.pick([
    ...kinds,
    world.canWait ? "broken" : "own",
    settings.replicas.isDurable ? "data" : "forgotten",
  ]);
  const victims = random.pick(["all", "all", "the leader", "some"] as const);
  const slowMs = SLOW_TIMEOUTS * settings.capacity.electionTimeout;
  const [isSlow, activationMs] = [kind === "data" || random.oneIn(2), random.pick([0, 50, slowMs])];
  const [slowpoke, parity, poison] = [random.below(world.members.length), random.below(2), world.nextItem()];
  /** The members on which the activation has run before. */
  const tried = new Set<number>();
  /** By member, the index at which its latest rehearsal has run, once it would compare the result. */
  const rehearsedAt = new Map<number, number>();
  let isPoisoned = kind !== "data";
  const migration: LedgerCode["migration"] = ({ index, isActivation, items, member }) => {
    const isBad = kind === "broken" || items.includes(poison);
    const isLeader = member === world.leaderId();
    if (!isActivation) {
      const followers = task.joined.filter(({ id }) => id !== world.leaderId());
      const isSlowpoke = isSlow && followers[slowpoke % followers.length]?.id === member;
      const leader = world.members.find(({ id }) => id === world.leaderId());
      if (isSlowpoke && !isPoisoned && leader !== undefined) world.spawn(callers.appendPlainly(leader, poison));
      isPoisoned ||= isSlowpoke;
      if (world.hosts[member - 1]?.up?.operations.parts.record.facts.isProven) rehearsedAt.set(member, index);
      return { ms: isSlowpoke ? slowMs : 0, fails: isBad, drift: kind === "own" ? member : 0 };
    }
    const indexes = world.members.flatMap(({ id }) => rehearsedAt.get(id) ?? []);
    const hasDiffered = kind === "own" && tried.size === 0 && new Set(indexes).size < indexes.length;
    if (kind === "broken" || kind === "forgotten" || hasDiffered)
      world.violate("migrations", `member ${member} runs a migration that has failed its rehearsal`);
    const isVictim = victims === "all" || (victims === "some" ? member % 2 === parity : isLeader);
    const isUnavailable = kind === "service" && isVictim && !tried.has(member);
    tried.add(member);
    return { ms: isLeader ? activationMs : activationMs / 10, fails: isBad || isUnavailable };
  };
  const faulty = { ...next, migration, defect: world.queue.now, forgetsField: kind === "forgotten" };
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
  /** The processes that have passed while no member had the faulty release, whose failure voids a result. */
  const passed = new WeakSet<object>();
  /** A late message of the faulty release voids a result too, so each process may then repeat its rehearsal once. */
  const excused = new WeakSet<object>();
  const mayBeLate = world.settings.faults.has("delay") || world.settings.faults.has("duplicate");
  return ({ isActivation, member }) => {
    const { running, up } = world.hosts[member - 1] ?? {};
    if (up !== undefined && !isActivation) {
      if (passed.has(up) && mayBeLate && !excused.has(up)) excused.add(up);
      else if (passed.has(up) && world.settings.replicas.isAimed !== true)
        world.violate("migrations", `member ${member} repeats a rehearsal that it has passed`);
      if (world.members.every((host) => host.running === running)) passed.add(up);
    }
    return { ms: (ms * (1 + (member % 3))) / 3, fails: false };
  };
}
