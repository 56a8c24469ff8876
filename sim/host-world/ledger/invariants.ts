/**
 * What must hold inside a replica, and between replicas. The oracle waits until a caller sees harm, which often takes a
 * second fault; an invariant fails at the wrong decision. Only the simulator checks them (invariant-checker.ts), after
 * each event that changes a member. Paths are relative to host/replica/.
 *
 * An invariant is a sentence, and one of these tests of a member:
 *
 *   always      holds in each state
 *   step        holds between a state and the one before it in the same process
 *   restart     holds between the first state of a process and the last one of its predecessor on the same disk
 *   proposal    holds when the member proposes an entry as the leader
 *   finally     holds for each member at the end, once faults have stopped and the operator is done
 *
 * sim/mutants/hosts/invariants.ts has a mutant for each.
 */

import { decodeData } from "../../../host/machine/codec.js";
import type { ResyncOrder } from "../../../host/member/directory/record.js";
import type { Facts } from "../../../host/member/directory/replica-record.js";
import type { ProgramStatus } from "../../../host/replica/cluster/peer-status.js";
import { type Entry, EntryKind } from "../../../host/replica/state/entry.js";
import type { SkipRule } from "../../../host/replica/state/skip-rules.js";
import type { Activation } from "../../../host/replica/state/versions.js";

/** A member at one moment. */
export interface Member {
  readonly id: number;
  readonly peers: readonly number[];
  /** The leader that it knows, or 0. */
  readonly leader: number;
  /** Whether the member's latest list of peers is uncommitted, so that the next leader may take it back. */
  readonly isChangePending: boolean;

  /*
   * The record, replica.json, has what the log cannot carry. The last column names its group of invariants.
   *
   *   fact                written by                    meaning
   *   failedActivations   upgrades/failed-activations   how far each failed migration is settled      activations
   *   migratedAt          upgrades/failed-activations   the last migration that has passed here       activations
   *   versionEntries      state/interpreter             copies of activations, for a recovery         activations
   *   activation          divergence/previous-guard     an index at which the program was active      activations
   *   bundles             upgrades/bundle-guard         until when each kept bundle was active        activations
   *   skipped             state/skips                   the decisions of `metalraft skip`             skips
   *   uncheckedSkips      the command; state/skips      those that no start has checked yet           skips
   *   skipRules           state/skip-rules              the granted requests of METALRAFT_SKIP        skips
   *   slowCommands        state/skip-rules              commands that finished after their advice     skips
   *   resync              divergence/resync             the latest order, and who has yet to follow   resyncs
   *   backedUpFor         divergence/resync             the order whose backup has been tried         resyncs
   *   overwritten         divergence/resync             the last leader's snapshot over its state     resyncs
   *   differingPeers      divergence/edit-detector      the peers that differ, until a resync         resyncs
   *   isProven            divergence/verdicts           any difference binds the members              resyncs
   *   isOutvoted          divergence/verdicts           a majority has had another outcome            resyncs
   *   verdict             node/repair/state-comparison  the winners of the verdict in force           resyncs
   *   initialFields       upgrades/state-checks       the fields that the last code has expected    activations
   *   wrongUpTo           resync; previous-guard        outcomes up to here do not count              resyncs
   *   hasWrongState       divergence/previous-guard     the state came from a wrong `previous`        copies
   *   program             divergence/previous-guard     since when this version of the program runs   replay
   *   copiedIndex         cluster/store-position        the state was replaced up to here             copies
   *   copiedVersion       cluster/store-position        the version of that state                     copies
   *   joinedAt            copying/earlier-programs      a joined member may run the log from here     joins
   *   restoredIndex       operations/restore            the backup that the member began with         joins
   *   intactIndex         a recovery; restore           the store must not be ahead of this           replay
   *
   * The other facts name the member and its peers. They belong to host/member/, whose rule is "lost data".
   */
  readonly facts: Facts;
  /** The facts that are on the disk. Peers may rely only on these. */
  readonly durable: Facts;
  /** What the member tells its peers, and the latest statuses of those that respond. */
  readonly status: ProgramStatus;
  readonly heard: readonly ProgramStatus[];
  /** Their statuses when this process began its first entry. */
  readonly heardFirst: readonly ProgramStatus[];

