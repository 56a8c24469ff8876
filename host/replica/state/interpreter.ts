/**
 * Applies a replica's log entries. Besides the machine's state, the replicated state has the sessions, the time, the active version and the
 * cluster's identity. All of these follow from the log alone.
 *
 * A durable store keeps only its index. After a restart, the entries up to that index rebuild the rest, and do not reach the machine.
 *
 * Its indexes are in this order whenever it reports:
 *
 *   #notifiedAt <= changedAt <= index        completedIndex, #logIndex, #adoptedIndex, #isolatedIndex <= index
 *   #storedIndex <= resumedAt <= heldIndex <= reachedIndex
 */

import { FieldReader, FieldWriter } from "../../base/bytes.js";
import { invariant } from "../../base/invariant.js";
import { ByteReader } from "../../machine/byte-stream.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import {
  type CommandContext,
  type Durability,
  handlerOf,
  isPromise,
  type MaybePromise,
  type TransactionKind,
} from "../../machine/machine.js";
import type { Origin } from "../../machine/pin.js";
import type { Facts } from "../../member/directory/replica-record.js";
import { NO_IDENTITY } from "../../transport/cluster-identity.js";
import { foundingError, NO_CODE } from "./bundles.js";
import { ClusterVersion, checkClusterVersion, SNAPSHOT_WITH_RULES } from "./cluster-version.js";
import { Deduplication } from "./deduplication.js";
import { contextOf, decodeEntry, type Entry, EntryKind, isCall, isEntry, randomKeyOf } from "./entry.js";
import { type Execution, execute, executeInMemory, executeIsolated, skipped, transact } from "./execution.js";
import { decodeOutcome, encodeResponse, type KeptResponse, type Outcome } from "./outcome.js";
import { OutcomeJournal, SKIPPED } from "./outcome-journal.js";
import { type ReplicaSession, ReplicaSessions } from "./replica-sessions.js";
import type { ResponseFiles } from "./response-files.js";
import { type SkipRule, SkipRules } from "./skip-rules.js";
import { Skips } from "./skips.js";
import {
  type Activation,
  ActivationError,
  type MachineVersion,
  MigrationError,
  type SavedVersions,
  Versions,
  type VersionsOptions,
} from "./versions.js";

/** This replica as the client of its own session, which the interpreter reports to. */
export interface SessionClient {
  /** The id of the replica's session; 0 while it has none. */
  readonly session: number;
  completed(sequence: number, outcome: Outcome): void;
  /** Called when a session was dropped for others. Its commands without an outcome will never be applied. */
  evicted(session: number): void;
  /** Called when a command was withdrawn while this call of it was in flight. The call has had no effect. */
  withdrawn(session: number, sequence: number): void;
  activated(): void;
  /** Called when a snapshot has replaced the sessions. */
  restored(sessions: ReplicaSessions): void;
}

/** A listener for slow commands, and for commands' errors. */
export interface CommandMonitor {
  now(): number;
  took(kind: "command", name: string, ms: number): void;
  threw(kind: "command", name: string, error: unknown): void;
}

/** A listener for each change of the state, which it hears of before any query or caller can see it. */
export interface ChangeListener {
  /** Called when a command has run. */
  applied(entry: Entry, response: KeptResponse): void;
  replaced(): void;
}

/** The parts of a running replica that follow the log (calls/calls.ts). */
export interface CallListeners {
  readonly submitter: SessionClient;
  readonly handlers: CommandMonitor;
  readonly watches: ChangeListener;
  /** Called when an entry has opened a session, but not for an entry that a loaded state covers. */
  registered(nonce: unknown, session: number): void;
  /** Called when the state may have changed, before any caller hears of it. */
  changed(): void;
}

export interface AppliedCommand {
  readonly index: number;
  readonly name: string;
  /** The command's idempotency key. */
  readonly key?: string | undefined;
  /** A copy of the command's input. */
  readonly input: unknown;
  /** A copy of the command's caller; undefined if the entry has none. */
  readonly caller?: unknown;
  /** The command's outcome, with a copy of its result or its error. */
  readonly outcome: Outcome;
  /** The version of the code that ran. */
  readonly version: number;
  /** The session of the replica that proposed the command. */
  readonly session: number;
  readonly sequence: number;
  /** Makes the command's context anew, to repeat the command. */
  context(): CommandContext;
}

