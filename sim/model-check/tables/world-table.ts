/**
 * The table of all worlds found, in the order of their discovery, shared by all workers. A world is a few words. Its
 * key comes first: the numbers of the node states, and the committed log. Then come the number of each node's set of
 * messages in flight, and the remaining budgets. Words are compared in full, not by fingerprints.
 *
 * Only uncovered worlds are kept. A world covers another if it has the same key, at least the same messages in flight,
 * and at least the same budgets: it can do everything that the other can. Worlds with one key form a chain, which is
 * changed under one of many locks.
 */

import type { MessageSets } from "../messages.js";
import { coversBudget } from "../world.js";
import { hashWords, MemoryExhausted, mix } from "./shared-table.js";

/** The buffers that the workers share. */
export interface WorldBuffers {
  readonly control: SharedArrayBuffer;
  readonly worlds: SharedArrayBuffer;
  readonly parents: SharedArrayBuffer;
  readonly chains: SharedArrayBuffer;
  readonly depths: SharedArrayBuffer;
  readonly covered: SharedArrayBuffer;
  readonly slots: SharedArrayBuffer;
  readonly locks: SharedArrayBuffer;
}

/** The parent of the first world. */
export const NO_PARENT = -1;

const COUNT = 0;
/** Marks a state that another one covers, which is reached in as few steps. */
const COVERED = 1;
/** Marks a state that another one covers, which is reached in more steps. */
const OVERTAKEN = 2;
/** The highest depth that is recorded. */
const MAX_DEPTH = 0xffff;
/** The number of locks, which must be a power of two. */
const LOCKS = 1024;
/** How long to sleep for a lock before looking again, in ms. */
const LOCK_WAIT = 1;

/** Bytes that a world of `width` words takes, its share of the hash table included. */
export function bytesOfWorld(width: number): number {
  return 4 * (width + 2 + 3) + 3;
}

/** Reserves a table for worlds of `width` words. */
export function reserveWorlds(capacity: number, width: number): WorldBuffers {
  const slots = 2 ** Math.ceil(Math.log2(capacity * 1.5));
  return {
    control: new SharedArrayBuffer(4),
    worlds: new SharedArrayBuffer(capacity * width * 4),
    parents: new SharedArrayBuffer(capacity * 4),
    chains: new SharedArrayBuffer(capacity * 4),
    depths: new SharedArrayBuffer(capacity * 2),
    covered: new SharedArrayBuffer(capacity),
    slots: new SharedArrayBuffer(slots * 4),
    locks: new SharedArrayBuffer(LOCKS * 4),
  };
}

export class WorldTable {
  readonly words: Int32Array;
  readonly #control: Int32Array;
  readonly #parents: Int32Array;
  /** The next world with the same key, plus 1. */
  readonly #chains: Int32Array;
  /** The length of the path on which each world was found. */
  readonly #depths: Uint16Array;
  /** COVERED or OVERTAKEN for a world that another one covers. */
  readonly #covered: Uint8Array;
  /** The first world of a chain, plus 1. */
  readonly #slots: Int32Array;
  readonly #locks: Int32Array;
  readonly #mask: number;

  constructor(
    buffers: WorldBuffers,
    readonly nodes: number,
    readonly width: number,
    readonly sets: MessageSets,
  ) {
    this.#control = new Int32Array(buffers.control);
    this.words = new Int32Array(buffers.worlds);
    this.#parents = new Int32Array(buffers.parents);
    this.#chains = new Int32Array(buffers.chains);
    this.#depths = new Uint16Array(buffers.depths);
    this.#covered = new Uint8Array(buffers.covered);
    this.#slots = new Int32Array(buffers.slots);
    this.#locks = new Int32Array(buffers.locks);
    this.#mask = this.#slots.length - 1;
  }