  /* The positions of the interpreter, which alone writes them. */
  /** The last entry that has begun. */
  readonly index: number;
  /** The last entry that is finished and stored. Callers hear of nothing later. */
  readonly completedIndex: number;
  /** The last entry that may have changed the machine's state. */
  readonly changedAt: number;
  /** The last entry that a durable store held when it was opened or replaced. Those up to here do not run again. */
  readonly storedIndex: number;
  /** The log may not reproduce the state up to here, because it was stored, loaded, or passed over an activation. */
  readonly resumedAt: number;
  /** The last command whose outcome the journal has, from any run. */
  readonly lastOutcome: number;
  /** The last command that this process has run or skipped, and has finished. */
  readonly lastCommand: number;
  /** The last command whose outcome this process has found on its disk. */
  readonly lastFound: number;

  /** The node's newest snapshot, and the oldest one that it may fall back on. */
  readonly snapshotIndex: number;
  readonly oldestSnapshot: number;
  /** Whether the member has been loading a snapshot, or a peer's state, since its previous state. */
  readonly isLoading: boolean;
  /** The index of the state that it has loaded last, if that is a peer's. */
  readonly copiedAt: number | undefined;
  /** Whether the journal's last outcome is that of a command which a loaded state covers. */
  readonly hasOldOutcome: boolean;
  /** The version that the member reports to users. */
  readonly version: number;
  readonly deletedBundles: readonly string[];
  readonly rules: readonly SkipRule[];
  /** The session in which this process submits its commands; 0 while it has none. */
  readonly session: number;
  /** By name, the parts of the replicated state besides the machine's. Empty while an entry runs. */
  readonly replicated: Readonly<Record<string, unknown>>;
  /** Whether the member was added to a running cluster, and whether this is its first process since then. */
  readonly hasJoined: boolean;
  readonly isNew: boolean;
  /** Whether the process has applied all that was committed before its start, and has then checked its program. */
  readonly hasSynced: boolean;
  readonly isCaughtUp: boolean;
}

/** What is known of the member's cluster. It leaves out members that the operator has lost or is removing. */
export interface Cluster {
  /** The latest state of each other member, also if it is down. */
  readonly others: readonly Member[];
  /** The states that members had at an index, or at a later one. */
  at(index: number): readonly Member[];
  from(index: number): readonly Member[];
  /** Whether a member, present or not, has ever had a state for which `test` is true. */
  hasHad(id: number | undefined, test: (member: Member) => unknown): boolean;
  /** Whether the run's faults may take writes from a disk. */
  readonly losesWrites: boolean;
}

export interface Invariant {
  readonly says: string;
  always?(member: Member, cluster: Cluster): boolean;
  step?(member: Member, before: Member, cluster: Cluster): boolean;
  restart?(member: Member, before: Member, cluster: Cluster): boolean;
  /** `lastCall` is the index of the last call that the leader has appended in its term. */
  proposal?(member: Member, entry: Entry, lastCall: number): boolean;
  finally?(member: Member): boolean;
}

