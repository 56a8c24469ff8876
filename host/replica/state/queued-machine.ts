/**
 * The state machine that a replica gives to its node. Entries, queries, snapshots and restorations share one queue, so
 * each sees the state that its position in the log gives it, however long the work before it takes. While the queue is
 * empty, a query of a machine in memory runs at once.
 *
 * All of that work begins in the shared async context. The context is not switched around each handler, because a store's
 * `transaction` may set one for its commands, as ORMs do.
 */

import { SlabAllocator } from "../../base/slab.js";
import { SHARED_CONTEXT } from "../../base/system.js";
import type { TimeSlicer } from "../../base/time-slicer.js";
import { BytePipe, ByteReader } from "../../machine/byte-stream.js";
import type { MaybePromise, StateStore } from "../../machine/machine.js";
import type { EntryPosition, MakesRoom, QueuesWork, SnapshotSink, StateMachine } from "../../traits/machine.js";
import { Batches, type QueuedEntry } from "./batches.js";
import { ClusterVersion } from "./cluster-version.js";
import { isActivation } from "./entry.js";
import type { Interpreter } from "./interpreter.js";

/** The most entries in one item of the queue, and so in one transaction of a durable store. */
const MAX_BATCH = 512;
/** The queued bytes above which the node takes no further entries. */
const MAX_QUEUED_BYTES = 32 << 20;
/** The memory of a queued entry besides its bytes. */
const BYTES_PER_ENTRY = 256;

/** Work in the machine's queue. An error of a task stops the replica. */
type Task = () => MaybePromise<unknown>;

export interface QueuedMachineOptions {
  readonly interpreter: Interpreter;
  readonly store: StateStore;
  readonly slicer: TimeSlicer;
  /** A clock in ms. */
  readonly now: () => number;
  /** Runs once, before the first entry. */
  readonly beforeEntries: Task;
  /** Runs before each activation. */
  readonly beforeActivation: (entry: QueuedEntry) => Promise<void>;
  /** Runs just before an entry whose index a request of METALRAFT_SKIP names. */
  readonly beforeRequested: (entry: QueuedEntry) => Promise<void>;
  readonly tracer: () => EntryTracer | undefined;
  /** Called when an entry could not be applied. Resolves if the state was replaced by one that has the entry. */
  readonly recover: (error: unknown) => Promise<void>;
  /** Called when the machine cannot continue. */
  readonly onFailure: (error: unknown) => void;
  /** Called when the state could not be read for a comparison. */
  readonly onDigestError: (error: unknown) => void;
  /** Called when reading the state for a snapshot or a comparison has failed. */
  readonly onReadError: (error: unknown) => void;
}

/** Applies suspect entries one by one, to find one that ends the process. See faulty-code/replay-tracer.ts. */
export interface EntryTracer {
  /** Whether this entry is to be applied alone, through {@link trace}. */
  covers(index: number): boolean;
  trace(entry: QueuedEntry, apply: () => Promise<void>): Promise<void>;
}

class Abandoned extends Error {
  override readonly name = "AbortError";
}

export class QueuedMachine implements StateMachine<void>, QueuesWork, MakesRoom {
  /** Makes the node check a snapshot before the machine gets it, and pass no entries meanwhile. */
  readonly isLarge = true;
  backlog: Promise<void> | undefined;
  readonly #options: QueuedMachineOptions;
  readonly #batches: Batches;
  /** Allocates the copies of queued entries, because the node reuses its bytes. */
  readonly #copies = new SlabAllocator();
  #seal: "none" | "wanted" | "set" = "none";
  #hasEntries = false;
  #snapshots = 0;
  /** The queued work: tasks, and batches of entries. */
  #queue: (Task | QueuedEntry[])[] = [];
  #queuedBytes = 0;
  /** The last index before the entries that are queued. */
  #queuedAfter = 0;
  /** The total of the past pauses, and the start of the present one. See {@link pausedMs}. */
  #pauses = { ms: 0, since: undefined as number | undefined };
  #endBacklog: (() => void) | undefined;
  #working: Promise<void> | undefined;
  #endWork = () => {};
  #isClosed = false;
  #restoration: BytePipe | undefined;
  /** The restorations that wait for their turn, oldest first. */
  readonly #waitingRestorations = new Set<BytePipe>();
  /** For each stream that has not ended, the function that abandons it. */
  readonly #streams = new Set<() => void>();
  /** For each stream that has begun to read the state, the function that abandons it. */
  readonly #readers = new Set<() => void>();

