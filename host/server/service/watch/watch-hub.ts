/**
 * The watch hub, where a watch gets its events. It finds the watches that a change concerns, and gives each the position in the
 * history from which to read. Events are not queued, and an idle watch costs nothing. Many watches are notified in several steps.
 */

import type { KeySpace } from "../../../kv/key-space.js";
import type { Position } from "../../../kv/mvcc/key-history.js";
import type { Address } from "../../../kv/mvcc/record-log.js";
import { RangeIndex } from "./range-index.js";
import { type Group, goTo, type Watch } from "./watch.js";
import type { Batch, EventSource } from "./watch-batch.js";
import { Queue } from "./watch-queue.js";
import type { WatchEvent } from "./watch-types.js";

/** How many times a change is compared with a range in one step. */
const CHECKS_PER_STEP = 2000;
/** How many watches are told of events in one step: each will send a message before the next one. */
const WATCHES_PER_STEP = 256;
/** How many events, and how many batches, are cached so that watches can share them. */
const SHARED_EVENTS = 1024;
const SHARED_BATCHES = 16;

export interface WatchHubOptions {
  /** The keys; replaced when a snapshot is restored. */
  readonly space: () => KeySpace;
  /** Calls a function in a later tick. */
  readonly later: (action: () => void) => void;
  /** Calls the next step when the watches that were told have sent their messages. */
  readonly next: (action: () => void) => void;
}

export class WatchHub implements EventSource {
  readonly #options: WatchHubOptions;
  /** The groups of watches of single keys, and of ranges, by the key or range. */
  readonly #single = new Map<string, Group>();
  readonly #ranges = new Map<string, Group>();
  readonly #index = new RangeIndex<Group>();
  /** How many more checks the present step may make. */
  #checks = 0;
  readonly #events = new Map<string, WatchEvent>();
  /** The latest batches, which other watches of the same range can reuse. */
  readonly #batches: Batch[] = [];
  #size = 0;
  /** All changes up to this revision have been checked. */
  #seen = 0;
  #position: Position | undefined;
  /** The change that was checked last, and where its revision begins. */
  #change = 0;
  #revisionAt: Position | undefined;
  #pin: ReturnType<KeySpace["history"]["pin"]> | undefined;
  /** The retained revision that the watches were last checked against, and the watches still to check. */
  #retained = 0;
  #unchecked: Iterator<Watch, undefined> | undefined;
  #isDue = false;
  /** Watches that have to learn that a snapshot replaced the keys. */
  #toWake: Watch[] = [];

  constructor(options: WatchHubOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#size;
  }