/** Sees each change at once, even inside a transaction that may yet be lost. It gets the state itself, and must not change it. */
export interface StateObserver {
  applied?(command: AppliedCommand, state: unknown): void;
  /** Called when the state was set up, migrated, replaced by a snapshot, or loaded from a durable store. */
  replaced?(index: number, state: unknown, version: number): void;
}

export interface InterpreterOptions extends VersionsOptions {
  /** The index of the last entry whose effect the store already holds. */
  readonly storedIndex: number;
  readonly observer: StateObserver | undefined;
  /** This member's id. */
  readonly id?: number;
  /** The outcomes of earlier runs. */
  readonly journal?: OutcomeJournal | undefined;
  /** The failed activations that the member's record has at present. A getter would slow every read of an option. */
  failedActivations?(): Facts["failedActivations"];
  readonly skips?: Skips;
  readonly rules?: SkipRules;
  /** The files that keep responses across a restart. Set for a durable machine with a data directory. */
  readonly responses?: ResponseFiles | undefined;
  /** Whether a command may have another outcome than it had, or be skipped if the program has no code for it. */
  readonly acceptsEdit?: ((name: string, index: number, hasCode: boolean) => boolean) | undefined;
  /** Called when an activation has been applied. `before` has the cluster version at that entry. */
  onActivated?(before: MachineVersion, index: number): void;
  /** Called when an entry has raised the cluster version. */
  onRaised?(index: number): void;
  /** Whether any difference binds the members. A snapshot notes it, for a cluster that is restored from it. */
  isProven?(): boolean;
  /** Called before a peer's state at this index replaces any store, and before a snapshot replaces a durable one. */
  beforeCopy?(index: number, version: number): Promise<void>;
  /** Called before a snapshot at this index replaces the state, while the old state is still whole. */
  beforeSnapshot?(index: number): Promise<void>;
  /** Called when a snapshot has replaced the state, with the version whose shape it had. */
  onLoaded?(stateVersion: number): void;
  /** Called with each entry that changes the version of the machine or of the cluster. */
  onVersionEntry?(index: number, entry: Uint8Array): void;
  /** The listener for changes, if there is one at present. Without a command, the whole state has changed. */
  onChange(): ((index: number, command?: AppliedCommand) => void) | undefined;
}

/** A function that stores a command's response; null if that is not known. */
type Keep = (response: KeptResponse | null) => void;

/** The outcome of a command of this replica's own session, which has yet to be reported. */
interface Completion {
  readonly sequence: number;
  readonly execution: Execution;
}

interface SnapshotHead {
  /** The snapshot's format: the cluster version, or {@link SNAPSHOT_WITH_RULES}. */
  readonly format: number;
  readonly index: number;
  readonly time: number;
  readonly identity: bigint;
  readonly versions: SavedVersions;
  readonly sessions: Uint8Array;
  /** Whether the frames of deduplication.ts follow, before the state. */
  readonly deduplication?: true;
  readonly skipped?: Facts["skipped"];
  readonly skipRules?: readonly SkipRule[];
  /** `Versions.randomKey`, under its stored name. */
  readonly secret?: string;
  /** Set if the members may differ harmlessly. See divergence/verdicts.ts. */
  readonly isUnproven?: true;
}

/** A member's view of a request to skip a command: it is a rule, the member has finished the command, or neither. */
export type SkipVerdict = "off" | "finished" | "open";

/** This member cannot derive the state from the log, although other members may have done so. */
export class StateNeededError extends Error {
  override readonly name = "StateNeededError";
  constructor(
    readonly reason: string,
    hint: string,
  ) {
    super(`${reason}: ${hint}`);
  }
}

export class Interpreter {
  readonly versions: Versions;
  readonly journal: OutcomeJournal;
  readonly skips: Skips;
  readonly rules: SkipRules;
  readonly responses: ResponseFiles | undefined;
  /**
   * The index up to which this program cannot compute the state from the log. That state came from a durable store, a
   * snapshot, a peer or a database that is older than the cluster, or has passed over an activation that all members
   * have cancelled.
   */
  resumedAt: number;
  /** The index of the last entry that may have changed the machine's state. */
  changedAt = 0;
  /** Whether the store has contents from before the cluster. They stay untouched until the founding. */
  hasFirstState: boolean;
  deduplication = new Deduplication();
  /** The listeners for calls. A running replica sets them, because they are made after the interpreter. */
  calls: CallListeners | undefined;
  identity = NO_IDENTITY;
  /** The index of the last entry that was applied. */
  index = 0;
  /** The index of the last entry whose outcome was reported. */
  completedIndex = 0;
  readonly #options: InterpreterOptions;
  #storedIndex: number;
  /** The index of the last entry that the node has passed on. */
  #logIndex = 0;
  #adoptedIndex = 0;
  #isolatedIndex = 0;
  #notifiedAt = 0;
  #time = 0;
  /** While an activation runs, the release before it. */
  #formerRelease: MachineVersion | undefined;
  #sessions = new ReplicaSessions();
  /** The outcomes and callbacks that wait until the store has the changes. */
  readonly #notifications: (Completion | (() => void))[] = [];

