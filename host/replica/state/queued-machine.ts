/**
 * The state machine that a replica gives to its node. Entries, queries, snapshots and restorations share one queue, so
 * each sees the state that its position in the log gives it, however long the work before it takes. While the queue is
 * empty, a machine in memory skips it.
 */

import { FieldWriter } from "../../base/bytes.js";
import type { TimeSlicer } from "../../base/time-slicer.js";
import { BytePipe, ByteReader } from "../../machine/byte-stream.js";
import { isPromise, type MaybePromise, type StateStore } from "../../machine/machine.js";
import type { EntryPosition, MakesRoom, QueuesWork, SnapshotSink, StateMachine } from "../../traits/machine.js";
import type { Interpreter } from "./interpreter.js";

/** Entries in one step, which is one transaction of a durable store. */
const MAX_BATCH = 512;
/** Above this, the node takes no further entries. */
const MAX_QUEUED_BYTES = 32 << 20;
/** The memory of a queued entry besides its bytes. */
const BYTES_PER_ENTRY = 256;

interface QueuedEntry {
  readonly bytes: Uint8Array;
  readonly index: number;
}

/** An error of a task stops the replica. */
type Task = () => MaybePromise<unknown>;

export interface QueuedMachineOptions {
  readonly interpreter: Interpreter;
  readonly store: StateStore;
  readonly slicer: TimeSlicer;
  /** The machine cannot continue. */
  readonly onFailure: (error: unknown) => void;
  /** The digest of a durable store has failed. */
  readonly onDigestError: (error: unknown) => void;
}

class Abandoned extends Error {
  override readonly name = "AbortError";
}

export class QueuedMachine implements StateMachine<void>, QueuesWork, MakesRoom {
  /** The node then checks a snapshot before the machine gets it, and passes no entries meanwhile. */
  readonly isLarge = true;
  backlog: Promise<void> | undefined;
  readonly #options: QueuedMachineOptions;
  /** Tasks, and batches of entries. */
  #queue: (Task | QueuedEntry[])[] = [];
  #queuedBytes = 0;
  #endBacklog: (() => void) | undefined;
  #working: Promise<void> | undefined;
  #isClosed = false;
  #restoration: BytePipe | undefined;
  /** For each stream that has not ended, the function that abandons it. */
  readonly #streams = new Set<() => void>();

  constructor(options: QueuedMachineOptions) {
    this.#options = options;
  }

  apply(bytes: Uint8Array, { index }: EntryPosition): void {
    const { interpreter, store } = this.#options;
    if (this.#isClosed) return;
    if (this.#working === undefined && store.durability === undefined) {
      void interpreter.apply(bytes, index);
      interpreter.notify();
      return;
    }
    const entry = { bytes: new Uint8Array(bytes), index };
    const last = this.#queue.at(-1);
    if (Array.isArray(last) && last.length < MAX_BATCH) last.push(entry);
    else this.#push([entry]);
    this.#queuedBytes += bytes.length + BYTES_PER_ENTRY;
    if (this.#queuedBytes <= MAX_QUEUED_BYTES) return;
    this.backlog ??= new Promise((resolve) => {
      this.#endBacklog = resolve;
    });
  }

  /** Runs a task after all earlier work, with the state to itself. It is dropped if the machine is closed first. */
  run(task: Task): void {
    if (this.#isClosed) return;
    if (this.#working === undefined && this.#options.store.durability === undefined) void task();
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
    const { interpreter, store } = this.#options;
    return this.#stream(async function* (resume) {
      const head = new FieldWriter();
      head.value(interpreter.snapshotHead());
      yield head.finish();
      yield* store.snapshot(resume);
    });
  }

  get isComparable(): boolean {
    return this.#options.store.comparedState !== undefined;
  }

  /** See `RaftNodeOptions.comparedState`. */
  comparedState(): AsyncIterableIterator<Uint8Array> {
    return this.#stream((resume) => this.#readComparedState(resume));
  }

  /** With an error, the member takes no part in this comparison. */
  async *#readComparedState(resume: () => void): AsyncGenerator<Uint8Array> {
    const { interpreter, onDigestError, store } = this.#options;
    const { machine, version } = interpreter.versions;
    const isDurable = store.durability !== undefined;
    if (machine.version !== version) throw new Abandoned("this version stands in for another");
    if (interpreter.index < interpreter.storedIndex) throw new Abandoned("the store is still ahead of the log");
    // A database may not allow a query beside the statements of a snapshot.
    if (isDurable && this.#streams.size > 1) throw new Abandoned("a snapshot is in progress");
    const restoration = this.#restoration;
    try {
      yield* store.comparedState?.(resume) ?? [];
    } catch (error) {
      // After `resume`, a restoration may close the store that is being read.
      if (isDurable && !this.#isClosed && restoration === this.#restoration) onDigestError(error);
      throw error;
    }
  }

  /** Reads the state as of the call. Later work waits until `read` resumes it. */
  #stream(read: (resume: () => void) => AsyncIterable<Uint8Array> | Uint8Array[]): AsyncIterableIterator<Uint8Array> {
    const [dequeued, pause] = [deferred(), deferred()];
    this.#push(() => {
      dequeued.resolve();
      return pause.promise;
    });
    const end = () => {
      this.#streams.delete(close);
      pause.resolve();
    };
    const isClosed = () => this.#isClosed;
    const pieces = (async function* () {
      try {
        await dequeued.promise;
        if (isClosed()) throw new Abandoned("the replica has stopped");
        yield* read(pause.resolve);
      } finally {
        end();
      }
    })();
    const abandon = () => pieces.return(undefined).finally(end);
    const close = () => {
      dequeued.resolve();
      abandon().catch(() => undefined);
    };
    this.#streams.add(close);
    // A generator that has not begun would skip its `finally`.
    return { next: () => pieces.next(), return: abandon, [Symbol.asyncIterator]: () => pieces };
  }

