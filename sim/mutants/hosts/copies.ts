/** Mutants of joins, and of copies of a state. */

import type { HostMutant } from "../mutant.js";

const TRANSFER = "host/replica/copying/state-transfer.ts";
const PROGRAMS = "host/replica/copying/earlier-programs.ts";
const ACTIVATIONS = "host/replica/upgrades/failed-activations.ts";
const MEMBERSHIP = "host/replica/cluster/membership.ts";

type Row = readonly [name: string, rule: string, title: string, file: string, text: string, instead: string];

// biome-ignore format: a table
const TRANSFERS: readonly Row[] = [
  ["ends-during-a-slow-restore", "The receiver keeps a transfer alive while its store is busy.", "for 2000 ms",
    TRANSFER, "++idle <= patience", "false"],
  ["never-gains-patience", "Each attempt waits longer for the store than the one before.", "for 11000 ms",
    TRANSFER, "2 * patience", "patience"],
  ["waits-for-a-hanging-restore", "A store that hangs does not hold up the commands of its source.",
    "restore that hangs",
    TRANSFER, "++idle <= patience", "true"],
  ["ends-with-a-failed-snapshot", "A source whose snapshot has failed is asked again.", "throws once",
    TRANSFER, 'message }));\n      return "later";', 'message }));\n      return "never";'],
  ["mixes-two-states", "A dropped transfer is never begun again.", "late request",
    TRANSFER, "this.#dropped.get(from)?.includes(transfer)", "false"],
  ["is-not-checked", "A store gets only pieces that continue those before them.", "checksum",
    TRANSFER, "(checksum ?? received) === received", "(checksum ?? received) >= 0"],
  ["precedes-its-record", "The record is durable before a copy replaces a store.", "record says so",
    "host/replica/cluster/store-position.ts", "then(() => true, report)", "then(() => true, () => true)"],
  ["lends-a-session-to-a-timer", "A timer uses only a session that it has opened itself.", "no other member's session",
    "host/replica/calls/scheduler.ts", "if (!this.#hasSession) return false;",
    "while (!this.#hasSession) this.#session++;"],
  ["hides-a-timer", "A loaded state counts as a change, whatever its index.", "hear of a copy",
    "host/replica/state/interpreter.ts", "this.#notifiedAt = 0;", ""],
];

// biome-ignore format: a table
const JOINS: readonly Row[] = [
  ["may-fail-unnoticed", "A new member whose copy is refused asks again.", "is refused",
    PROGRAMS, "await this.replacement.replace(index)", "[await this.replacement.replace(index)]"],
  ["is-forgotten-in-a-crash", "A member that has run nothing since it joined still needs its copy.",
    "between the leader's snapshot",
    PROGRAMS, "!hasLog || lastApplied === 0", "!hasLog"],
  ["is-spared-a-leader", "A new member copies a state even as the leader.", "is elected before",
    PROGRAMS, "isNew || !node.isLeader", "!node.isLeader"],
  ["is-never-complete", "A member that has caught up once is no longer new.", "joined earlier",
    PROGRAMS, ">= joinedAt", "< 0"],
  ["is-completed-by-a-stop", "A member that stops before its copy is still new.", "between the leader's snapshot",
    PROGRAMS, "!this.joins || signal.aborted", "!this.joins"],
  ["is-awaited-from-its-receiver", "A member without a state is refused as the source of a resync.", "names it",
    "host/replica/guards.ts", "!this.earlierPrograms.lacksState", "true"],
  ["is-missed-after-a-restart", "A member that has joined earlier may be the source of a resync.", "waits for a leader",
    PROGRAMS, "&& this.context.record.facts.joinedAt === undefined", ""],
  ["loses-its-only-source", "The only member with a state does not leave.", "with a state leaves",
    MEMBERSHIP, "await this.states.haveOnlyState([id])", "false"],
  ["loses-both-sources", "A leader checks just before its removal that it may leave.", "leave at once",
    MEMBERSHIP, "unlessNeeded(() => this.#remove(id))", "this.#remove(id)"],
  ["loses-the-source-of-a-resync", "The source of a resync may have the only state.",
    "source of a resync",
    PROGRAMS, "going.some(mayBeSource)", "going.some((each) => mayBeSource(each) && each?.resumedAt === 0)"],
  ["loses-the-only-right-state", "A wrong state on a peer does not count as a state.", "without a wrong previous",
    PROGRAMS, 'status.standing !== "wrong" && ', ""],
  ["is-spared-by-a-new-member", "An old snapshot on a starting peer does not count as a state.", "on the word",
    PROGRAMS, ' && status.standing !== "starting"', ""],
  ["revives-an-activation", "A member records the cancelled activations that its copy covers.",
    "passes over a cancelled",
    ACTIVATIONS, "givesUp || isCancelled", 'givesUp && theirs !== "cancelled"'],
  ["holds-up-a-cancellation", "A member that waits for a copy gives up an activation that has failed on a peer.",
    "with no snapshot",
    ACTIVATIONS, "givesUp || isCancelled", "isCancelled"],
  ["snapshot-holds-up-a-successor", "A join does not wait for a snapshot that cannot begin.", "with an old snapshot",
    PROGRAMS, "? !queue.isReading", "? false"],
  ["replay-holds-up-a-successor", "A join does not wait for a replay that cannot begin.", "lost source of a resync",
    PROGRAMS, ": interpreter.isAhead;", ": false;"],
  ["hides-why-a-successor-waits", "A leader that is still replaying names its objection.", "names its doubt",
    MEMBERSHIP, "{ error } : { obstacle }", "{ error } : {}"],
  ["leaves-a-successor-a-learner", "A successor trusts only a promotion that is committed.", "promotion is dropped",
    MEMBERSHIP, "if (changePending) continue;", ""],
  ["makes-a-learner-ready", "A successor that has lost its promotion is not ready.", "promotion is dropped",
    MEMBERSHIP, "this.#isUnconfirmed = true;", ""],
  ["is-refused-by-a-stale-leader", "A leader refuses a program only once it knows the active one.", "still replaying",
    MEMBERSHIP, 'phases.hasReached("checking")', "true"],
];

