/**
 * This node's snapshots: when to take one, which to keep, how followers and the leader exchange them, and how far the
 * log may be compacted. The newest two are kept, and the log back to the older one. If the newest turns out to be
 * damaged, the older one and its log contain the same data.
 *
 * Two snapshots of one index may have different bytes, and no reader may join pieces of both: see `replace`.
 */

import { expectBytes, isBytes, kindOf } from "../../base/checks.js";
import { primed } from "../../base/concatenated.js";
import { describeError, lacksDescriptor, reasonOf } from "../../base/fs-errors.js";
import type { TimeSlicer } from "../../base/time-slicer.js";
import { MemberRole, SnapshotResult, StatusCode } from "../../core/abi.js";
import { statusName } from "../../core/node.js";
import type { KeptSnapshot } from "../../storage/snapshot/image.js";
import type { SnapshotInfo, SnapshotStore, SnapshotWriter } from "../../storage/snapshot/store.js";
import type { EntryPosition, QueuesWork, StateMachine } from "../../traits/machine.js";
import { DamageError, StorageError } from "../../traits/storage.js";
import type { Applier } from "../applier.js";
import type { NodeContext } from "../context.js";
import { type RaftError, SnapshotError } from "../errors.js";
import type { PromiseMonitor } from "../monitors/promise-monitor.js";
import type { SnapshotThresholds } from "../options.js";
import { EVENT_LOOP, type Runtime } from "../runtime.js";
import { isRestorable, needsRoom, type PreparedSnapshot, StatePreparation } from "./loader.js";
import { SnapshotSchedule } from "./policy.js";
import { PREPARING, SnapshotProgress } from "./progress.js";
import { SnapshotReceiver } from "./receiver.js";

/** Bytes of a snapshot that are written at a time. */
const PIECE_BYTES = 1 << 20;
/** Election timeouts for which a node that is being removed waits for the commit of that change, to take a snapshot. */
const REMOVAL_TIMEOUTS = 3;

/** The response to a chunk that is not accepted. */
const CHUNK_REFUSED = 1;
/** The hint for when the newest snapshot turns out to be damaged while it is sent to a follower. */
const DAMAGE_HINT =
  "Start the node again: it will use the previous snapshot and the log after that one. If that is impossible, it says what to do";

export interface SnapshotsOptions {
  readonly store: SnapshotStore | undefined;
  readonly machine: StateMachine<unknown> & Partial<QueuesWork>;
  readonly thresholds: SnapshotThresholds;
  /** Term of the entry at an index of the log, undefined if it is not known now. */
  readonly termAt: (index: number) => number | undefined;
  readonly applier: Pick<Applier<unknown>, "isAt" | "replaced" | "resume" | "suspend">;
  /** Called when a snapshot replaced the commands up to this entry, which are then not applied here. */
  readonly onCovered: (last: EntryPosition) => void;
  /**
   * Called when the snapshot of this index is damaged.
   * @returns whether it will be replaced
   */
  readonly onDamage: (error: DamageError, index: number) => boolean;
  /** Whether followers must wait for another leader's snapshot, because this node's state may be wrong. */
  readonly withholdsState: () => boolean;
  readonly promises: PromiseMonitor;
  readonly runtime?: Runtime;
  /** Spreads the reading and writing of snapshots over several ticks. */
  readonly slicer: TimeSlicer;
}

interface Demand {
  readonly resolve: (info: SnapshotInfo) => void;
  readonly reject: (error: RaftError) => void;
}