  /** The old state stays until the new one is complete: a restoration may be abandoned. */
  vacate(): void {}

  restoring(): SnapshotSink {
    this.abandonRestoration();
    const pipe = new BytePipe();
    this.#restoration = pipe;
    this.#push(() => this.#restore(pipe));
    return {
      write: (piece) => pipe.write(piece),
      ready: () => pipe.ready(),
      end: () => pipe.end(),
      get isSatisfied() {
        return pipe.isDiscarding;
      },
    };
  }

  /** Ends a restoration that the node has given up, because its snapshot is damaged. */
  abandonRestoration(): void {
    this.#restoration?.end(new Abandoned("the snapshot is not complete"));
  }

  /** Drops the queued work, and waits for the work in progress. */
  async close(): Promise<void> {
    this.#stop();
    for (const close of this.#streams) close();
    await this.#working;
  }

  #stop(): void {
    this.#isClosed = true;
    this.#queue = [];
    this.abandonRestoration();
    this.#restoration?.discard();
  }

  async #restore(pipe: BytePipe): Promise<void> {
    try {
      const reader = new ByteReader(pipe);
      await this.#options.interpreter.restore(await reader.value(), reader.rest());
    } catch (error) {
      if (!pipe.hasFailed) throw error;
    } finally {
      pipe.discard();
    }
  }

  #push(work: Task | QueuedEntry[]): void {
    if (this.#isClosed) return;
    this.#queue.push(work);
    this.#working ??= this.#work();
  }

  async #work(): Promise<void> {
    const { onFailure, slicer } = this.#options;
    // The node may be in the middle of its flush, with more entries to come.
    await undefined;
    try {
      for (let work = this.#queue.shift(); work !== undefined; work = this.#queue.shift()) {
        await (Array.isArray(work) ? this.#applyBatch(work) : work());
        if (this.#queue.length > 0 && !slicer.hasTime()) await slicer.next();
      }
    } catch (error) {
      this.#stop();
      onFailure(error);
    }
    this.#working = undefined;
  }

  async #applyBatch(batch: readonly QueuedEntry[]): Promise<void> {
    const { interpreter, store } = this.#options;
    const { index } = batch.at(-1) as QueuedEntry;
    if (store.durability === undefined || index <= interpreter.storedIndex) await this.#applyFrom(batch, 0);
    else {
      let calls = 0;
      let isComplete = false;
      await store.durability.transaction(index, () => {
        if (++calls > 1) throw new Error("transaction() of the machine must call apply() only once");
        return this.#applyFrom(batch, 0, () => {
          isComplete = true;
        });
      });
      if (!isComplete || calls > 1)
        throw new Error("transaction() of the machine must call apply() once, wait for it, and pass its errors on");
    }
    interpreter.notify();
    for (const { bytes } of batch) this.#queuedBytes -= bytes.length + BYTES_PER_ENTRY;
    if (this.#queuedBytes > MAX_QUEUED_BYTES / 2) return;
    this.backlog = undefined;
    this.#endBacklog?.();
  }

  /** Synchronous as long as the commands are. */
  #applyFrom(batch: readonly QueuedEntry[], start: number, done?: () => void): MaybePromise<void> {
    for (let at = start; at < batch.length; at++) {
      const { bytes, index } = batch[at] as QueuedEntry;
      const applying = this.#options.interpreter.apply(bytes, index);
      if (isPromise(applying)) return applying.then(() => this.#applyFrom(batch, at + 1, done));
    }
    done?.();
  }
}

function deferred(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = () => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