// biome-ignore format: a table
const RECOVERIES: readonly Row[] = [
  ["is-awaited-after-a-recovery", "A recovered member waits for no lost peer's migration.", "forgets the results",
    "host/recovery/records.ts", ' && failure !== "stands"', ""],
  ["cancels-an-entry-of-another-cluster", "A recovery forgets the activations beyond its log.", "forgets the results",
    "host/recovery/records.ts", "Number(index) <= before.lastIndex && failure", "failure"],
];

// biome-ignore format: a table
const MOVES: readonly Row[] = [
  ["loses-its-source-to-a-removal", "The only member with a state is not removed.", "is not removed",
    "host/replica/operations/operations.ts", "haveOnlyState(leaving)", "haveOnlyState([])"],
  ["loses-its-source-to-a-successor", "A successor has its copy before the only state goes.", "is replaced only",
    MEMBERSHIP, "haveOnlyState([replaces])", "haveOnlyState([])"],
  ["is-spared-by-unknown-peers", "A new member that knows no peers keeps waiting.", "knows the members",
    PROGRAMS, "(isComplete && !", "(!"],
  ["needs-earlier-code", "A copied store starts without the code of earlier versions.", "without previous",
    "host/replica/cluster/store-position.ts", "copiedVersion: version", "copiedVersion: 0 * version"],
  ["in-memory-is-lost", "A new member whose disk lacks its copy takes another.", "copies again",
    PROGRAMS, "joinedAt > 0", "joinedAt < 0"],
];

// biome-ignore format: a table
const RECIPES: readonly Row[] = [
  ["must-precede-a-fix", "A member that differs checks its bundle.", "lets a fix",
    "host/replica/start/phases.ts", "node.catchUp()", 'node.read("index")'],
  ["forestalls-the-choice", "A member remembers that states have differed.", "copies nobody",
    "host/replica/divergence/edit-detector.ts", "differing.includes(id) || differing.includes(peer) ||", ""],
  ["from-the-leader-leaves-no-backup", "A state that may be chosen is saved from a snapshot.", "leader's snapshot",
    "host/replica/state/interpreter.ts", "head.index > this.heldIndex", "false"],
  ["leaves-an-alarm", "A resync without a digest ends the alarm.", "loses its alarm",
    "host/replica/divergence/resync.ts", "node.clearAlarm()", "node.roles()"],
  ["is-ended-by-rehearsals", "The retry of a rehearsal waits for a snapshot.", "lets a backup",
    "host/replica/upgrades/rehearsals.ts", "state.until + delay", "state.until + 0 * delay"],
];

// biome-ignore format: a table
const REPLAYS: readonly Row[] = [
  ["awaits-a-new-commit", "A source waits for its replay, and for nothing later.", "if another member leads",
    "host/replica/start/phases.ts", "interpreter.completedIndex < end", "end > 0"],
  ["starves-its-source", "A full member lets a restarted leader learn what is committed.", "if the source leads",
    "host/node/engine.ts", "commitIn(bytes) >= core.commit", "commitIn(bytes) >= 0"],
  ["overlooks-an-activation", "A replay includes the activations after the last command.", "earlier bundle",
    "host/replica/start/phases.ts", ", ...activations.map(Number)", ""],
];

function mutantsOf(rows: readonly Row[], test: string): HostMutant[] {
  return rows.map(([name, rule, title, file, text, instead]) => ({
    name: `replica-copy-${name}`,
    rule,
    file,
    text,
    instead,
    replicas: true,
    tests: [`tests/host/${test}.test.ts`],
    title,
  }));
}

export const COPY_MUTANTS: readonly HostMutant[] = [
  ...mutantsOf(TRANSFERS, "replica/copying/transfers"),
  ...mutantsOf(JOINS, "replica/copying/joins"),
  ...mutantsOf(MOVES, "replica/copying/moves"),
  ...mutantsOf(RECIPES, "replica/divergence/recipes"),
  ...mutantsOf(REPLAYS, "replica/start/replay"),
  ...mutantsOf(RECOVERIES, "recovery/stopped-member"),
];