  add(watch: Watch): void {
    if (this.#size === 0) this.#begin();
    this.#size++;
    const groups = this.#groupsOf(watch);
    const name = nameOf(watch);
    const group = groups.get(name) ?? newGroup(watch);
    if (group.watches.size === 0 && groups === this.#ranges) this.#index.add(group);
    group.watches.add(watch);
    groups.set(name, group);
    watch.join(group);
  }

  remove(watch: Watch): void {
    const { group } = watch;
    if (group === undefined) return;
    group.watches.delete(watch);
    watch.group = undefined;
    watch.isUnsynced = true;
    watch.inGroup.leave();
    if (group.watches.size === 0) {
      this.#groupsOf(watch).delete(nameOf(watch));
      this.#index.delete(group);
    }
    this.#size--;
    if (this.#size === 0) this.#reset();
  }

  markSynced(watch: Watch): void {
    const { group } = watch;
    if (group === undefined) return;
    if (watch.isUnsynced) keepSynced(group, watch);
    watch.isUnsynced = false;
  }

  /** The next batch for a watch, if another watch has just read it. */
  shared(watch: Watch): Batch | undefined {
    const space = this.#options.space();
    return this.#batches.find((batch) => batch.suits(watch, space));
  }

  /**
   * Offers a complete batch to the other watches of its range. A batch that read no change is not offered: a watch that took it would
   * stay where it is, and take it again for ever once the store has a later revision.
   */
  share(batch: Batch): void {
    if (!batch.advances) return;
    if (batch.watch.group?.watches.size === 1) return;
    // The budget does not count these, so they are at most one long batch.
    if (batch.isLong) this.#batches.length = 0;
    if (this.#batches.length === SHARED_BATCHES) this.#batches.pop();
    this.#batches.unshift(batch);
  }

  /** Schedules a scan for new changes. Call this when keys may have changed. */
  changed(): void {
    this.#scheduleScan(this.#options.later);
  }

  #scheduleScan(call: WatchHubOptions["later"]): void {
    if (this.#size === 0 || this.#isDue) return;
    this.#isDue = true;
    call(() => {
      this.#isDue = false;
      this.#scan();
    });
  }

  /** A snapshot replaced the keys: every watch continues at its revision, if that still exists. */
  restored(): void {
    if (this.#size === 0) return;
    const seen = this.#seen;
    this.#reset();
    this.#begin();
    for (const group of [...this.#single.values(), ...this.#ranges.values()]) {
      for (const watch of group.watches) {
        watch.inGroup.leave();
        watch.position = undefined;
        if (!watch.isUnsynced) goTo(watch, Math.max(watch.from, seen + 1));
        watch.isUnsynced = true;
        this.#toWake.push(watch);
      }
    }
    this.changed();
  }

  event(space: KeySpace, address: Address, previous: Address): WatchEvent {
    const { log } = space.history;
    // Another record, of a later revision, may get the same address.
    const name = `${previous === 0 ? "-" : "+"}${address} ${log.revision(address)}`;
    const known = this.#events.get(name);
    if (known !== undefined) return known;
    const kv = space.keyValue(address);
    const prevKv = previous === 0 ? undefined : space.keyValue(previous);
    const event: WatchEvent = { kind: kv.version === 0 ? "delete" : "put", kv, prevKv };
    if (this.#events.size >= SHARED_EVENTS) this.#events.clear();
    this.#events.set(name, event);
    return event;
  }

  /** Starts scanning at the current revision, for the first watch. That watch reads earlier changes itself. */
  #begin(): void {
    const space = this.#options.space();
    const { history } = space;
    this.#seen = space.revision;
    this.#retained = space.retained;
    this.#position = history.position(history.revision + 1);
    this.#pin = history.pin(history.revision);
  }

  #reset(): void {
    this.#pin?.end();
    this.#pin = undefined;
    this.#position = undefined;
    this.#revisionAt = undefined;
    this.#change = 0;
    this.#toWake = [];
    this.#unchecked = undefined;
    this.#forget();
  }

  /** Clears the cached events and batches, which would keep memory that the store has freed. */
  #forget(): void {
    this.#events.clear();
    this.#batches.length = 0;
  }

  /**
   * Checks new changes, for a short time.
   * @returns whether it has checked all: then every watch that does not lag has received all events
   */
  catchUp(): boolean {
    if (this.#size === 0) return true;
    this.#scan();
    return this.#seen >= this.#options.space().revision && this.#toWake.length === 0;
  }

  #scan(): void {
    if (this.#size === 0) return;
    const space = this.#options.space();
    const { history } = space;
    let watches = this.#wakeAfterSnapshot(WATCHES_PER_STEP);
    this.#forget();
    this.#releaseCompacted(space);
    this.#position ??= history.position(space.change(this.#seen) + 1);
    if (this.#position === undefined) return;
    this.#checks = CHECKS_PER_STEP;
    let seen = history.revision;
    this.#position = history.follow(this.#position, (address, position) => {
      const change = history.log.revision(address);
      if (change !== this.#change) this.#revisionAt = position;
      this.#change = change;
      if (this.#checks > 0) {
        watches = this.#notify(space, address, this.#revisionAt ?? position, watches);
        if (watches > 0) return true;
      }
      // The next step begins with this change again.
      seen = change - 1;
      return false;
    });
    this.#seen = space.shown(seen);
    if (this.#pin !== undefined) this.#pin.revision = seen;
    if (seen < history.revision) this.#scheduleScan(this.#options.next);
  }

  /**
   * Releases the positions of watches that a compaction has overtaken. Such a watch ends when its client reads, but the
   * client may never do that, and the position would keep all later changes in memory.
   */
  #releaseCompacted({ retained }: KeySpace): void {
    if (this.#unchecked === undefined) {
      if (retained <= this.#retained) return;
      this.#retained = retained;
      this.#unchecked = this.#watches();
    }
    for (let left = CHECKS_PER_STEP; left > 0; left--) {
      const watch = this.#unchecked.next().value;
      if (watch === undefined) {
        this.#unchecked = undefined;
        break;
      }
      if (watch.from < retained) watch.position = undefined;
    }
    if (this.#unchecked !== undefined || retained > this.#retained) this.#scheduleScan(this.#options.next);
  }

  *#watches(): Generator<Watch, undefined> {
    for (const groups of [this.#single, this.#ranges]) {
      for (const { watches } of groups.values()) yield* watches;
    }
    return undefined;
  }

  /**
   * Tells up to `max` watches that a snapshot replaced the keys.
   * @returns how many more could be told
   */
  #wakeAfterSnapshot(max: number): number {
    let left = max;
    for (; left > 0 && this.#toWake.length > 0; left--) {
      const watch = this.#toWake.pop() as Watch;
      if (watch.group !== undefined) watch.wake(watch);
    }
    if (this.#toWake.length > 0) this.#scheduleScan(this.#options.next);
    return left;
  }

  /**
   * Tells up to `max` watches of a change, whose revision begins at a position.
   * @returns how many more could be told
   */
  #notify(space: KeySpace, address: Address, begin: Position, max: number): number {
    const { log } = space.history;
    const revision = space.shown(log.revision(address));
    const key = Buffer.from(log.peekKey(address)).toString("latin1");
    const single = this.#single.get(key);
    let left = single === undefined ? max : wake(single, begin, revision, max);
    this.#checks -= 1 + this.#index.probes;
    for (const group of this.#index.candidates(key)) {
      this.#checks--;
      if (!hasWatchFor(group, revision) || log.compareKey(group.key, address) > 0) continue;
      if (group.end === undefined || log.compareKey(group.end, address) > 0) left = wake(group, begin, revision, left);
    }
    return left;
  }

  #groupsOf({ request }: Watch): Map<string, Group> {
    return request.end === undefined ? this.#single : this.#ranges;
  }
}

function newGroup({ end, request }: Watch): Group {
  return {
    range: request,
    key: request.key,
    end,
    watches: new Set(),
    synced: new Queue(),
    due: new Queue(),
    from: Number.POSITIVE_INFINITY,
  };
}

/** Whether there may be a watch in the group that has to be told of a change of this revision. */
function hasWatchFor({ due, from }: Group, revision: number): boolean {
  return due.first !== undefined || from <= revision;
}

/**
 * Tells up to `max` watches that there is something to read.
 * @returns how many more could be told
 */
function wake(group: Group, begin: Position, revision: number, max: number): number {
  let left = max;
  while (left > 0 && hasWatchFor(group, revision)) {
    const watch = group.due.first;
    watch?.inGroup.leave();
    if (watch === undefined) {
      [group.due, group.synced] = [group.synced, group.due];
      group.from = Number.POSITIVE_INFINITY;
    } else if (revision < watch.from) {
      keepSynced(group, watch);
    } else {
      left--;
      watch.isUnsynced = true;
      goTo(watch, revision);
      watch.position = begin;
      watch.wake(watch);
    }
  }
  return left;
}

function keepSynced(group: Group, watch: Watch): void {
  group.synced.add(watch.inGroup);
  group.from = Math.min(group.from, watch.from);
}

function nameOf({ end, request }: Watch): string {
  const key = Buffer.from(request.key).toString("latin1");
  if (request.end === undefined) return key;
  return `${request.key.length} ${key}${end === undefined ? "" : Buffer.from(end).toString("latin1")}`;
}