export class Snapshots {
  readonly #context: NodeContext;
  readonly #options: SnapshotsOptions;
  readonly #receiver: SnapshotReceiver | undefined;
  readonly #schedule: SnapshotSchedule;
  /** The snapshot that the core knows. */
  #newest: KeptSnapshot | undefined;
  /** A snapshot that the core does not know yet. It is told when no follower is catching up any more. */
  #untold: KeptSnapshot | undefined;
  /** The index of the previous snapshot, 0 if there is none. The log is kept back to here. */
  #older = 0;
  /** Index of a snapshot that replaced the log, until storage has been told. */
  #installed = 0;
  /** Where the log ended at the start. Until all of it is applied, no snapshot is taken by itself: that would delay the start. */
  #found = 0;
  /** Indexes of all snapshots in the store. */
  #stored = new Set<number>();
  /** Resolves when all removals that were begun have ended. They run one after the other. */
  #removals = Promise.resolve();
  /** The index of the node's own snapshot, while it is being written. */
  #writing: number | undefined;
  /** The index of a stored snapshot whose bytes may change at any moment. */
  #replacing: number | undefined;
  #edition: number;
  /** The last snapshot from which this node has sent a chunk, and the term in which it did. */
  #sent = { index: 0, inTerm: 0 };
  #demands: Demand[] = [];
  #cancelExpiry: (() => void) | undefined;
  /** Resolves when the snapshot that is being taken is done with. */
  #taking: Promise<void> | undefined;
  /** Whether the next snapshot is to replace all others; and the snapshot in progress that does so. */
  #wantsRenewal = false;
  #renewal: KeptSnapshot | undefined;
  /** The progress reporter, while a snapshot from the leader is received or loaded. */
  #progress: SnapshotProgress | undefined;
  #isClosed = false;
  #warnedOfNoStore = false;
  /** Whether the machine lacks `snapshot()`, and the notice about that is still due. */
  #lacksMethod: boolean;