  constructor(options: InterpreterOptions) {
    this.#options = options;
    this.#storedIndex = options.storedIndex;
    this.versions = new Versions(options, () => this.#time);
    this.responses = options.responses;
    this.journal = options.journal ?? new OutcomeJournal();
    this.skips = options.skips ?? new Skips({ facts: {} });
    this.rules = options.rules ?? new SkipRules({ facts: {} });
    this.resumedAt = options.storedIndex;
    this.hasFirstState = options.store.durability?.isolation?.isFirstState() === true;
  }

  /** The active release, as users are told it. `versions` is ahead of it while a migration runs, which may fail. */
  get release(): MachineVersion {
    return this.#formerRelease ?? this.versions.active;
  }

  /** The version of `release`, without a copy of its list of commands. */
  get activeVersion(): number {
    return (this.#formerRelease ?? this.versions).version;
  }

  /** The latest time of day in the log. */
  get time(): number {
    return this.#time;
  }

  /** The state holds all entries up to this index, whether this run has applied them or a durable store had them. */
  get heldIndex(): number {
    return Math.max(this.index, this.#storedIndex);
  }

  /** The furthest index that this member has reached in any run. During a replay, the state lags behind it. */
  get reachedIndex(): number {
    return Math.max(this.index, this.resumedAt, this.journal.last);
  }

  /** The index at which the state was last changed or loaded. That change may still be in progress, and may fail. */
  get modifiedIndex(): number {
    return Math.max(this.changedAt, this.resumedAt);
  }

  /** Like {@link modifiedIndex}, but without a change that may still fail. */
  get confirmedIndex(): number {
    return Math.min(this.modifiedIndex, this.#finishedIndex);
  }

  /** All entries up to this index have finished: in this run, or before the state was loaded. */
  get #finishedIndex(): number {
    return Math.max(this.completedIndex, this.resumedAt);
  }

  /** Whether the state has entries that the log has yet to pass on. */
  get isAhead(): boolean {
    return this.heldIndex > this.#logIndex;
  }

  /** The index of the last entry whose effect the store held when it was opened or restored. */
  get storedIndex(): number {
    return this.#storedIndex;
  }

  /**
   * Applies an entry; {@link notify} must follow. Only a durable machine or an activation can make it return a promise.
   * @throws if this member cannot apply the entry like the others
   */
  apply(bytes: Uint8Array, index: number): MaybePromise<void> {
    // The leader's snapshot may have overtaken the entry. See `QueuedMachine.admitSnapshot`.
    this.#logIndex = Math.max(this.#logIndex, index);
    if (index <= this.index) return;
    this.index = index;
    const durability = this.#isolating(index);
    return durability === undefined ? this.#interpret(bytes, index) : this.#applyIsolated(bytes, index, durability);
  }

  /**
   * Has the active bundle open a durable store, unless the store is still ahead of the log. Call it outside of any transaction.
   * @param next the index of the next entry
   */
  openStore(next = this.index + 1): Promise<void> | undefined {
    return next > this.#storedIndex ? this.versions.openStore(this.versions.active) : undefined;
  }

  /** The store, if an entry needs a transaction of its own there. */
  #isolating(index: number): Durability | undefined {
    const { durability } = this.#options.store;
    return durability?.isolation !== undefined && index > this.#storedIndex ? durability : undefined;
  }

  async #applyIsolated(bytes: Uint8Array, index: number, durability: Durability): Promise<void> {
    await this.#interpret(bytes, index);
    if (this.#isolatedIndex !== index && !this.hasFirstState) await durability.transaction(index, () => undefined);
    const reopening = durability.isolation?.followRules(this.versions.rules);
    if (reopening !== undefined) await reopening;
  }

  #transactionKind(kind: TransactionKind): TransactionKind {
    return this.versions.clusterVersion < ClusterVersion.KEYS ? "verbatim" : kind;
  }

  #interpret(bytes: Uint8Array, index: number): MaybePromise<void> {
    if (!isEntry(bytes)) return;
    const entry = decodeEntry(bytes);
    this.#time = Math.max(this.#time, entry.time);
    // The stand-in of a recovery.
    if (entry.kind === EntryKind.CLIENT_SESSION && entry.session === 0)
      return this.deduplication.openSessions(entry, this.#time);
    return isCall(entry.kind) ? this.#command(entry, index) : this.#control(entry, bytes, index);
  }

  /** Applies an entry that is no command, such as an activation or the opening of a session. */
  #control(entry: Entry, bytes: Uint8Array, index: number): MaybePromise<void> {
    if (entry.kind === EntryKind.ACTIVATE || entry.kind === EntryKind.CLUSTER_VERSION)
      this.#options.onVersionEntry?.(index, bytes);
    const body = decodeData(entry.body);
    if (entry.kind === EntryKind.ACTIVATE) return this.#activate(body as Activation, this.#originOf(entry, index));
    if (entry.kind === EntryKind.REGISTER) {
      this.#sessions.register(index, this.#time);
      this.#notifications.push(() => this.calls?.registered(body, index));
    } else if (entry.kind === EntryKind.IDENTIFY) {
      const [identity, replaces] = body as [bigint, bigint];
      if (this.identity === replaces) this.identity = identity;
    } else if (entry.kind === EntryKind.CLUSTER_VERSION) {
      const before = this.versions.clusterVersion;
      this.versions.raise(checkClusterVersion(body as number), randomKeyOf(entry));
      if (this.versions.clusterVersion > before) this.#options.onRaised?.(index);
      this.#notifications.push(() => this.calls?.submitter.activated());
    } else throw new Error(`the log has an entry of kind ${entry.kind}: upgrade metalraft on this member`);
  }

