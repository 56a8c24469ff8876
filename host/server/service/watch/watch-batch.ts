/** A batch: the events of whole revisions for one watch. Watches of one range that continue at the same revision share it. */

import type { KeySpace } from "../../../kv/key-space.js";
import type { Position } from "../../../kv/mvcc/key-history.js";
import type { Address } from "../../../kv/mvcc/record-log.js";
import type { Header } from "../../../kv/types.js";
import { goTo, type Watch } from "./watch.js";
import type { WatchEvent } from "./watch-types.js";

/** With this many events, or bytes of them, a batch ends at the end of the revision; a fragment ends at once. */
const MESSAGE_EVENTS = 1000;
const MESSAGE_BYTES = 1 << 20;
/** How many changes are read in one step. */
const CHANGES_PER_STEP = 250;

/** The part of the watch hub that a batch uses. */
export interface EventSource {
  /**
   * The event for a record.
   * @param previous the record before it; 0 if there is none, or if it is not wanted
   */
  event(space: KeySpace, address: Address, previous: Address): WatchEvent;
  /** Marks a watch as having read all changes. From now on, it is woken when there is something to read. */
  markSynced(watch: Watch): void;
}

export class Batch {
  readonly events: WatchEvent[] = [];
  /** The store's revision up to which it has read. */
  revision = 0;
  /** The response header, made by the first watch that sends the events. */
  header: Header | undefined;
  /** The watch's position before this batch, and after it. */
  readonly #begin: Pick<Watch, "from" | "taken">;
  #next: Pick<Watch, "from" | "taken" | "position">;
  #space: KeySpace | undefined;
  #retained = 0;
  #bytes = 0;
  #last = 0;

  constructor(
    readonly watch: Watch,
    private readonly source: EventSource,
  ) {
    const { from, position, taken } = watch;
    this.#begin = { from, taken };
    this.#next = { from, taken, position };
  }

  /**
   * Reads more events into the batch, for a short time.
   * @returns whether the message is complete
   */
  read(space: KeySpace): boolean {
    const { watch } = this;
    const { history } = space;
    const { log } = history;
    this.revision = space.revision;
    const position = watch.position ?? positionOf(watch, space);
    let isComplete = true;
    let left = CHANGES_PER_STEP;
    let isAtEnd = true;
    if (position !== undefined) {
      watch.position = history.follow(position, (address) => {
        const revision = space.shown(log.revision(address));
        isAtEnd = false;
        isComplete = this.#isFull(revision);
        if (isComplete || left-- === 0) return false;
        isAtEnd = true;
        if (revision > watch.from) goTo(watch, revision);
        watch.taken++;
        this.#take(space, address, revision);
        return true;
      });
    }
    const end = watch.position;
    if (isAtEnd) {
      goTo(watch, Math.max(watch.from, space.revision + 1));
      this.source.markSynced(watch);
    }
    this.#space = space;
    this.#retained = space.retained;
    this.#next = { from: watch.from, taken: watch.taken, position: end };
    return isAtEnd || isComplete;
  }

  /** Whether one revision has made this batch much longer than usual. */
  get isLong(): boolean {
    return this.events.length > 2 * MESSAGE_EVENTS;
  }

  /** Gives up an incomplete batch: the watch reads its events again later. */
  abandon(): void {
    goTo(this.watch, this.#begin.from);
    // After a full batch, a watch is still in the revision that it has sent.
    this.watch.taken = this.#begin.taken;
  }

  /** Whether a watch is further on after this batch than before it. */
  get advances(): boolean {
    return this.#next.from > this.#begin.from || this.#next.taken > this.#begin.taken;
  }

  /** Whether a watch would read exactly this batch next, and so can share it. */
  suits({ from, group, taken, filters }: Watch, space: KeySpace): boolean {
    const isThere = from === this.#begin.from && taken === this.#begin.taken && space === this.#space;
    return isThere && space.retained === this.#retained && group === this.watch.group && filters === this.watch.filters;
  }

  /** Advances a watch past this batch, as if it had read the events itself. */
  pass(watch: Watch, { revision }: KeySpace): void {
    const { from, position, taken } = this.#next;
    goTo(watch, from);
    watch.taken = taken;
    if (from > revision) this.source.markSynced(watch);
    else watch.position = position;
  }

  /** Whether the message ends before a change of this revision. */
  #isFull(revision: number): boolean {
    if (this.events.length < MESSAGE_EVENTS && this.#bytes < MESSAGE_BYTES) return false;
    if (revision === this.#last) return false;
    this.revision = this.#last;
    return true;
  }

  #take(space: KeySpace, address: Address, revision: number): void {
    const { end, request } = this.watch;
    const { log } = space.history;
    if (log.compareKey(request.key, address) > 0) return;
    if (end !== undefined && log.compareKey(end, address) <= 0) return;
    const isDeletion = log.version(address) === 0;
    if (isDeletion ? request.noDelete : request.noPut) return;
    // The state before the compacted revision cannot be read. Kubernetes takes a missing previous value as the sign to list again.
    const previous = request.prevKv === true && revision > space.retained ? space.history.before(address) : 0;
    this.events.push(this.source.event(space, address, previous));
    this.#bytes += log.dataBytes(address) + (previous === 0 ? 0 : log.dataBytes(previous));
    this.#last = revision;
  }
}

/** Where the fragment ends that begins with the event at `from`. */
export function fragmentEnd(events: readonly WatchEvent[], from: number): number {
  const last = Math.min(events.length, from + MESSAGE_EVENTS);
  let end = from;
  for (let bytes = 0; end < last && bytes < MESSAGE_BYTES; end++) {
    const { kv, prevKv } = events[end] as WatchEvent;
    bytes += kv.dataBytes + (prevKv?.dataBytes ?? 0);
  }
  return end;
}

/** The position at which a watch continues; undefined if nothing was ever written. */
function positionOf({ from, taken }: Watch, space: KeySpace): Position | undefined {
  const { history } = space;
  const first = history.position(space.change(from));
  if (first === undefined || taken === 0) return first;
  let left = taken;
  return history.follow(first, () => left-- > 0);
}