  constructor(context: NodeContext, options: SnapshotsOptions) {
    this.#context = context;
    this.#options = options;
    this.#edition = context.core.plan.incarnation ?? 0;
    this.#schedule = new SnapshotSchedule(options.thresholds);
    const { machine, store } = options;
    this.#lacksMethod = store !== undefined && !takesSnapshots(machine);
    if (store === undefined) return;
    this.#receiver = new SnapshotReceiver(context, store, {
      prepare: (info) => this.#prepareReceived(store, info),
      install: (image) => this.#install(store, image),
      discard: (index) => this.#removeUnneeded(store, index),
    });
  }

  /** The snapshot that the core knows. */
  get newest(): KeptSnapshot | undefined {
    return this.#newest;
  }

  /** The indexes of the snapshots that the node relies on. */
  get kept(): number[] {
    return [...new Set([this.#untold?.index ?? 0, this.#newest?.index ?? 0, this.#older])].filter((index) => index > 0);
  }

  /** Whether no snapshot is being taken or received. */
  get isIdle(): boolean {
    return this.#taking === undefined && this.#receiver?.isIdle !== false;
  }

  /** Describes, for operators, a snapshot that is being taken, received or loaded; undefined if there is none. */
  get activity(): string | undefined {
    return this.#receiver?.activity ?? (this.#taking === undefined ? undefined : PREPARING);
  }

  /** A number that changes with each start, and whenever a stored snapshot has been replaced. */
  get edition(): number {
    return this.#edition;
  }

  /** Whether the snapshot of this index still has the bytes that it had in an edition. */
  isUnchanged(index: number, edition = this.#edition): boolean {
    return index !== this.#replacing && edition === this.#edition;
  }

  /**
   * Commits a snapshot that takes the place of one of the same index, and makes the readers of that one start again.
   * A peer's repair notices the new edition. A follower knows only the index, but drops its chunks in a new term.
   */
  async replace(writer: SnapshotWriter, index: number): Promise<SnapshotInfo> {
    const { core } = this.#context;
    let info: SnapshotInfo | undefined;
    this.#replacing = index;
    try {
      info = await writer.commit();
      return info;
    } finally {
      // A commit that fails may have replaced the file, too.
      info ??= await this.#options.store?.info?.(index).catch(() => undefined);
      if (this.#newest?.index === index) this.#newest = { ...this.#newest, ...info };
      if (this.#untold?.index === index) this.#untold = { ...this.#untold, ...info };
      this.#replacing = undefined;
      this.#edition++;
      if (this.#sent.index === index && this.#sent.inTerm === core.term)
        this.#context.input(() => core.endTerm(this.#context.now()));
    }
  }

  /** Like {@link demand}, but the snapshot is always written anew, and no older snapshot or entry is kept: they may be damaged. */
  renew(): Promise<SnapshotInfo> {
    this.#wantsRenewal = this.#checkTake() === undefined;
    return this.demand();
  }

  /** Reads a stored snapshot back, so that the state machine can load it. A machine that has applied its last entry keeps its state. */
  async prepare(index: number, applied: number): Promise<PreparedSnapshot> {
    const { store } = this.#options;
    if (store === undefined) throw new SnapshotError("the node has no snapshot store");
    const preparation = this.#preparation(store);
    if (index > applied) return preparation.prepare(index);
    const { bytes, term } = (await store.info?.(index)) ?? (await store.load(index));
    return { ...(await preparation.check({ index, term, bytes })), adopt: () => undefined };
  }

  /** Forgets the snapshots before the core restarts, as a repair may replace them. Call it only if {@link isIdle}. */
  reset(): void {
    const error = new SnapshotError("no snapshot can be taken: the node repairs its disk");
    for (const { reject } of this.#demands.splice(0)) reject(error);
    this.#newest = undefined;
    this.#untold = undefined;
    this.#older = 0;
    this.#installed = 0;
    this.#wantsRenewal = false;
  }

  /** Records what recovery found; `grown` bytes of entries follow it. */
  recovered(newest: KeptSnapshot | undefined, stored: readonly number[], grown: number): void {
    if (newest !== undefined) this.#adopt(newest, newest.index);
    this.#found = this.#context.core.last;
    // A damaged snapshot, or one that its log does not reach, cannot serve as a fallback.
    this.#stored = new Set(stored);
    this.#schedule.starts(this.#older, grown, this.#context.now());
  }

  /** Records that this many bytes of entries were appended. */
  appended(bytes: number): void {
    this.#schedule.appended(bytes, this.#context.now());
  }

  /** How far storage may compact the log when the core allows `index`. */
  compaction(index: number): number {
    if (index === this.#installed) {
      this.#installed = 0;
      return index;
    }
    return Math.min(index, this.#older);
  }

  /** Takes a snapshot of the current state. One in progress serves everybody who asked before it began. */
  demand(): Promise<SnapshotInfo> {
    const problem = this.#checkTake();
    if (problem !== undefined) return Promise.reject(new SnapshotError(`no snapshot can be taken: ${problem}`));
    return new Promise((resolve, reject) => {
      this.#demands.push({ resolve, reject });
      this.#context.input(() => StatusCode.OK);
    });
  }

  /** After a flush: starts a snapshot if one is due. */
  settle(): void {
    this.#receiver?.settle();
    this.#reportProgress();
    if (this.#lacksMethod) this.#tellOfMissingMethod();
    if (this.#untold !== undefined && !this.#isHeldBack(this.#untold)) {
      this.#context.input(() => this.#tell());
      if (this.#options.store !== undefined) void this.#removeOthers(this.#options.store);
    }
    if (this.#taking !== undefined || (this.#demands.length === 0 && !this.#isDue())) return;
    const { core } = this.#context;
    if (!this.#options.applier.isAt(core.applied)) return;
    // The log has caught up with a leader's snapshot, whose file must stay as it is until it is loaded.
    if (this.#receiver?.isFinishing(core.applied) === true) return;
    this.#expireIfRemoved();
    // A snapshot begins with the configuration as of its index, and the current one has not been applied yet.
    if (core.configurationIndex > core.applied) return;
    const demands = this.#demands;
    if (core.applied === (this.#untold?.index ?? core.snapshotIndex) && !this.#wantsRenewal) {
      this.#demands = [];
      for (const demand of demands) this.#respondToPresent(demand);
      return;
    }
    const term = this.#options.termAt(core.applied);
    const { store } = this.#options;
    if (term === undefined || store === undefined) return;
    this.#demands = [];
    this.#schedule.begins(core.applied);
    this.#taking = this.#take(store, core.applied, term)
      .then(
        (info) => {
          for (const { resolve } of demands) resolve(info);
        },
        (error: unknown) => {
          const reason = `a snapshot could not be taken: ${describeError(error)}`;
          for (const { reject } of demands) reject(new SnapshotError(reason, { cause: error }));
          if (this.#context.running) this.#notice(reason);
        },
      )
      .finally(() => {
        this.#taking = undefined;
        // Others may have asked for one meanwhile.
        this.#context.input(() => StatusCode.OK);
      });
  }

  /** Gets bytes of a snapshot ready to be read without waiting for the disk: see {@link SnapshotStore.prefetch}. */
  prefetch(index: number, offset: number, length: number): Promise<void> | undefined {
    return this.#options.store?.prefetch?.(index, offset, length);
  }

  /** Handles the core's effect that reads a piece of the newest snapshot for a follower. */
  readChunk(index: number, offset: number, into: Uint8Array, witness: boolean): number {
    const { store } = this.#options;
    const newest = this.#newest;
    if (newest === undefined || store === undefined || newest.index !== index) return SnapshotResult.FAILED;
    if (!witness) {
      if (!this.isUnchanged(index) || this.#options.withholdsState()) return SnapshotResult.LATER;
      this.#sent = { index, inTerm: this.#context.core.term };
      return readFrom(store, index, offset, into, this.#options.onDamage);
    }
    const piece = newest.configuration.subarray(offset, offset + into.length);
    into.set(piece);
    return piece.length;
  }

  /** Handles the core's effect that writes a chunk from the leader. Returns 0 if it was accepted. */
  writeChunk(index: number, term: number, offset: number, bytes: Uint8Array, last: boolean): number {
    const takes = isRestorable(this.#options.machine) || this.#isWitness();
    if (this.#receiver !== undefined && takes) return this.#receiver.write(index, term, offset, bytes, last);
    if (!this.#warnedOfNoStore) {
      const lacks = takes ? "the node has no snapshot store" : "the state machine cannot be restored from one";
      this.#notice(`this node needs the leader's snapshot of index ${index} but cannot accept it: ${lacks}`);
    }
    this.#warnedOfNoStore = true;
    return CHUNK_REFUSED;
  }

  /** Rejects the pending requests for a snapshot, and closes the store. */
  async close(error: RaftError): Promise<void> {
    this.#isClosed = true;
    for (const { reject } of this.#demands.splice(0)) reject(error);
    this.#cancelExpiry?.();
    await this.#receiver?.abort();
    await this.#removals;
    await this.#options.store?.close();
  }

  /** Limits the wait for a configuration that removes this node, because nobody may tell it of the commit. */
  #expireIfRemoved(): void {
    const { core, id } = this.#context;
    const isWaiting = () =>
      core.configurationIndex > core.commit && (core.rolesOf(id) & (MemberRole.VOTER | MemberRole.LEARNER)) === 0;
    if (!isWaiting()) return;
    const { runtime = EVENT_LOOP } = this.#options;
    this.#cancelExpiry ??= runtime.after(REMOVAL_TIMEOUTS * core.plan.electionTimeout, () => {
      this.#cancelExpiry = undefined;
      const error = new SnapshotError("no snapshot can be taken: the node is being removed. Take one on a member");
      if (isWaiting()) for (const { reject } of this.#demands.splice(0)) reject(error);
    });
  }

  #reportProgress(): void {
    const activity = this.#receiver?.activity;
    if (activity === undefined) this.#progress = undefined;
    else if (this.#progress === undefined) this.#progress = new SnapshotProgress(this.#context);
    else this.#progress.report(activity);
  }

  #checkTake(): string | undefined {
    if (this.#options.store === undefined) return "the node has no snapshot store";
    if (!takesSnapshots(this.#options.machine) && !this.#isWitness()) return "the state machine does not support it";
    if (!this.#context.running) return "the node is not running";
    // A snapshot begins with the configuration; without one it could never be read.
    if (this.#context.core.members === 0) return "the node does not know any members yet";
    return undefined;
  }

  #isDue(): boolean {
    if (this.#untold !== undefined || this.#checkTake() !== undefined) return false;
    const { applied } = this.#context.core;
    return applied >= this.#found && this.#schedule.isDue(applied, this.#newest?.bytes ?? 0, this.#context.now());
  }

  #respondToPresent({ reject, resolve }: Demand): void {
    const present = this.#untold ?? this.#newest;
    if (present === undefined) reject(new SnapshotError("no snapshot can be taken: nothing has been applied yet"));
    else resolve({ index: present.index, term: present.term, bytes: present.bytes });
  }

  #isHeldBack(snapshot: KeptSnapshot): boolean {
    if (snapshot === this.#renewal) return false;
    const { index } = snapshot;
    return this.#schedule.isHeldBack(this.#context.core, index, this.#newest?.bytes ?? 0, this.#context.now());
  }

  /** Tells the core of the snapshot that it does not know yet, unless that is held back. Called as an input. */
  #tell(): number {
    const untold = this.#untold;
    if (untold === undefined || this.#isHeldBack(untold)) return StatusCode.OK;
    this.#untold = undefined;
    const { core } = this.#context;
    const isRenewal = untold === this.#renewal;
    core.keepEntries(isRenewal ? 0 : this.#schedule.entriesToKeep(core, this.#newest?.bytes ?? 0));
    const status = core.snapshot(untold.index, untold.term, untold.configuration);
    // A renewal may have the index that the core knows already.
    if (status !== StatusCode.OK && !(isRenewal && untold.index === core.snapshotIndex)) return status;
    this.#adopt(untold, isRenewal ? untold.index : (this.#newest?.index ?? 0));
    this.#schedule.told();
    return status;
  }

  /** Takes a snapshot. It contains the state as of `index`, although the node continues while it is written. */
  async #take(store: SnapshotStore, index: number, term: number): Promise<SnapshotInfo> {
    const { core } = this.#context;
    const { configuration } = core;
    const isRenewal = this.#wantsRenewal;
    this.#wantsRenewal = false;
    const { machine, slicer } = this.#options;
    const stream = this.#isWitness() ? undefined : machine.snapshotStream?.();
    const state = stream ?? primed(this.#isWitness() ? [] : piecesOf(machine.snapshot?.()));
    let writer: SnapshotWriter | undefined;
    this.#writing = index;
    let info: SnapshotInfo;
    try {
      writer = store.begin({ index, term });
      await writer.write(configuration);
      for await (const piece of state) {
        expectBytes("a piece of the state machine's snapshot", piece);
        // The log would be removed, and nothing could replace it.
        if (piece.length > 0 && !isRestorable(machine)) {
          throw new TypeError("the state machine has no method restore() to load it again");
        }
        // A piece without bytes took time, too.
        for (let at = 0; at === 0 || at < piece.length; at += PIECE_BYTES) {
          await writer.write(piece.subarray(at, at + PIECE_BYTES));
          if (!slicer.hasTime()) await slicer.next();
          if (!this.#context.running) throw new Error("the node was stopped");
        }
      }
      info = await (this.kept.includes(index) ? this.replace(writer, index) : writer.commit());
    } catch (error) {
      this.#writing = undefined;
      await state.return?.();
      await writer?.abort();
      // The snapshot may have got its name before it was durable.
      await this.#removeUnneeded(store, index);
      throw error;
    }
    this.#writing = undefined;
    this.#stored.add(index);
    this.#untold = { ...info, configuration };
    this.#renewal = isRenewal ? this.#untold : undefined;
    const status = this.#context.input(() => this.#tell());
    // A newer one may have come from the leader meanwhile; then this one is useless.
    if (status !== undefined && status < 0) throw new Error(`the core refused it: ${statusName(status)}`);
    if (status !== undefined) await this.#removeOthers(store);
    // A node that has stopped may still have the older snapshots and entries, which its next start could fall back on.
    if (isRenewal && !this.#context.running) throw new Error("the node was stopped");
    return info;
  }

  #preparation(store: SnapshotStore): StatePreparation {
    const { machine, promises, runtime, slicer } = this.#options;
    return new StatePreparation(store, machine, slicer, this.#context.id, promises, () => !this.#isClosed, runtime);
  }

  /**
   * Reads a snapshot from the leader back. Usually the old state stays until the core has taken the snapshot. A large one is replaced
   * before that, so that memory holds only one of them. That is right whatever the core does, because a snapshot has only committed entries.
   */
  async #prepareReceived(store: SnapshotStore, info: SnapshotInfo): Promise<PreparedSnapshot> {
    const { applier, machine, onCovered } = this.#options;
    const preparation = this.#preparation(store);
    if (!needsRoom(machine)) return preparation.prepare(info.index, info);
    // Without the old state, the node could not go on if it were damaged.
    const checked = { ...(await preparation.check(info)), adopt: () => undefined };
    // This node's own snapshot holds on to the old state.
    while (this.#taking !== undefined) await this.#taking;
    const { core, running } = this.#context;
    if (!running || info.index <= core.applied) return checked;
    applier.suspend(info.index, core.applied);
    onCovered(info);
    try {
      machine.vacate();
      (await preparation.prepare(info.index, info)).adopt();
    } catch (error) {
      this.#cannotRestore(info.index, error);
      throw error;
    }
    applier.resume();
    return checked;
  }

  #cannotRestore(index: number, error: unknown): void {
    this.#context.fail(`the state machine cannot be restored from the leader's snapshot of index ${index}`, error);
  }

  /**
   * Installs a leader's durable snapshot, as an input. It replaces the state, unless the log has caught up by itself.
   */
  #install(store: SnapshotStore, snapshot: PreparedSnapshot): number {
    const { index, term, configuration } = snapshot;
    const { core } = this.#context;
    const { applier, onCovered } = this.#options;
    this.#stored.add(index);
    // The log may have caught up while it was written; then it counts like a snapshot of this node's own.
    const isAhead = index > core.applied;
    const status = core.snapshot(index, term, configuration);
    if (status === StatusCode.OK && !isAhead) this.#adopt(snapshot, this.#newest?.index ?? 0);
    else if (status === StatusCode.OK) {
      this.#adopt(snapshot, index);
      this.#installed = index;
      this.#schedule.starts(index, 0, this.#context.now());
      applier.replaced();
      onCovered({ index, term });
      try {
        if (!this.#isWitness()) snapshot.adopt();
      } catch (error) {
        this.#cannotRestore(index, error);
        return StatusCode.STOPPED;
      }
    }
    void this.#removeOthers(store);
    return status;
  }

  /** Makes a snapshot the newest. Only these fields are kept: a prepared snapshot would keep its state in memory. */
  #adopt({ bytes, configuration, index, term }: KeptSnapshot, older: number): void {
    this.#older = older;
    this.#newest = { index, term, bytes, configuration };
  }

  /** Removes all snapshots but the newest two. */
  async #removeOthers(store: SnapshotStore): Promise<void> {
    await Promise.all([...this.#stored].map((index) => this.#removeUnneeded(store, index)));
  }

  /** Removes what the store has under this index, complete or not, unless the log relies on it: a valid one may have
   * arrived in another way. If something cannot be removed, it is tried again with the others. Never rejects. */
  #removeUnneeded(store: SnapshotStore, index: number): Promise<void> {
    this.#stored.add(index);
    if (!this.#isClosed) this.#removals = this.#removals.then(() => this.#remove(store, index));
    return this.#removals;
  }

  async #remove(store: SnapshotStore, index: number): Promise<void> {
    if (index === this.#newest?.index || index === this.#older || index === this.#untold?.index) return;
    // The log may be about to rely on it.
    if (index === this.#writing || this.#receiver?.isFinishing(index) === true) return;
    try {
      if (this.#stored.delete(index)) await store.remove(index);
    } catch (error) {
      this.#stored.add(index);
      if (this.#context.running) this.#notice(`a snapshot could not be removed: ${reasonOf(error)}`);
    }
  }

  /** Emits a notice that the machine lacks `snapshot()`, once the node is known to be a member and no witness. */
  #tellOfMissingMethod(): void {
    const { core, id } = this.#context;
    if (core.rolesOf(id) === 0) return;
    this.#lacksMethod = false;
    if (this.#isWitness()) return;
    const message =
      "the state machine has no method snapshot(), so no snapshots are taken, and the log grows forever: give it snapshot() and " +
      "restore()";
    this.#context.notice({ kind: "machine-without-snapshot", message });
  }

  #isWitness(): boolean {
    const { core, id } = this.#context;
    return (core.rolesOf(id) & MemberRole.WITNESS) !== 0;
  }

  #notice(message: string): void {
    this.#context.notice({ kind: "snapshot-failed", message });
  }
}

function takesSnapshots(machine: SnapshotsOptions["machine"]): boolean {
  return machine.snapshot !== undefined || machine.snapshotStream !== undefined;
}

/**
 * Reads a piece of a snapshot.
 * @throws {StorageError} that says what to do if it is damaged
 */
function readFrom(
  store: SnapshotStore,
  index: number,
  offset: number,
  into: Uint8Array,
  onDamage: SnapshotsOptions["onDamage"],
): number {
  try {
    return store.read(index, offset, into);
  } catch (error) {
    if (error instanceof DamageError && onDamage(error, index)) return SnapshotResult.LATER;
    if (lacksDescriptor(error)) return SnapshotResult.LATER;
    // If the system failed to read it, the error already says what to do.
    if (!(error instanceof StorageError) || error.cause !== undefined) throw error;
    throw new StorageError(`${error.message}. ${DAMAGE_HINT}.`, error.file, error.offset);
  }
}

/**
 * The result of a state machine's `snapshot()`, as pieces. An empty state is one of no bytes, never nothing.
 * @throws {TypeError} if it is something else
 */
function piecesOf(state: unknown): Iterable<Uint8Array> {
  if (isBytes(state)) return [state];
  if (typeof state === "object" && state !== null && Symbol.iterator in state) return state as Iterable<Uint8Array>;
  throw new TypeError(
    `the state machine's snapshot() returned ${kindOf(state)}: return a Uint8Array, or an iterable of several`,
  );
}