  constructor(options: QueuedMachineOptions) {
    this.#options = options;
    this.#batches = new Batches(options.interpreter, options.store, options.now);
  }

  /** Whether a snapshot or a comparison reads the state, or waits to do so. */
  get isStreaming(): boolean {
    return this.#streams.size > 0;
  }

  /** Whether a stream has begun to read. It ends without the queue, so a task may wait for that. */
  get isReading(): boolean {
    return this.#readers.size > 0;
  }

  /** Whether a snapshot reads the state, for the disk or for a peer. */
  get isTakingSnapshot(): boolean {
    return this.#snapshots > 0;
  }

  /** The ms so far in which entries had to wait for a snapshot, a comparison, a rehearsal or the like. */
  get pausedMs(): number {
    const { ms, since } = this.#pauses;
    return since === undefined ? ms : ms + this.#options.now() - since;
  }

  /** The index up to which the machine has really applied the log. The node counts an entry as soon as it is queued here. */
  appliedIndex(passedIndex: number): number {
    const { completedIndex } = this.#options.interpreter;
    if (this.isSealed) return Math.min(passedIndex, completedIndex);
    return this.#queuedBytes === 0 ? passedIndex : Math.min(passedIndex, Math.max(this.#queuedAfter, completedIndex));
  }

  get isSealed(): boolean {
    return this.#seal === "set";
  }

  /** Freezes the state: later entries are dropped, and later snapshots fail. */
  seal(): void {
    this.#seal = "set";
  }

  sealAtNextSnapshot(): void {
    this.#seal = "wanted";
  }