const ACTIVATIONS = {
  "activations-wait-for-all": {
    says: "A leader proposes a higher version only if each member has it, can migrate, and knows of no difference.",
    proposal({ heard, peers, status, version }, { body, kind }) {
      const next = kind === EntryKind.ACTIVATE ? (decodeData(body) as Activation).version : 0;
      const isFit = ({ bundleState = "fit", cannotMigrate, release, seesDifference }: ProgramStatus) =>
        release.version >= next && bundleState === "fit" && !cannotMigrate && !seesDifference;
      return version === 0 || next <= version || (heard.length === peers.length && [status, ...heard].every(isFit));
    },
  },
  "cancelled-by-all": {
    says: "A member cancels an activation only if a peer has, or all of a committed list have recorded their failure.",
    step: ({ facts, isChangePending, peers }, before, { hasHad }) =>
      cancelled(facts).every(
        (index) =>
          cancelled(before.facts).includes(index) ||
          hasHad(undefined, (other) => cancelled(other.durable).includes(index)) ||
          (!(isChangePending && before.isChangePending && isSame(peers, before.peers)) &&
            peers.every(
              (peer) =>
                !before.peers.includes(peer) || hasHad(peer, ({ durable }) => durable.failedActivations?.[index]),
            )),
      ),
  },
  "cancelled-or-passed": {
    says: "No activation is cancelled on one member, and recorded as passed on another.",
    always: ({ facts }, { others }) =>
      others.every(({ durable }) => !cancelled(facts).includes(durable.migratedAt ?? 0)),
  },
  "failures-stay": {
    says: "A member forgets no failed activation, and a cancellation is final.",
    step: ({ facts }, before) =>
      Object.entries(before.facts.failedActivations ?? {}).every(([index, result]) =>
        result === "cancelled" ? cancelled(facts).includes(Number(index)) : facts.failedActivations?.[Number(index)],
      ),
  },
  "results-are-durable": {
    says: "A member tells its peers that a migration has failed or passed only once that is on its disk.",
    always: ({ completedIndex, durable, facts, resumedAt, status: { failedActivations, stateIndex = 0 } }) =>
      isSame(failedActivations, durable.failedActivations) &&
      stateIndex <= Math.max(completedIndex, resumedAt) &&
      (facts.migratedAt === durable.migratedAt || stateIndex < (facts.migratedAt ?? 0)),
  },
  "migrations-are-noted": {
    says: "When an entry raises the version, the record gets its index and a copy of it.",
    step: ({ completedIndex, facts, index, isLoading, version }, before) =>
      isLoading ||
      completedIndex < index ||
      !(version > before.version && before.version > 0) ||
      ((facts.migratedAt ?? 0) > before.completedIndex &&
        indexes(facts.versionEntries).some((at) => at > before.completedIndex)),
  },
  "versions-are-final": {
    says: "A member reports or records a version only once its migration has passed, and never takes one back.",
    step: ({ facts, isLoading, version }, before) =>
      (version >= before.version || isLoading) &&
      (facts.activation === before.facts.activation || (facts.activation?.version ?? 0) <= version),
  },
  "cancellations-need-a-copy": {
    says: "The log does not reproduce a state that has passed over an activation, and peers are told so.",
    always: ({ completedIndex, facts, status }) =>
      cancelled(facts).every((index) => index > completedIndex || index <= (status.resumedAt ?? 0)),
  },
  "bundles-outlast-snapshots": {
    says: "A member deletes no bundle that was active between its oldest snapshot and its present state.",
    step: ({ deletedBundles, index, oldestSnapshot }, before, { from }) =>
      deletedBundles.every(
        (digest) =>
          before.deletedBundles.includes(digest) ||
          from(oldestSnapshot).every((state) => state.index > index || state.replicated["bundle"] !== digest),
      ),
  },
} satisfies Record<string, Invariant>;

const SKIPS = {
  "rules-are-durable": {
    says: "A command is turned off only by a rule that is on the member's disk.",
    always: ({ durable, rules }) => rules.every(({ index, seed }) => durable.skipRules?.[index] === seed),
  },
  "skips-stay": {
    says: "A skip or a rule leaves the record only if a loaded state covers its entry. A start checks the new skips.",
    step: ({ facts, index, isLoading }, before) =>
      (["skipped", "skipRules"] as const).every((fact) =>
        indexes(before.facts[fact]).every(
          (at) => facts[fact]?.[at] !== undefined || (isLoading && at <= index) || isUnchecked(before, at),
        ),
      ),
    always: (member) => !member.isCaughtUp || !indexes(member.facts.skipped).some((at) => isUnchecked(member, at)),
  },
  "verdicts-bind": {
    says: 'A member never finishes a command that it has called "open", nor turns off one that it has finished.',
    step: ({ id, isLoading, status }, before) =>
      isLoading ||
      // A resync resets the journal, from which verdicts come.
      before.facts.resync?.unsaved.includes(id) ||
      Object.entries(before.status.skipVerdicts ?? {}).every(([request, verdict]) =>
        [verdict, verdict === "open" && "off"].includes(status.skipVerdicts?.[request] ?? verdict),
      ),
  },
} satisfies Record<string, Invariant>;

