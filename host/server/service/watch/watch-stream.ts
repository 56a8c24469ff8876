/**
 * The watches of one client, as one sequence of messages: see {@link WatchStream}. A message is, in this order of precedence, the next
 * fragment of a batch, a control message, the next batch of a watch that has events, or progress.
 */

import { type MemoryBudget, Reservation } from "../../../base/memory-budget.js";
import { isInstance } from "../../../base/realms.js";
import { sleep } from "../../../base/runtime.js";
import type { StoreError } from "../../../kv/errors.js";
import type { KeySpace } from "../../../kv/key-space.js";
import type { Header, KeyRange } from "../../../kv/types.js";
import type { ServerRuntime } from "../../../port/runtime.js";
import type { Permit } from "../../auth/access-control.js";
import { memoryBusy } from "../limits.js";
import { isEmptyRange, Watch } from "./watch.js";
import { Batch, fragmentEnd } from "./watch-batch.js";
import type { WatchHub } from "./watch-hub.js";
import { Queue } from "./watch-queue.js";
import type { WatchMessage, WatchRejection, WatchRequest, WatchStream } from "./watch-types.js";

/** A message with this many events counts as slow to write. */
const MANY_EVENTS = 100;
/** How many watches learn of their progress, or end with their stream, before the time is checked. */
const WATCHES_PER_STEP = 50;
/** How many messages with the same events are taken at once. */
const MAX_ALIKE = 256;
/** The id in a message for all watches. */
const ALL = -1;
/** The revision of a watch that is canceled as compacted when it is first read. */
const BEFORE_ALL_HISTORY = -1;
/** Bytes of memory for a watch without its keys, for a control message, and for an event without its key and values. */
const WATCH_BYTES = 400;
const CONTROL_BYTES = 200;
const EVENT_BYTES = 128;
/** The pause before a long batch is read again after there was no memory for it, in ms. */
const MEMORY_RETRY_MS = 200;

type EventsMessage = WatchMessage & { readonly kind: "events" };

export interface WatchStreamOptions {
  readonly hub: WatchHub;
  readonly runtime: Pick<ServerRuntime, "after" | "turns">;
  readonly budget: MemoryBudget;
  readonly space: () => KeySpace;
  readonly header: (revision: number) => Header;
  /** Why nothing can be watched; undefined if it can. */
  readonly checkWatchable: () => string | undefined;
  /** Whether this client may watch a range. Rejects with a {@link StoreError} if not. */
  readonly allow: (range: KeyRange) => Permit | Promise<Permit>;
  /** The error if the client may no longer watch a range; undefined if it still may. */
  readonly forbids: (permit: Permit, range: KeyRange) => StoreError | undefined;
  readonly onClose: (stream: KeyWatchStream) => void;
}

export class KeyWatchStream implements WatchStream {
  readonly #options: WatchStreamOptions;
  readonly #watches = new Map<number, Watch>();
  /** Watches that wait for permission. */
  readonly #authorizing = new Set<number>();
  /** Messages that are ready without reading the history. */
  readonly #ready: WatchMessage[] = [];
  /** Watches that may have events, in the order in which they are served. */
  readonly #unsynced = new Queue<Watch>();
  /** The events that the first unsynced watch has read so far, if it needs several ticks. */
  #batch: Batch | undefined;
  /** The batch whose fragments are being sent, and how many of its events have been sent. */
  #fragments: { readonly message: EventsMessage; sent: number } | undefined;
  /** The memory of a long batch, until its last message is handed out. */
  readonly #reservation: Reservation;
  #lacksMemory = false;
  /** Whether the last message had many events: a client that catches up gets one after the other. */
  #wasLong = false;
  #nextId = 0;
  #wantsProgress = false;
  #isClosed = false;
  /** Ends the wait of `next`. */
  #resume: (() => void) | undefined;

  constructor(options: WatchStreamOptions) {
    this.#options = options;
    this.#reservation = new Reservation(options.budget);
  }