  apply(bytes: Uint8Array, { index }: EntryPosition): void {
    if (this.#isClosed || this.isSealed) return;
    const { beforeActivation, beforeEntries } = this.#options;
    if (!this.#hasEntries) this.#push(beforeEntries);
    this.#hasEntries = true;
    const entry = { bytes: this.#copies.copy(bytes), index };
    if (isActivation(bytes)) this.#push(() => beforeActivation(entry));
    const tracer = this.#options.tracer();
    const last = this.#queue.at(-1);
    if (tracer?.covers(index) === true) this.#push(() => tracer.trace(entry, () => this.#applyAll([entry])));
    else if (Array.isArray(last) && last.length < MAX_BATCH) last.push(entry);
    else this.#push([entry]);
    if (this.#queuedBytes === 0) this.#queuedAfter = index - 1;
    this.#queuedBytes += bytes.length + BYTES_PER_ENTRY;
    if (this.#queuedBytes <= MAX_QUEUED_BYTES) return;
    this.backlog ??= new Promise((resolve) => {
      this.#endBacklog = resolve;
    });
  }

  /** Like {@link run}, for a task that is asynchronous with any machine. Resolves as {@link drained} does. */
  exclusively(task: () => Promise<void>): Promise<void> {
    this.#pushPause(task);
    return this.drained();
  }

  /** Runs a task after all earlier work, with the state to itself. It is dropped if the machine is closed first. */
  run(task: Task): void {
    if (this.#isClosed) return;
    if (this.#working === undefined && this.#options.store.durability === undefined)
      void SHARED_CONTEXT.runInAsyncScope(task);
    else this.#push(task);
  }

  /** Resolves after all earlier work, or when the machine is closed. */
  drained(): Promise<void> {
    const working = this.#working;
    return working === undefined
      ? Promise.resolve()
      : Promise.race([working, new Promise<void>((done) => this.run(done))]);
  }

  snapshotStream(): AsyncIterableIterator<Uint8Array> {
    const stream = this.#stream((resume) => this.#readSnapshot(resume));
    if (this.#seal === "wanted") this.seal();
    return stream;
  }

  async *#readSnapshot(resume: () => void): AsyncGenerator<Uint8Array> {
    const { interpreter, store } = this.#options;
    if (this.#snapshots > 0 && store.durability !== undefined && store.durability.isolation === undefined)
      throw new Abandoned("the store is being sent to another member");
    const head = interpreter.snapshotHead();
    this.#snapshots++;
    try {
      const pieces = store.snapshot(resume, interpreter.versions.clusterVersion < ClusterVersion.IRREGULAR_VALUES);
      // The head waits for the first piece, so that commands do not wait for the head's way to the disk or to a peer.
      // It is a generator, and so is empty from then on.
      for await (const piece of pieces) {
        yield* head;
        yield piece;
      }
      yield* head;
    } finally {
      this.#snapshots--;
    }
  }

  get isComparable(): boolean {
    return this.#options.store.comparedState !== undefined;
  }

  /** The state as bytes that members compare. See `RaftNodeOptions.comparedState`. */
  comparedState(): AsyncIterableIterator<Uint8Array> {
    return this.#stream((resume) => this.#readComparedState(resume));
  }

  /** Has the store check its indexes in the background. */
  verifyIndexes(): void {
    const { onReadError, store } = this.#options;
    store.durability?.isolation?.verifyIndexes().catch(onReadError);
  }

  /** Reads the state for a comparison. If it throws, the member takes no part in this comparison. */
  async *#readComparedState(resume: () => void): AsyncGenerator<Uint8Array> {
    const { interpreter, onDigestError, store } = this.#options;
    const { machine, version } = interpreter.versions;
    const isDurable = store.durability !== undefined;
    if (!interpreter.versions.isComparable) throw new Abandoned("this version has no digest");
    // Empty stores would outvote an imported database.
    if (version === 0) throw new Abandoned("the cluster is not founded yet");
    if (interpreter.isAhead) throw new Abandoned("the store is still ahead of the log");
    // A database may not allow a query beside the statements of a snapshot.
    if (isDurable && this.#streams.size > 1) throw new Abandoned("a snapshot is in progress");
    const restoration = this.#restoration;
    try {
      yield* store.comparedState?.(resume, machine.digest) ?? [];
    } catch (error) {
      // After `resume`, a restoration may close the store that is being read.
      if (!this.#isClosed && restoration === this.#restoration) onDigestError(error);
      throw error;
    }
  }

  /** Reads the state as of the call. Later work waits until `read` resumes it. */
  #stream(read: (resume: () => void) => AsyncIterable<Uint8Array> | Uint8Array[]): AsyncIterableIterator<Uint8Array> {
    const [dequeued, pause] = [deferred(), deferred()];
    this.#pushPause(() => {
      if (this.#streams.has(close)) this.#readers.add(close);
      dequeued.resolve();
      return pause.promise;
    });
    const end = () => {
      this.#streams.delete(close);
      this.#readers.delete(close);
      pause.resolve();
    };
    const { isSealed } = this;
    let isDropped = false;
    const expectOpen = (isOpen = true) => {
      if (this.#isClosed || !isOpen) throw new Abandoned("the replica has stopped");
      if (isDropped) throw new Abandoned("the leader's snapshot replaces the state");
    };
    const { onReadError } = this.#options;
    const pieces = (async function* () {
      try {
        await dequeued.promise;
        expectOpen(!isSealed);
        yield* read(pause.resolve);
      } catch (error) {
        onReadError(error);
        throw error;
      } finally {
        end();
      }
    })();
    const abandon = () => SHARED_CONTEXT.runInAsyncScope(() => pieces.return(undefined)).finally(end);
    const close = () => {
      isDropped = true;
      dequeued.resolve();
      abandon().catch(() => undefined);
    };
    this.#streams.add(close);
    if (this.#isClosed) close();
    const next = async () => {
      const result = await SHARED_CONTEXT.runInAsyncScope(() => pieces.next());
      // A closed generator ends as a complete one does.
      expectOpen();
      return result;
    };
    // A generator that has not begun would skip its `finally`.
    const stream = { next, return: abandon, [Symbol.asyncIterator]: () => stream };
    return stream;
  }

  /** Does nothing: the old state stays until the new one is complete, because a restore may be abandoned. */
  vacate(): void {}

  restoring(): SnapshotSink {
    this.abandonRestoration();
    const pipe = new BytePipe();
    this.#restoration = pipe;
    this.#waitingRestorations.add(pipe);
    this.#pushPause(() => this.#restore(pipe));
    return {
      write: (piece) => pipe.write(piece),
      ready: () => pipe.ready(),
      end: () => pipe.end(),
      get isSatisfied() {
        return pipe.isDiscarding;
      },
    };
  }

  /**
   * Loads the leader's snapshot ahead of its turn, because the node stores no entries until then. Call it from a task
   * that may wait for long. Streams that wait are dropped, since they are of an earlier state. Other work stays queued.
   */
  async admitSnapshot(): Promise<void> {
    for (const close of this.#streams) if (!this.#readers.has(close)) close();
    for (const pipe of [...this.#waitingRestorations]) await this.#restore(pipe);
  }

  /** Ends a restoration that the node has given up, because its snapshot is damaged. */
  abandonRestoration(): void {
    this.#restoration?.end(new Abandoned("the snapshot is not complete"));
  }

  /** Drops the queued work, and waits for the work in progress. */
  async close(): Promise<void> {
    this.#stop();
    await this.#working;
  }

  /** Closes the machine without waiting for the work in progress, which must never continue. */
  abandon(): void {
    this.#stop();
    this.#endWork();
  }

  #stop(): void {
    this.#isClosed = true;
    this.#queue = [];
    this.abandonRestoration();
    this.#restoration?.discard();
    for (const close of this.#streams) close();
  }

  async #restore(pipe: BytePipe): Promise<void> {
    if (!this.#waitingRestorations.delete(pipe)) return;
    try {
      const reader = new ByteReader(pipe);
      await this.#options.interpreter.restore(await reader.value(), reader.rest());
    } catch (error) {
      if (!pipe.hasFailed) throw error;
    } finally {
      pipe.discard();
    }
  }

  #pushPause(task: () => Promise<void>): void {
    this.#push(async () => {
      this.#pauses.since = this.#options.now();
      await task();
      this.#pauses = { ms: this.pausedMs, since: undefined };
    });
  }

  #push(work: Task | QueuedEntry[]): void {
    if (this.#isClosed) return;
    this.#queue.push(work);
    this.#working ??= new Promise((resolve) => {
      this.#endWork = resolve;
      void SHARED_CONTEXT.runInAsyncScope(() => this.#work());
    });
  }

  async #work(): Promise<void> {
    const { onFailure, slicer } = this.#options;
    // The node may be in the middle of its flush, with more entries to come.
    await undefined;
    try {
      for (let work = this.#queue.shift(); work !== undefined; work = this.#queue.shift()) {
        await (Array.isArray(work) ? this.#applyAll(work) : work());
        if (this.#queue.length > 0 && !slicer.hasTime()) await slicer.next();
      }
    } catch (error) {
      this.#stop();
      onFailure(error);
    }
    this.#working = undefined;
    this.#endWork();
  }

  async #applyAll(entries: readonly QueuedEntry[]): Promise<void> {
    const { beforeRequested, interpreter, recover, slicer } = this.#options;
    for (let rest = entries; rest.length > 0 && !this.#isClosed; ) {
      if (rest !== entries) await slicer.next();
      const [first] = rest as [QueuedEntry];
      if (interpreter.rules.isRequested(first.index)) await beforeRequested(first);
      const end = rest.findIndex(({ index }, at) => at > 0 && interpreter.rules.isRequested(index));
      try {
        rest = rest.slice(await this.#batches.apply(end < 0 ? rest : rest.slice(0, end)));
      } catch (error) {
        await recover(error);
      }
    }
    for (const { bytes } of entries) this.#queuedBytes -= bytes.length + BYTES_PER_ENTRY;
    if (this.#queuedBytes > MAX_QUEUED_BYTES / 2) return;
    this.backlog = undefined;
    this.#endBacklog?.();
  }
}

function deferred(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = () => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
