/**
 * The allocator of a server. The garbage collector frees all buffers that it finds unused at once, and the event loop waits for that:
 * 80 ms for a GiB. Here the collector only finds out which blocks have lost their owner. They are reused, and a slab that has become
 * empty goes back to the system, one at a time.
 *
 * Blocks only come back between ticks of the event loop. So this is not for a program that fills and compacts a store without a pause.
 */

import { constants, type NodeGCPerformanceDetail, type PerformanceEntry, PerformanceObserver } from "node:perf_hooks";
import { MessageChannel } from "node:worker_threads";
import { TIME_SLICER } from "../../base/time-slicer.js";
import { type Allocator, OWN_BUFFERS, type Use } from "./allocator.js";

/** The size of a slab. glibc maps so large a buffer separately, outside its heap, whose shrinking can be slow. */
export const SLAB_BYTES = 32 << 20;
/** Shorter blocks get buffers of their own, so a small store needs no slab. */
export const MIN_BLOCK_BYTES = 64 << 10;
/** The time between the releases of two slabs, in ms. */
const RELEASE_MS = 50;
const ALIGNMENT = 8;

interface Taken {
  readonly owner: WeakRef<object>;
  readonly from: number;
  readonly end: number;
}

class Slab {
  readonly buffer = new ArrayBuffer(SLAB_BYTES);
  /** The blocks in use, sorted by position. */
  #blocks: Taken[] = [];
  #used = 0;

  constructor(readonly use: Use) {}

  get used(): number {
    return this.#used;
  }

  /** @returns undefined if there is no room */
  take<Owner extends object>(length: number, make: (buffer: ArrayBuffer, offset: number) => Owner): Owner | undefined {
    if (this.#used + length > SLAB_BYTES) return undefined;
    const blocks = this.#blocks;
    for (let at = 0; at <= blocks.length; at++) {
      const from = blocks[at - 1]?.end ?? 0;
      if (from + length > (blocks[at]?.from ?? SLAB_BYTES)) continue;
      const owner = make(this.buffer, from);
      blocks.splice(at, 0, { owner: new WeakRef(owner), from, end: from + length });
      this.#used += length;
      return owner;
    }
    return undefined;
  }

  /** Takes back the blocks that have lost their owner. */
  reclaim(): void {
    this.#blocks = this.#blocks.filter(({ owner }) => owner.deref() !== undefined);
    this.#used = this.#blocks.reduce((sum, { end, from }) => sum + end - from, 0);
  }
}

export class Slabs implements Allocator {
  /** The slabs. A block comes from the first one that has room, so that the last ones become empty. */
  readonly #slabs: Slab[] = [];
  /**
   * Observes garbage collections while there are slabs. A FinalizationRegistry would be simpler. But V8 stops calling
   * all finalizers of a process once any registry is collected while one of its own is due, and then no block would
   * ever come back.
   */
  readonly #collections = new PerformanceObserver((list) => {
    if (list.getEntries().some(isFullCollection)) void this.#reclaim();
  });
  #isReleasing = false;

  /** @param later calls a function when the next slab may be released */
  constructor(private readonly later = (action: () => void): void => void setTimeout(action, RELEASE_MS).unref()) {}

  /** Bytes of all slabs. */
  get bytes(): number {
    return this.#slabs.length * SLAB_BYTES;
  }

  /** Bytes of the blocks that have not been reclaimed. */
  get used(): number {
    return this.#slabs.reduce((sum, { used }) => sum + used, 0);
  }

  take<Owner extends object>(use: Use, length: number, make: (buffer: ArrayBuffer, offset: number) => Owner): Owner {
    if (length < MIN_BLOCK_BYTES || length > SLAB_BYTES) return OWN_BUFFERS.take(use, length, make);
    const aligned = Math.ceil(length / ALIGNMENT) * ALIGNMENT;
    for (let at = 0; ; at++) {
      const slab = this.#slabs[at] ?? this.#add(use);
      const owner = slab.use === use ? slab.take(aligned, make) : undefined;
      if (owner !== undefined) return owner;
    }
  }

  #add(use: Use): Slab {
    const slab = new Slab(use);
    if (this.#slabs.push(slab) === 1) this.#collections.observe({ entryTypes: ["gc"] });
    return slab;
  }

  async #reclaim(): Promise<void> {
    for (const slab of [...this.#slabs]) {
      slab.reclaim();
      if (!TIME_SLICER.hasTime()) await TIME_SLICER.next();
    }
    this.#releaseLater();
  }

  #releaseLater(): void {
    if (!this.#isReleasing) this.later(() => this.#releaseOne());
    this.#isReleasing = true;
  }

  #releaseOne(): void {
    this.#isReleasing = false;
    const at = this.#slabs.findLastIndex(({ used }) => used === 0);
    if (at < 0) return;
    for (const { buffer } of this.#slabs.splice(at, 1)) release(buffer);
    if (this.#slabs.length > 0) this.#releaseLater();
    else this.#collections.disconnect();
  }
}

/** The allocator that all stores of this process share. */
export const SLABS = new Slabs();

/** Whether a garbage collection was a full one, the only kind that clears weak references. */
function isFullCollection(entry: PerformanceEntry & { readonly detail?: NodeGCPerformanceDetail }): boolean {
  return entry.detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}

/** Frees a buffer now. A message to a closed port takes the buffer with it; `transfer(0)` would do, but Node 20 lacks it. */
function release(buffer: ArrayBuffer): void {
  const { port1 } = new MessageChannel();
  port1.close();
  port1.postMessage(undefined, [buffer]);
}
