/** Reads the members' states for invariants.ts, and checks them. It changes nothing in a run. */

import type { ReplicaRecord } from "../../../host/member/directory/replica-record.js";
import type { ProgramStatus } from "../../../host/replica/cluster/peer-status.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { decodeEntry, type Entry, isEntry } from "../../../host/replica/state/entry.js";
import type { Interpreter } from "../../../host/replica/state/interpreter.js";
import { before } from "./before.js";
import type { LedgerContext, LedgerHost } from "./host.js";
import { type Cluster, INVARIANTS, type Invariant, isDone, type Member } from "./invariants.js";
import type { Oracle } from "./oracle.js";
import { mayLoseWrites } from "./settings.js";

const ALL: readonly [string, Invariant][] = Object.entries(INVARIANTS);
/** The number of latest sessions that are compared between members. */
const COMPARED_SESSIONS = 4;

/** The past of one cluster. */
class History {
  readonly latest = new Map<number, Member>();
  /** By index, the first state that each member has had there. */
  readonly byIndex = new Map<number, Member[]>();
  /** The states in which a member's record had changed. */
  readonly records: Member[];
  sessions: number[] = [];

  /**
   * A recovered member keeps its record, which may say that members of the `former` cluster have finished a resync.
   * Their records count as evidence for that alone. A restored member begins with an empty record, and inherits none.
   */
  constructor(former: History | undefined, { durableFacts, facts: { resync } }: ReplicaRecord) {
    const isVouchedFor = (each: Member) => isDone(each, resync) && !resync?.unsaved.includes(each.id);
    this.records = (former?.records ?? []).filter(isVouchedFor).map((each) => ({ ...each, durable: durableFacts }));
  }

  forget(id: number, index: number): void {
    this.byIndex.set(index, this.byIndex.get(index)?.filter((member) => member.id !== id) ?? []);
  }
}

/** One process of a member. It wraps the replica's methods to learn what no field shows. */
class Process {
  readonly interpreter: Interpreter;
  state: Member | undefined;
  /** Whether a state has been loading at any time since {@link state} was read. */
  #hasLoaded = false;
  /** The number of states that are being loaded. */
  #loads = 0;
  #copiedAt: number | undefined;
  #lastCommand = 0;
  #heardFirst: readonly ProgramStatus[] | undefined;