const RESYNCS = {
  "orders-advance": {
    says: "An order gives way only to a higher one. Within an order, no member returns to the list `unsaved`.",
    step: ({ facts: { resync } }, { facts: { resync: old } }) =>
      old === undefined ||
      (resync !== undefined &&
        (rank(resync, old) > 0 || (rank(resync, old) === 0 && resync.unsaved.every((id) => old.unsaved.includes(id))))),
  },
  "members-finish-themselves": {
    says: "A member that differs is not the source, and nobody counts it as done before it does so itself.",
    always: ({ facts: { resync }, id: own }, { hasHad }) =>
      (resync?.differing ?? []).every(
        (id) =>
          id !== resync?.from && (id === own || isPending(resync, id) || hasHad(id, (other) => isDone(other, resync))),
      ),
  },
  "resyncs-leave-no-old-state": {
    says: "A member finishes an order only when `wrongUpTo` is on its disk, and no older snapshot is left.",
    step(member, before, cluster) {
      const { wrongUpTo = 0 } = member.durable;
      const isSaved = wrongUpTo > 0 && wrongUpTo === member.facts.wrongUpTo && wrongUpTo <= member.oldestSnapshot;
      return isSaved || !finishes(member, before, cluster);
    },
  },
  "resyncs-end-with-a-copy": {
    says: "A member that differs finishes only if the state that it has loaded last is a peer's.",
    step: (member, before, cluster) =>
      !(finishes(member, before, cluster) && isPending(before.facts.resync, member.id)) ||
      member.copiedAt === member.resumedAt,
  },
  "copies-follow-the-record": {
    says: "Before a copy for a resync, the order is on the disk, and a backup has been tried.",
    step({ durable, facts, id, status }, before) {
      if (!status.hasResyncCopy || before.status.hasResyncCopy) return true;
      // A later order may have arrived during the copy, and found the member equal to its source.
      const isEqualNow = facts.resync?.differing.includes(id) === false;
      const isRecorded = durable.resync?.differing.includes(id) === true || isEqualNow;
      return isRecorded && facts.backedUpFor !== undefined;
    },
  },
  "sources-save-first": {
    says: "A source that is still a member has saved its state before any member copies it.",
    step: ({ facts: { resync }, peers, status }, before, { hasHad }) =>
      !(status.hasResyncCopy && !before.status.hasResyncCopy && peers.includes(resync?.from ?? 0)) ||
      hasHad(resync?.from, (source) => isDone(source, source.facts.resync)),
  },
  "resyncs-settle-differences": {
    says: "An order ends the known differences, and peers are told that the log cannot rebuild the chosen state.",
    step: ({ facts: { differingPeers, resync } }, { facts: old }) =>
      resync === old.resync || !differingPeers?.length || differingPeers !== old.differingPeers,
    always: ({ facts, index, status }) => (status.resumedAt ?? 0) >= Math.min(facts.wrongUpTo ?? 0, index),
  },
} satisfies Record<string, Invariant>;

const COPIES = {
  "wrong-states-are-unused": {
    says: "A member whose record calls its state wrong neither serves, nor leads, nor sends that state.",
    always: ({ facts, id, status: { standing } }) =>
      !(facts.hasWrongState || isPending(facts.resync, id)) || standing === "wrong" || standing === "copying",
  },
  "wrong-outcomes-are-dropped": {
    says: "When a copy replaces a wrong state, the journal forgets that state's outcomes.",
    step: ({ hasOldOutcome, status }, before) =>
      !(status.hasResyncCopy && !before.status.hasResyncCopy && hasOldOutcome),
  },
  "copied-stores-are-noted": {
    says: "A durable store is replaced only once the record on the disk has the new state's index and version.",
    step: ({ durable, storedIndex }, before) =>
      storedIndex === before.storedIndex || ((durable.copiedIndex ?? 0) >= storedIndex && "copiedVersion" in durable),
  },
  "copies-get-a-snapshot": {
    says: "A state that the member's own log cannot rebuild ends up in a snapshot.",
    finally: ({ copiedAt = 0, facts, snapshotIndex }) => snapshotIndex >= Math.max(copiedAt, facts.copiedIndex ?? 0),
  },
} satisfies Record<string, Invariant>;

const JOINS = {
  "joins-are-noted-once": {
    says: "A member that has joined records once, when it has caught up, from where on it may run the log.",
    always: ({ facts: { joinedAt }, hasJoined, isCaughtUp }) => !(hasJoined && isCaughtUp) || joinedAt !== undefined,
    step: ({ facts: { joinedAt }, resumedAt }, before) =>
      joinedAt === before.facts.joinedAt || (before.facts.joinedAt === undefined && (joinedAt ?? 0) <= resumedAt),
  },
  "joiners-have-a-state": {
    says: "A new member does not begin with a command that, by its peers' word, the log cannot rebuild.",
    step: ({ facts, heard, heardFirst, isNew, lastCommand, leader, peers }, before) =>
      lastCommand === before.lastCommand ||
      (lastCommand > (facts.restoredIndex ?? 0) &&
        (!isNew ||
          before.lastCommand > 0 ||
          // A snapshot alone has caught it up, so it has been a member since before this command.
          before.facts.joinedAt !== undefined ||
          heard.length === 0 ||
          // It asks the leader, whose word is not in `heard` until the replay has reached the leader's own join.
          !peers.includes(leader) ||
          // A peer that restarts while the member runs a slow migration does not take its word back.
          [...heardFirst, ...heard].some(({ resumedAt = 0 }) => resumedAt < lastCommand))),
  },
} satisfies Record<string, Invariant>;