  #originOf({ seedHigh, seedLow }: Entry, index: number): Origin {
    return { index, seedLow, seedHigh, time: this.#time };
  }

  /** Whether this member has finished a command, in any run. Its caller may have the result. */
  hasOutcome(entry: Pick<Entry, "seedLow">, index: number): boolean {
    if (this.rules.wasSlow(index, entry.seedLow)) return true;
    return !this.journal.isBorrowed(index) && (this.journal.find(entry, index) ?? SKIPPED) !== SKIPPED;
  }

  /** This member's verdict on a request to skip a command. After "open", the command cannot finish in this run. */
  verdictOn(index: number, seedLow: number): SkipVerdict {
    if (this.rules.isGranted(index, seedLow)) return "off";
    if (this.hasOutcome({ seedLow }, index) || this.skips.has({ seedLow }, index)) return "finished";
    // A damaged record may have lost the rule.
    if (this.journal.find({ seedLow }, index) === SKIPPED) return "open";
    return this.#finishedIndex >= index ? "finished" : "open";
  }

  /** A replica's session, with the responses that it has not acknowledged. */
  sessionOf(id: number): Pick<ReplicaSession, "get" | "save"> | undefined {
    return this.#sessions.find(id);
  }

  /** Reports the entries that were applied since the last call. */
  notify(): void {
    this.#assertOrder();
    this.completedIndex = this.index;
    this.journal.flush();
    if (this.#notifiedAt !== this.changedAt) this.calls?.changed();
    this.#notifiedAt = this.changedAt;
    for (let next = this.#notifications.shift(); next !== undefined; next = this.#notifications.shift()) {
      if (typeof next === "function") next();
      else this.calls?.submitter.completed(next.sequence, next.execution.own ?? decodeOutcome(next.execution.response));
    }
  }

  #assertOrder(): void {
    const { changedAt, completedIndex, index, resumedAt } = this;
    const furthest = Math.max(completedIndex, this.#logIndex, this.#adoptedIndex, this.#isolatedIndex);
    invariant(this.#notifiedAt <= changedAt && changedAt <= index, "a change is applied before it is reported");
    invariant(furthest <= index, "the applied index never goes back");
    invariant(this.#storedIndex <= resumedAt, "a stored state counts as loaded");
    invariant(resumedAt <= this.heldIndex, "a loaded state is applied or stored");
  }

  /** A snapshot of everything but the machine's state, as of this call. The pieces are made on demand. */
  snapshotHead(): Generator<Uint8Array> {
    if (this.isAhead || this.hasFirstState) throw new Error("the machine's store is still ahead of the log");
    const { clusterVersion, randomKey } = this.versions;
    const skipRules = this.rules.inEffect;
    const head: SnapshotHead = {
      format: skipRules.length > 0 ? Math.max(clusterVersion, SNAPSHOT_WITH_RULES) : clusterVersion,
      index: this.index,
      time: this.#time,
      identity: this.identity,
      versions: this.versions.save(),
      sessions: this.#sessions.save(),
      ...this.skips.save(this.index),
      ...(skipRules.length > 0 && { skipRules }),
      ...(randomKey !== undefined && { secret: randomKey }),
      ...(this.#options.isProven?.() === false && { isUnproven: true }),
    };
    const frames = this.deduplication.isEmpty ? undefined : this.deduplication.save();
    const first = new FieldWriter();
    first.value(encodeData(frames === undefined ? head : { ...head, deduplication: true }));
    return (function* () {
      yield first.finish();
      yield* frames ?? [];
    })();
  }

  /** Loads a snapshot. The state is not read if a durable store has it already. */
  async restore(headBytes: Uint8Array, state: AsyncIterable<Uint8Array>): Promise<void> {
    const head = decodeData(headBytes) as SnapshotHead;
    const isNeeded = this.#options.store.durability === undefined || head.index > this.#storedIndex;
    if (head.index > this.heldIndex) await this.#options.beforeSnapshot?.(head.index);
    if (head.index >= this.#adoptedIndex) await this.#load(head, state, isNeeded);
    this.#logIndex = head.index;
  }

  /** Loads the present state of a peer, which may be ahead of this member's log. */
  async adopt(headBytes: Uint8Array, state: AsyncIterable<Uint8Array>): Promise<void> {
    const head = decodeData(headBytes) as SnapshotHead;
    const { beforeCopy, store } = this.#options;
    if (store.durability === undefined) await beforeCopy?.(head.index, head.versions.version);
    await this.#load(head, state, true);
    this.#adoptedIndex = this.index;
  }

  /**
   * The entries that a loaded state covers are never applied in this run. So this function replaces everything that
   * follows from them:
   *
   *   the machine's state, the version, the bundle      `Versions.load`; {@link #restoreStore} for the store's indexes
   *   the cluster's version, random key and identity    the head
   *   the time, the sessions, the keys                  the head, and the frames after it
   *   the skipped commands and the rules                the head. They also go into the record
   *   the cancelled activations                         the source's status, before the store changes
   *                                                     (copying/state-transfer.ts)
   *   calls in flight, live queries, timers, outboxes   their owners are told
   */
  async #load(head: SnapshotHead, rest: AsyncIterable<Uint8Array>, isNeeded: boolean): Promise<void> {
    const { format, skipRules = [] } = head;
    const clusterVersion = format === SNAPSHOT_WITH_RULES ? ClusterVersion.BUNDLES : checkClusterVersion(format);
    if (head.index < this.index)
      throw new Error(`the snapshot ends at index ${head.index}, and this member has applied ${this.index} already`);
    const reader = new FieldReader(head.sessions);
    const sessions = ReplicaSessions.read(reader, head.time);
    if (reader.fault !== undefined) throw new Error(`the snapshot's sessions cannot be read: ${reader.fault}`);
    const deduplication = new Deduplication();
    const stream = new ByteReader(rest);
    if (head.deduplication) await deduplication.load(stream, head.time);
    if (skipRules.length > 0) await this.rules.grant(skipRules);
    await this.versions.load(head.versions, isNeeded ? () => this.#restoreStore(head, stream.rest()) : undefined);
    await this.openStore(head.index + 1);
    this.index = head.index;
    this.versions.clusterVersion = clusterVersion;
    this.versions.randomKey = head.secret;
    this.identity = head.identity;
    this.#time = head.time;
    this.#sessions = sessions;
    this.deduplication = deduplication;
    this.skips.load(head.index, head);
    this.rules.load(head.index, skipRules);
    this.calls?.submitter.restored(sessions);
    if (isNeeded) this.#replaced(head.index);
    if (isNeeded) this.#options.onLoaded?.(head.versions.stateVersion);
    this.notify();
  }

  async #restoreStore({ index, versions }: SnapshotHead, state: AsyncIterable<Uint8Array>): Promise<void> {
    const { machine, store } = this.#options;
    if (store.durability !== undefined) await this.#options.beforeCopy?.(index, versions.version);
    await store.restore(state);
    this.resumedAt = index;
    this.hasFirstState = false;
    if (store.durability === undefined) return;
    this.#storedIndex = await store.durability.appliedIndex();
    if (this.#storedIndex === index) return;
    throw new Error(
      `machine "${machine.name}" is at index ${this.#storedIndex} after restoring a snapshot of index ${index}: its snapshots must hold the ` +
        "index that transaction() stores, and no later change",
    );
  }

  /** Passes over an activation that has failed on all members. The log does not say so, and a new member must copy the state. */
  skipActivation(index: number): MaybePromise<void> {
    this.resumedAt = Math.max(this.resumedAt, index);
    return this.#inTransaction(index, () => undefined, "command");
  }

  #activate(activation: Activation, origin: Origin): MaybePromise<void> {
    const { index } = origin;
    const failure = this.#options.failedActivations?.()?.[index];
    if (failure === "cancelled") return this.skipActivation(index);
    // A store that was copied from a peer holds the activation already.
    if (failure !== undefined && index > this.#storedIndex)
      throw this.#activationError(activation, index, "the error came before this start");
    const loading = index > this.#storedIndex ? this.versions.loadCode(activation) : undefined;
    if (loading !== undefined) return loading.then(() => this.#activate(activation, origin));
    const before = { ...this.versions.active, clusterVersion: this.versions.clusterVersion };
    const changesState = index > this.#storedIndex && activation.version > before.version;
    if (changesState) {
      this.#expectBundle(activation);
      const opening = this.versions.openStore(activation);
      if (opening !== undefined) return opening.then(() => this.#activate(activation, origin));
    }
    const keepsStore = changesState && before.version === 0 && this.#takesFirstState(activation, index);
    const done = () => {
      this.#formerRelease = undefined;
      this.#notifications.push(() => this.calls?.submitter.activated());
      this.#notifications.push(() => this.#options.onActivated?.(before, index));
      // Other code may give other results to live queries and timers.
      if (changesState || (index > this.#storedIndex && this.versions.bundle !== before.bundle)) this.#replaced(index);
    };
    const migrates = changesState && this.versions.migratesTo(activation.version, activation);
    const revert = this.versions.savepoint();
    // The store may call it again.
    const activate = () => {
      revert();
      return this.versions.activate(activation, changesState && !keepsStore, origin, index > this.journal.last);
    };
    const fail = (error: unknown) => {
      this.#formerRelease = undefined;
      const isOfInitial = before.version === 0 && this.#options.store.durability?.isFatal(error) === false;
      if (isOfInitial && this.versions.bundle !== undefined) throw foundingError(this.versions.bundle, error);
      // An activation that this program cannot begin is no failure of its migration.
      if (!migrates || this.versions.version === before.version) throw error;
      revert();
      throw this.#activationError(activation, index, error);
    };
    let kind: TransactionKind = migrates ? "migration" : "command";
    if (activation.isStepwise && changesState) kind = before.version === 0 ? "bootstrap" : "stepwise";
    let activating: MaybePromise<void>;
    this.#formerRelease = before;
    try {
      activating = this.#inTransaction(index, activate, kind);
    } catch (error) {
      return fail(error);
    }
    return isPromise(activating) ? activating.then(done, fail) : done();
  }

  #expectBundle(release?: MachineVersion): void {
    const { description, isIntact } = this.versions.findMissingBundle(release) ?? {};
    if (description === undefined) return;
    throw new StateNeededError(
      `the log needs ${description}`,
      isIntact ? "then start this member again" : "start this member once with that code",
    );
  }

  #activationError({ version }: Activation, index: number, cause: unknown): ActivationError {
    const { name } = this.#options.machine;
    return new ActivationError(
      index,
      cause instanceof MigrationError ? cause : new MigrationError(name, version, cause),
    );
  }

  /** Runs `apply` in a transaction of its own, if the store is durable, as an activation needs. */
  #inTransaction(index: number, apply: () => MaybePromise<void>, kind: TransactionKind): MaybePromise<void> {
    const { durability } = this.#options.store;
    if (durability === undefined || index <= this.#storedIndex) return apply();
    return transact(durability, index, apply, this.#transactionKind(kind));
  }

  /** Whether this member's store becomes the cluster's first state, when the cluster is founded. */
  #takesFirstState({ firstState }: Activation, index: number): boolean {
    if (firstState === undefined && this.hasFirstState && this.versions.clusterVersion >= ClusterVersion.KEYS) {
      throw new Error(
        "this member has an existing database in machine/, but the cluster was created without it. Either move the " +
          "database away, or create the cluster again with empty directories and start this member first",
      );
    }
    if (firstState !== undefined && (firstState !== this.#options.id || !this.hasFirstState))
      throw new StateNeededError(
        `the cluster began with the database of member ${firstState}`,
        "put it into machine/ there",
      );
    this.hasFirstState = false;
    if (firstState !== undefined) this.resumedAt = index;
    return firstState !== undefined;
  }

  #replaced(index: number): void {
    const { observer, onChange, store } = this.#options;
    this.changedAt = index;
    // A resync may bring another state at the index of the last change.
    this.#notifiedAt = 0;
    this.calls?.watches.replaced();
    // Before the founding, the state is a placeholder.
    if (this.versions.version > 0) observer?.replaced?.(index, store.state, this.versions.machine.version);
    this.#notifications.push(() => onChange()?.(index));
  }

  #command(entry: Entry, index: number): MaybePromise<void> {
    const session = this.#sessions.use(entry.session, this.#time);
    if (session === undefined) return this.#refuse(entry, "evicted");
    session.acknowledge(entry.lowest);
    if (!session.admits(entry.sequence)) return;
    const keep: Keep = (response) => session.keep(entry.sequence, response);
    if (entry.kind !== EntryKind.CLIENT_SESSION && !this.versions.hasCommand(entry.name)) {
      this.#refuse(entry, "withdrawn");
      return keep(null);
    }
    // Also for an entry that the store holds already, because later commands and keys depend on it.
    if (this.rules.isGranted(index, entry.seedLow))
      this.rules.turnOff({ index, seed: entry.seedLow, command: entry.name, bundle: this.versions.bundle ?? NO_CODE });
    if (entry.kind !== EntryKind.COMMAND) return this.#runOnce(entry, index, keep);
    if (index <= this.#storedIndex) return keep(null);
    return this.#run(entry, index, keep);
  }

  #refuse({ sequence, session }: Entry, reason: "evicted" | "withdrawn"): void {
    this.#notifications.push(() => this.calls?.submitter[reason](session, sequence));
  }

  /** Runs a command with a key or a client's session, unless it has come through another member before. */
  #runOnce(entry: Entry, index: number, keepInSession: Keep): MaybePromise<void> {
    const decision = this.deduplication.decide(entry, this.#time, this.versions.clusterVersion, this.#isOff(entry));
    if ("response" in decision) {
      keepInSession(decision.response);
      if (entry.session === this.calls?.submitter.session)
        this.#notifications.push(() =>
          this.calls?.submitter.completed(entry.sequence, decodeOutcome(decision.response)),
        );
      return;
    }
    const keep: Keep = (response) => {
      keepInSession(response);
      decision.keep(response && encodeResponse(response));
    };
    if (index <= this.#storedIndex) return keep(this.responses?.find(index) ?? null);
    const append = ({ response }: Execution) => this.responses?.append(index, encodeResponse(response));
    return this.#run(decision.entry, index, keep, append);
  }

  #isOff({ name }: Entry): boolean {
    return this.rules.isCommandOff(name, this.versions.bundle);
  }

  /** Throws if a request to skip a command has arrived while it ran, because a peer may have skipped it. */
  #expectUnrequested({ name, seedLow }: Entry, index: number): void {
    if (
      !this.rules.isRequested(index, seedLow) ||
      this.versions.bundle === undefined ||
      this.verdictOn(index, seedLow) !== "open"
    )
      return;
    const reason = `command "${name}" at index ${index} has finished after a peer has asked to skip it`;
    throw new StateNeededError(reason, "start this member again");
  }

  #noteIfSlow({ seedLow }: Entry, index: number, ms: number): void {
    const { stalls } = this.#options;
    if (stalls !== undefined && ms >= stalls.limit && this.versions.hasBundles) this.rules.noteSlow(index, seedLow);
  }

  #run(entry: Entry, index: number, keep: Keep, beforeCommit?: (execution: Execution) => void): MaybePromise<void> {
    if (this.skips.has(entry, index) || this.#isOff(entry)) return this.#skip(entry, index, keep, beforeCommit);
    const { machine } = this.versions;
    const { state, durability } = this.#options.store;
    const { name } = entry;
    const handler = handlerOf(machine.commands, name);
    if (this.#options.acceptsEdit?.(name, index, handler !== undefined)) {
      this.journal.ignore(index);
      if (handler === undefined) return keep(null);
    }
    if (handler === undefined) {
      this.#expectBundle();
      this.versions.expectCode();
      const reason = `the log has the command "${name}", which machine "${machine.name}" lacks in this program`;
      throw new StateNeededError(reason, "add it");
    }
    const input = decodeData(entry.body);
    const origin = this.#originOf(entry, index);
    const handlers = this.calls?.handlers;
    let runs = 0;
    let begun = 0;
    const run = (view: unknown) => {
      // A store may run the command again, and the first run may have changed its input.
      const own = runs++ === 0 ? input : decodeData(entry.body);
      begun = handlers?.now() ?? 0;
      try {
        const pin = this.versions.pinOf(origin);
        const context = contextOf(entry, index, origin.time, pin);
        return this.versions.runPinned(pin, () => handler.call(machine.commands, view, own, context));
      } finally {
        if (durability !== undefined) handlers?.took("command", name, handlers.now() - begun);
      }
    };
    this.changedAt = index;
    const seed = this.hasOutcome(entry, index) ? undefined : entry.seedLow;
    const command = { kind: "command", name, index, seed, bundle: this.versions.bundle } as const;
    const watched = (view = state) => this.versions.run(command, () => run(view));
    if (durability === undefined) {
      this.#expectUnrequested(entry, index);
      const execution = executeInMemory(name, watched, state, this.versions);
      // This includes the checksum of the writes, which can take longer than the handler.
      const blockedMs = (handlers?.now() ?? 0) - begun;
      handlers?.took("command", name, blockedMs);
      this.#noteIfSlow(entry, index, blockedMs);
      return this.#complete(entry, index, keep, execution);
    }
    return this.#runDurably(entry, index, keep, watched, durability, (execution) => {
      this.#expectUnrequested(entry, index);
      this.#noteIfSlow(entry, index, (handlers?.now() ?? 0) - begun);
      beforeCommit?.(execution);
    });
  }

  /** Completes a skipped command with its error. A durable store gets the index, as for an entry without a command. */
  #skip(entry: Entry, index: number, keep: Keep, beforeCommit?: (execution: Execution) => void): void {
    // After `metalraft skip --force`, the command has run before, and the later ones now meet another state.
    if (this.skips.has(entry, index) && (this.journal.find(entry, index) ?? SKIPPED) !== SKIPPED)
      this.journal.ignoreFrom(index);
    const execution = skipped(entry.name, index);
    this.changedAt = index;
    beforeCommit?.(execution);
    this.#complete(entry, index, keep, execution);
  }

  #runDurably(
    entry: Entry,
    index: number,
    keep: Keep,
    run: () => unknown,
    durability: Durability,
    beforeCommit?: (execution: Execution) => void,
  ): MaybePromise<void> {
    if (durability.isolation !== undefined) {
      this.#isolatedIndex = index;
      const { isAtomic, rules } = this.versions;
      const command = { entry, index, kind: this.#transactionKind("command"), isAtomic, rules };
      return executeIsolated(command, run, durability, this.journal, beforeCommit).then((execution) =>
        this.#complete(entry, index, keep, execution),
      );
    }
    const complete = (execution: Execution) => {
      beforeCommit?.(execution);
      this.#complete(entry, index, keep, execution);
    };
    const executing = execute(entry, run, durability);
    return isPromise(executing) ? executing.then(complete) : complete(executing);
  }

  #complete(entry: Entry, index: number, keep: Keep, execution: Execution): void {
    const { observer, onChange, store } = this.#options;
    const { checksum, own, response } = execution;
    this.journal.record(entry, index, checksum, this.versions.machine.version === this.versions.version);
    keep(response);
    this.calls?.watches.applied(entry, response);
    // An earlier run has reported the errors that a replay meets.
    if (own !== undefined && "error" in own && index > this.journal.lastAtStart)
      this.calls?.handlers.threw("command", entry.name, own.error);
    if (entry.session === this.calls?.submitter.session)
      this.#notifications.push({ sequence: entry.sequence, execution });
    observer?.applied?.(this.#describe(entry, index, response), store.state);
    const listener = onChange();
    if (listener === undefined) return;
    const command = this.#describe(entry, index, response);
    this.#notifications.push(() => listener(command.index, command));
  }

  #describe(entry: Entry, index: number, response: KeptResponse): AppliedCommand {
    const { name, sequence, session } = entry;
    const origin = this.#originOf(entry, index);
    return {
      index,
      name,
      key: entry.key,
      input: decodeData(entry.body),
      caller: entry.caller && decodeData(entry.caller),
      outcome: decodeOutcome(response),
      version: this.versions.machine.version,
      session,
      sequence,
      context: () => contextOf(entry, index, origin.time, this.versions.pinOf(origin)),
    };
  }
}