  constructor(
    readonly host: LedgerHost,
    readonly replica: RunningReplica,
    readonly history: History,
    readonly isAlive: () => boolean,
  ) {
    const interpreter = replica.operations["context"].interpreter as Interpreter;
    this.interpreter = interpreter;
    for (const name of ["adopt", "restore"] as const) {
      const load = interpreter[name].bind(interpreter);
      interpreter[name] = (...state) => {
        const { index } = interpreter;
        const loading = load(...state);
        const note = () => {
          if (name === "adopt" || interpreter.index > index)
            this.#copiedAt = name === "adopt" ? interpreter.index : undefined;
        };
        this.#loads++;
        this.#hasLoaded = true;
        void loading.then(note, () => undefined).then(() => this.#loads--);
        return loading;
      };
    }
    let lastRun = 0;
    before(replica.calls.watches, "applied", ({ session }: Entry) => {
      lastRun = interpreter.index;
      history.sessions = [...new Set([session, ...history.sessions])].slice(0, COMPARED_SESSIONS);
    });
    before(interpreter, "notify", () => (this.#lastCommand = lastRun));
    before(interpreter, "apply", () => (this.#heardFirst ??= this.#statuses.slice(1)));
  }

  /** The member's own status, and then those of its peers. */
  get #statuses(): ProgramStatus[] {
    return this.replica.operations["guards"].monitor.statuses().flatMap(([, each]) => each ?? []);
  }

  get hasChanged(): boolean {
    const { interpreter, replica, state } = this;
    const { durableFacts, facts } = replica.operations.parts.record;
    if (state?.facts !== facts || state.durable !== durableFacts || (this.#hasLoaded && this.#loads === 0)) return true;
    return state.index !== interpreter.index || state.completedIndex !== interpreter.completedIndex;
  }

  keep(state: Member): void {
    this.state = state;
    this.#hasLoaded = this.#loads > 0;
  }

  /** Notes the record of a member that is stopping. It still finishes its writes, and tells its peers of them. */
  noteRecord(): void {
    const { durableFacts: durable, facts } = this.replica.operations.parts.record;
    if (this.state === undefined || this.state.durable === durable) return;
    this.state = { ...this.state, facts, durable };
    this.history.records.push(this.state);
  }

  read(): Member {
    const { host, interpreter, replica } = this;
    const { calls, node, operations } = replica;
    const { peers, phases, record } = operations["context"];
    const { indexes } = operations["snapshots"];
    const { changePending, leader, snapshotIndex } = node.status;
    const [status, ...heard] = this.#statuses;
    const { changedAt, completedIndex, index, journal, resumedAt, storedIndex } = interpreter;
    // Until its record is on the disk, a migration may still fail in the next run.
    const isSettled = index === completedIndex && record.facts.migratedAt === record.durableFacts.migratedAt;
    return {
      id: host.id,
      peers: peers(),
      leader,
      isChangePending: changePending,
      facts: record.facts,
      durable: record.durableFacts,
      status: status as ProgramStatus,
      heard,
      heardFirst: this.#heardFirst ?? [],
      index,
      completedIndex,
      changedAt,
      storedIndex,
      resumedAt,
      lastOutcome: journal.last,
      lastCommand: this.#lastCommand,
      lastFound: journal.lastAtStart,
      snapshotIndex,
      oldestSnapshot: indexes.length === 0 ? 0 : Math.min(...indexes),
      isLoading: this.#hasLoaded,
      copiedAt: this.#copiedAt,
      hasOldOutcome: journal.last <= resumedAt && journal.covers(journal.last),
      version: replica.version,
      deletedBundles: [...host.kept].flatMap(([digest, code]) => (code === undefined ? digest : [])),
      rules: interpreter.rules.inEffect,
      session: calls.submitter.session,
      replicated: isSettled && index > 0 ? this.#readReplicated() : {},
      hasJoined: operations.parts.join !== undefined,
      isNew: host.isNew,
      hasSynced: phases.hasReached("checking"),
      isCaughtUp: phases.hasReached("caught up"),
    };
  }

  #readReplicated(): Member["replicated"] {
    const { history, interpreter } = this;
    const { bundle, clusterVersion, version } = interpreter.versions;
    const { identity, time } = interpreter;
    const parts: Record<string, unknown> = { version, bundle, clusterVersion, time, identity };
    for (const id of history.sessions)
      parts[`session ${id}`] = [...(interpreter.sessionOf(id)?.save().responses.keys() ?? [])].join();
    return parts;
  }
}

export class InvariantChecker {
  readonly #histories = new WeakMap<Oracle, History>();
  readonly #processes = new Map<LedgerHost, Process>();

  constructor(private readonly world: LedgerContext) {}

  /** Follows a process. Call this before its replica starts. */
  watch(host: LedgerHost, replica: RunningReplica, isAlive: () => boolean): void {
    if (!isAlive()) return;
    const { node, operations } = replica;
    const history =
      this.#histories.get(host.oracle) ?? new History(this.#processes.get(host)?.history, operations.parts.record);
    const process = new Process(host, replica, history, isAlive);
    // An interrupted restore begins again, and a single member then draws another identity.
    const { facts, hasRun } = operations.parts.record;
    if (!hasRun && facts.restoredIndex !== undefined) history.forget(host.id, facts.restoredIndex);
    this.#histories.set(host.oracle, history);
    this.#processes.set(host, process);
    let lastAppended = 0;
    const append = node.append.bind(node);
    node.append = (bytes) => {
      const refusal = append(bytes);
      if (refusal === undefined) lastAppended = node.status.lastIndex;
      return refusal;
    };
    before(node, "propose", (bytes: Uint8Array) => {
      if (!isAlive() || !node.isLeader || !isEntry(bytes)) return;
      const [member, entry] = [process.read(), decodeEntry(bytes)];
      this.#expect(member, ({ proposal }) => proposal?.(member, entry, lastAppended));
    });
    replica.on("leader", () => (lastAppended = 0));
  }

  /** Checks each member that has changed. Call this after each event. */
  check(): void {
    for (const process of this.#processes.values()) {
      if (!process.hasChanged || !process.isAlive()) continue;
      if (process.replica.operations.hasStopped) process.noteRecord();
      else this.#check(process);
    }
  }

  /** Names an invariant of the run's end that does not hold yet; undefined if all do. */
  findOpen(): string | undefined {
    for (const host of this.world.members) {
      const member = (this.#processes.get(host) as Process).read();
      const open = ALL.find(([, invariant]) => invariant.finally?.(member) === false);
      if (open !== undefined) return describe(member, open);
    }
    return undefined;
  }

  #check(process: Process): void {
    const { history, host, state: earlier } = process;
    const [member, cluster] = [process.read(), this.#clusterOf(process)];
    const predecessor = host.isEmptied || host.isDamaged ? undefined : history.latest.get(host.id);
    this.#expect(member, ({ always, restart, step }) => {
      if (always?.(member, cluster) === false) return false;
      return earlier ? step?.(member, earlier, cluster) : predecessor && restart?.(member, predecessor, cluster);
    });
    process.keep(member);
    history.latest.set(member.id, member);
    if (member.facts !== earlier?.facts || member.durable !== earlier.durable) history.records.push(member);
    const states = history.byIndex.get(member.index) ?? [];
    if ("time" in member.replicated && states.every(({ id }) => id !== member.id))
      history.byIndex.set(member.index, [...states, member]);
  }

  #expect(member: Member, holds: (invariant: Invariant) => boolean | undefined): void {
    for (const each of ALL) if (holds(each[1]) === false) this.world.violate("invariants", describe(member, each));
  }

  #clusterOf({ history, host }: Process): Cluster {
    const { hosts, settings } = this.world;
    const counts = ({ id }: Member) => host.state === "member" && hosts[id - 1]?.state === "member";
    return {
      others: [...history.latest.values()].filter((other) => other.id !== host.id && counts(other)),
      at: (index) => history.byIndex.get(index)?.filter(counts) ?? [],
      from: (first) => [...history.byIndex].flatMap(([index, states]) => (index >= first ? states.filter(counts) : [])),
      hasHad: (id, test) => history.records.findLastIndex((each) => (id ?? each.id) === each.id && test(each)) >= 0,
      losesWrites: mayLoseWrites(settings),
    };
  }
}

function describe({ id, index }: Member, [name, { says }]: readonly [string, Invariant]): string {
  return `member ${id} breaks ${name} at index ${index}: ${says}`;
}