  create(request: WatchRequest): void {
    if (this.#isClosed) return;
    const id = request.id ?? this.#freeId();
    const problem = this.#checkRequest(id, request);
    if (problem !== undefined) {
      this.#queueControl({ kind: "canceled", id, ...problem, header: this.#header() });
      return;
    }
    const own = copyOf(request);
    const allowed = this.#options.allow(own);
    if (!isInstance(allowed, Promise)) {
      this.#begin(id, own, allowed);
      return;
    }
    this.#authorizing.add(id);
    allowed.then(
      (permit) => {
        if (this.#authorizing.delete(id) && !this.#isClosed) this.#begin(id, own, permit);
      },
      (error: StoreError) => {
        if (this.#authorizing.delete(id)) this.#refuse(id, error);
      },
    );
  }

  cancel(id: number): void {
    const watch = this.#watches.get(id);
    if (watch !== undefined) this.#drop(watch);
    else if (!this.#authorizing.delete(id)) return;
    this.#queueControl({ kind: "canceled", id, header: this.#header() });
  }

  /** Ends the watches that the changed auth store no longer allows. */
  endForbidden(): void {
    for (const watch of [...this.#watches.values()]) {
      const { permit, request } = watch;
      const error = permit === undefined ? undefined : this.#options.forbids(permit, request);
      if (error === undefined) continue;
      this.#drop(watch);
      this.#queueControl({ kind: "canceled", id: watch.id, error, header: this.#header() });
    }
  }

  requestProgress(): void {
    this.#wantsProgress = true;
    this.#wake();
  }

  /** Reports the progress of all watches that request it, have nothing to read, and had no events since the last call. */
  async notifyProgress(): Promise<void> {
    const { header, hub, space } = this.#options;
    const { turns: slicer } = this.#options.runtime;
    if (!hub.catchUp()) return;
    let count = 0;
    for (const watch of this.#watches.values()) {
      if (++count % WATCHES_PER_STEP === 0 && !slicer.hasTime()) {
        await slicer.next();
        if (!hub.catchUp()) return;
      }
      const { revision } = space();
      const isSynced = !watch.isUnsynced && watch.from <= revision + 1;
      if (watch.request.progressNotify === true && isSynced && !watch.hadEvents) {
        this.#queueControl({ kind: "progress", id: watch.id, header: header(revision) });
      }
      watch.hadEvents = false;
    }
  }

  async next(): Promise<WatchMessage | undefined> {
    const { runtime, space } = this.#options;
    const { turns: slicer } = runtime;
    while (!this.#isClosed) {
      if (this.#wasLong) {
        this.#wasLong = false;
        if (!slicer.hasTime()) {
          await slicer.next();
          continue;
        }
      }
      // Without keys, a watch would find no events, and pass over them. It is woken when they are back.
      const waits = this.#unsynced.first !== undefined && space().isVacant;
      const message = this.#nextFragment() ?? this.#nextControl() ?? (waits ? undefined : this.#read());
      if (message !== undefined) return message;
      if (waits) {
        await this.#woken();
      } else if (this.#lacksMemory) {
        this.#lacksMemory = false;
        await sleep(runtime, MEMORY_RETRY_MS);
      } else if (this.#batch !== undefined) {
        if (!slicer.hasTime()) await slicer.next();
      } else if (this.#wantsProgress) {
        const progress = await this.#progress();
        if (progress !== undefined) return progress;
      } else {
        await this.#woken();
      }
    }
    return undefined;
  }

  alike(message: WatchMessage): number[] {
    const ids = [message.id];
    // A watch must not get events before the message that it was created.
    if (message.kind !== "events" || message.fragment || this.#ready.length > 0 || this.#isClosed) return ids;
    const space = this.#options.space();
    for (
      let watch = this.#unsynced.first;
      watch !== undefined && ids.length < MAX_ALIKE;
      watch = this.#unsynced.first
    ) {
      const batch = this.#options.hub.shared(watch);
      if (batch?.events !== message.events) break;
      batch.pass(watch, space);
      this.#requeue(watch);
      watch.hadEvents = true;
      ids.push(watch.id);
    }
    return ids;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#fragments = undefined;
    this.#reservation.release();
    while (this.#nextControl() !== undefined);
    void this.#endWatches();
    this.#options.onClose(this);
    this.#wake();
  }

  /** Ends all watches, in time slices: a stream may have thousands, and many streams may end together. */
  async #endWatches(): Promise<void> {
    const { turns: slicer } = this.#options.runtime;
    let count = 0;
    for (const watch of this.#watches.values()) {
      if (count++ % WATCHES_PER_STEP === 0 && !slicer.hasTime()) await slicer.next();
      this.#drop(watch);
    }
  }

  #header(): Header {
    return this.#options.header(this.#options.space().revision);
  }

  #begin(id: number, request: WatchRequest, permit: Permit): void {
    const { budget, hub, space } = this.#options;
    if (!budget.tryTake(bytesOf(request), true)) {
      this.#refuse(id, memoryBusy());
      return;
    }
    const { startRevision = 0 } = request;
    const start = startRevision > 0 ? startRevision : space().revision + 1;
    // Retained history is not for a new watch: after an import, its revision may be that of another cluster.
    const from = start < space().compacted ? BEFORE_ALL_HISTORY : start;
    const watch = new Watch(id, request, from, this.#markUnsynced);
    this.#watches.set(id, watch);
    watch.permit = permit;
    hub.add(watch);
    this.#markUnsynced(watch);
    this.#queueControl({ kind: "created", id, header: this.#header() });
  }

  #refuse(id: number, error: StoreError): void {
    this.#queueControl({
      kind: "canceled",
      id,
      problem: "not allowed",
      reason: error.message,
      error,
      header: this.#header(),
    });
  }

  #checkRequest(id: number, request: WatchRequest): { problem: WatchRejection; reason: string } | undefined {
    if (this.#watches.has(id) || this.#authorizing.has(id)) {
      return { problem: "duplicate id", reason: `there is a watch ${id} on this stream already` };
    }
    if ((request.startRevision ?? 0) < 0) return { problem: "negative revision", reason: "no revision is below 1" };
    if (isEmptyRange(request)) return { problem: "empty range", reason: "the range ends before it begins" };
    const reason = this.#options.checkWatchable();
    return reason === undefined ? undefined : { problem: "not capable", reason };
  }

  #freeId(): number {
    while (this.#watches.has(this.#nextId) || this.#authorizing.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #woken(): Promise<void> {
    return new Promise((resolve) => {
      this.#resume = resolve;
    });
  }

  /** Ends the wait of `next`, only once: Node reports each further call of a `resolve`, which is slow. */
  #wake(): void {
    this.#resume?.();
    this.#resume = undefined;
  }