  /** The number of stored cluster states, including those that others cover. */
  get count(): number {
    return Atomics.load(this.#control, COUNT);
  }
  get capacity(): number {
    return this.#parents.length;
  }
  /**
   * Whether another world covers this one, so that it need not be expanded. With `shortest`, only a world on an equally
   * short path counts.
   */
  isCovered(index: number, shortest: boolean): boolean {
    const covered = this.#covered[index] as number;
    return shortest ? covered === COVERED : covered !== 0;
  }
  /** The length of the path on which a world was found. */
  depth(index: number): number {
    return this.#depths[index] as number;
  }
  parent(index: number): number {
    return this.#parents[index] as number;
  }

  /** Worlds that no other one covers. */
  countUncovered(): number {
    let count = 0;
    for (let index = 0; index < this.count; index++) if (this.#covered[index] === 0) count++;
    return count;
  }

  /**
   * Adds a world unless a known one covers it. Returns its index, or -1 if it is not new.
   * @param variants the world under several names, with one key
   * @param count how many there are; the first one is added
   */
  add(variants: readonly Int32Array[], count: number, parent: number): number {
    const hash = hashWords(variants[0] as Int32Array, this.nodes + 1);
    const lock = hash & (LOCKS - 1);
    while (Atomics.compareExchange(this.#locks, lock, 0, 1) !== 0) Atomics.wait(this.#locks, lock, 1, LOCK_WAIT);
    try {
      return this.#addLocked(variants, count, parent, mix(hash + 1) & this.#mask);
    } finally {
      Atomics.store(this.#locks, lock, 0);
      Atomics.notify(this.#locks, lock);
    }
  }

  /** Adds a state under its key's lock. Workers with other keys may still take free slots meanwhile. */
  #addLocked(variants: readonly Int32Array[], count: number, parent: number, home: number): number {
    const world = variants[0] as Int32Array;
    let slot = home;
    let index = -1;
    for (;;) {
      let head = Atomics.load(this.#slots, slot);
      if (head === 0) {
        if (index < 0) index = this.#write(world, parent);
        head = Atomics.compareExchange(this.#slots, slot, 0, index + 1);
        if (head === 0) return index;
      }
      if (this.#hasKey((head - 1) * this.width, world)) break;
      slot = (slot + 1) & this.#mask;
    }
    let head = Atomics.load(this.#slots, slot);
    for (let i = 0; i < count; i++) if (this.#isKnown(head, variants[i] as Int32Array)) return -1;
    if (index < 0) index = this.#write(world, parent);
    for (let i = 0; i < count; i++) head = this.#withoutCovered(head, variants[i] as Int32Array, this.depth(index));
    this.#chains[index] = head;
    Atomics.store(this.#slots, slot, index + 1);
    return index;
  }

  #write(world: Int32Array, parent: number): number {
    const index = Atomics.add(this.#control, COUNT, 1);
    if (index >= this.capacity) {
      Atomics.sub(this.#control, COUNT, 1);
      throw new MemoryExhausted(`no room for more states: ${this.capacity} are known`);
    }
    const start = index * this.width;
    for (let i = 0; i < this.width; i++) this.words[start + i] = world[i] as number;
    this.#parents[index] = parent;
    this.#depths[index] = parent === NO_PARENT ? 0 : Math.min(this.depth(parent) + 1, MAX_DEPTH);
    return index;
  }

  #hasKey(start: number, world: Int32Array): boolean {
    for (let i = 0; i <= this.nodes; i++) if (this.words[start + i] !== world[i]) return false;
    return true;
  }

  /** Whether a world of a chain covers `world`. */
  #isKnown(head: number, world: Int32Array): boolean {
    for (let at = head; at !== 0; at = this.#chains[at - 1] as number) {
      if (this.#covers(this.words, (at - 1) * this.width, world, 0)) return true;
    }
    return false;
  }

  /** Takes the worlds that `world` covers out of a chain; returns its new head. */
  #withoutCovered(head: number, world: Int32Array, depth: number): number {
    let first = head;
    let before = 0;
    for (let at = head; at !== 0; at = this.#chains[at - 1] as number) {
      if (!this.#covers(world, 0, this.words, (at - 1) * this.width)) {
        before = at;
        continue;
      }
      this.#covered[at - 1] = this.depth(at - 1) < depth ? OVERTAKEN : COVERED;
      const next = this.#chains[at - 1] as number;
      if (before === 0) first = next;
      else this.#chains[before - 1] = next;
    }
    return first;
  }

  #covers(words: Int32Array, start: number, others: Int32Array, other: number): boolean {
    const budget = this.width - 1;
    if (!coversBudget(words[start + budget] as number, others[other + budget] as number)) return false;
    for (let i = this.nodes + 1; i < budget; i++) {
      if (!this.sets.contains(words[start + i] as number, others[other + i] as number)) return false;
    }
    return true;
  }
}