const SESSIONS_AND_TIMERS = {
  "index-decides-state": {
    says: "Members at one index have the same version, bundle, time, identity and sessions, however they got there.",
    always: ({ index, replicated }, { at }) =>
      at(index).every((other) =>
        Object.entries(replicated).every(
          ([part, value]) => !(part in other.replicated) || other.replicated[part] === value,
        ),
      ),
  },
  "sessions-are-private": {
    says: "No two members submit commands in the same session.",
    always: ({ session }, { others }) => session === 0 || others.every((other) => other.session !== session),
  },
  "timers-see-the-whole-log": {
    says: "A leader proposes a timer's command only when it has applied its whole log, which might move that timer.",
    proposal: ({ completedIndex }, { kind }, lastCall) => kind !== EntryKind.COMMAND || completedIndex >= lastCall,
  },
} satisfies Record<string, Invariant>;

const REPLAY = {
  "positions-are-ordered": {
    says: "A member finishes only entries that it has begun. The log is not trusted to rebuild a stored state.",
    always: ({ changedAt, completedIndex, index, resumedAt, status, storedIndex }) =>
      Math.max(changedAt, completedIndex) <= index && storedIndex <= resumedAt && resumedAt <= (status.resumedAt ?? 0),
  },
  "positions-advance": {
    says: "No position goes back, not even with a loaded state.",
    step: (member, before) =>
      (["index", "completedIndex", "storedIndex", "resumedAt", "lastOutcome"] as const).every(
        (position) => member[position] >= before[position],
      ),
  },
  "outcomes-survive": {
    says: "The journal has the outcome of each finished command, also after a kill, unless the disk loses writes.",
    always: ({ lastCommand, lastOutcome }) => lastOutcome >= lastCommand,
    restart: ({ lastOutcome }, before, { losesWrites }) =>
      losesWrites || lastOutcome >= before.lastCommand || before.status.code?.version !== before.version,
  },
  "replays-come-first": {
    says: "Until it has replayed its commands, a member neither saves its state for a resync nor admits a member.",
    step(member, before, cluster) {
      const { completedIndex, facts, hasSynced, id, lastFound, leader, peers, status } = member;
      if (hasSynced) return true;
      const saves = finishes(member, before, cluster) && !isPending(before.facts.resync, id);
      const leads = leader === id && before.leader === id && before.status.standing === "starting";
      const admits = leads && status.standing === "starting" && peers.some((peer) => !before.peers.includes(peer));
      return !(saves && (facts.wrongUpTo ?? 0) < lastFound) && !(admits && completedIndex < lastFound);
    },
  },
  "programs-are-noted": {
    says: "A member that has caught up has recorded its program's version, and has cleared `intactIndex`.",
    always: ({ facts, isCaughtUp, status }) =>
      !isCaughtUp || ((facts.program?.version ?? 1) === status.release.version && facts.intactIndex === undefined),
  },
} satisfies Record<string, Invariant>;

export const INVARIANTS = {
  ...ACTIVATIONS,
  ...SKIPS,
  ...RESYNCS,
  ...COPIES,
  ...JOINS,
  ...SESSIONS_AND_TIMERS,
  ...REPLAY,
} satisfies Record<string, Invariant>;

function cancelled({ failedActivations }: Facts): number[] {
  return indexes(failedActivations).filter((index) => failedActivations?.[index] === "cancelled");
}

function isUnchecked({ facts }: Member, index: number): boolean {
  return (facts as { readonly uncheckedSkips?: readonly number[] }).uncheckedSkips?.includes(index) === true;
}

/** Compares two orders. The result is positive if the first is the higher one. */
function rank(one: ResyncOrder, other: ResyncOrder): number {
  return one.term - other.term || one.number - other.number || one.from - other.from;
}

function isPending(order: ResyncOrder | undefined, id: number): boolean {
  return order?.differing.includes(id) === true && order.unsaved.includes(id);
}

/** Whether a member's own record has an order, and says that the member has followed it. */
export function isDone({ facts: { resync }, id }: Member, order: ResyncOrder | undefined): boolean {
  return resync !== undefined && order !== undefined && rank(resync, order) === 0 && !resync.unsaved.includes(id);
}

/** Whether a member finishes an order in this step. After a crash, peers may only remind it that it had done so. */
function finishes(member: Member, { facts: { resync } }: Member, { hasHad }: Cluster): boolean {
  const wasOpen = resync?.unsaved.includes(member.id) === true;
  return wasOpen && isDone(member, resync) && !hasHad(member.id, (earlier) => isDone(earlier, resync));
}

function indexes(byIndex: object | undefined): number[] {
  return Object.keys(byIndex ?? {}).map(Number);
}

function isSame(one: unknown, other: unknown): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}