  /** Queues a control message. A client that asks for more of them than there is memory for, and reads none, loses its stream. */
  #queueControl(message: WatchMessage): void {
    if (this.#isClosed) return;
    if (this.#options.budget.tryTake(CONTROL_BYTES, this.#ready.length > 0)) this.#ready.push(message);
    else this.close();
    this.#wake();
  }

  #nextControl(): WatchMessage | undefined {
    const message = this.#ready.shift();
    if (message !== undefined) this.#options.budget.give(CONTROL_BYTES);
    return message;
  }

  /** The next fragment of the current batch. Nothing may come in between: clients assemble one at a time. */
  #nextFragment(): WatchMessage | undefined {
    const fragments = this.#fragments;
    if (fragments === undefined) return undefined;
    const { message, sent } = fragments;
    fragments.sent = fragmentEnd(message.events, sent);
    const isLast = fragments.sent === message.events.length;
    if (isLast) {
      this.#fragments = undefined;
      this.#reservation.release();
    }
    this.#wasLong = fragments.sent - sent >= MANY_EVENTS;
    if (isLast && sent === 0) return message;
    return { ...message, events: message.events.slice(sent, fragments.sent), fragment: !isLast };
  }

  readonly #markUnsynced = (watch: Watch): void => {
    this.#unsynced.add(watch.inStream);
    this.#wake();
  };

  #drop(watch: Watch): void {
    if (this.#watches.delete(watch.id)) this.#options.budget.give(bytesOf(watch.request));
    watch.inStream.leave();
    if (this.#batch?.watch === watch) {
      this.#batch = undefined;
      this.#reservation.release();
    }
    this.#options.hub.remove(watch);
  }

  async #progress(): Promise<WatchMessage | undefined> {
    while (!this.#options.hub.catchUp()) await this.#options.runtime.turns.next();
    if (this.#unsynced.first !== undefined) return undefined;
    this.#wantsProgress = false;
    const header = this.#header();
    // A client resumes after this revision. On a member that lags, it may be before the start of a watch: as in etcd, nothing is said.
    for (const { from } of this.#watches.values()) if (from > header.revision + 1) return undefined;
    return { kind: "progress", id: ALL, header };
  }

  /** Reads for the watches that lag, until there is a message. If a batch remains, it continues in another tick. */
  #read(): WatchMessage | undefined {
    for (let watch = this.#unsynced.first; watch !== undefined; watch = this.#unsynced.first) {
      const message = this.#readFor(watch);
      if (this.#batch !== undefined) return undefined;
      this.#requeue(watch);
      if (message !== undefined || this.#lacksMemory) return message;
    }
    return undefined;
  }

  /** Moves a watch that has more to read to the end of the queue, so that the others go first. */
  #requeue(watch: Watch): void {
    watch.inStream.leave();
    if (watch.isUnsynced && this.#watches.get(watch.id) === watch) this.#unsynced.add(watch.inStream);
  }

  #readFor(watch: Watch): WatchMessage | undefined {
    const { header, hub } = this.#options;
    const space = this.#options.space();
    const { compacted, retained, revision } = space;
    if (watch.from < retained) {
      // Events that were read before the compaction are dropped, too: clients take the header's revision, or that of
      // the last event, as the end of what they have seen.
      this.#drop(watch);
      return { kind: "canceled", id: watch.id, compactRevision: compacted, header: header(revision) };
    }
    const shared = this.#batch === undefined ? hub.shared(watch) : undefined;
    const batch = shared ?? this.#batch ?? new Batch(watch, hub);
    if (shared !== undefined) {
      if (!this.#reserve(batch)) return undefined;
      shared.pass(watch, space);
    } else if (!this.#fill(batch, space)) {
      return undefined;
    }
    const { events } = batch;
    if (events.length === 0) return undefined;
    watch.hadEvents = true;
    batch.header ??= header(batch.revision);
    const message = { kind: "events", id: watch.id, events, fragment: false, header: batch.header } as const;
    if (watch.request.fragment === true) {
      this.#fragments = { message, sent: 0 };
      return this.#nextFragment();
    }
    // From here on, the protocol accounts for the message.
    this.#reservation.release();
    this.#wasLong = events.length >= MANY_EVENTS;
    return message;
  }

  /**
   * Reads one step of a batch. Other work runs between two steps, a compaction too.
   * @returns whether the batch is complete
   */
  #fill(batch: Batch, space: KeySpace): boolean {
    this.#batch = undefined;
    if (!this.#reserve(batch)) {
      batch.abandon();
      return false;
    }
    const isComplete = batch.read(space);
    if (isComplete) this.#options.hub.share(batch);
    else this.#batch = batch;
    return isComplete;
  }

  /** @returns whether there is memory for the events of a batch */
  #reserve({ events, isLong }: Batch): boolean {
    this.#lacksMemory = isLong && !this.#reservation.resize(events.length * EVENT_BYTES);
    return !this.#lacksMemory;
  }
}

function bytesOf({ end, key }: WatchRequest): number {
  return WATCH_BYTES + 2 * (key.length + (end?.length ?? 0));
}

function copyOf(request: WatchRequest): WatchRequest {
  const { end, key } = request;
  return { ...request, key: new Uint8Array(key), end: end === undefined ? undefined : new Uint8Array(end) };
}
