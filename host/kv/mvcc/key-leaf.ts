/** The leaves of the index (key-index.ts). */

import type { Allocator } from "./allocator.js";
import { endOfHead, headsBelow, NO_HEAD, WIDTH } from "./key-heads.js";
import type { Address } from "./record-log.js";

/** Where a leaf's addresses begin among its words, after the heads of its entries. */
const ADDRESSES = WIDTH + 1;
const LEAF_WORDS = 2 * ADDRESSES;
/** The maximum number of leaves that share an array: a few large ones cost the garbage collector less than many small ones. */
const LEAVES_PER_ARRAY = 128;

export class Leaf {
  readonly isLeaf = true;
  size = 0;
  /** Number of keys that are not deleted. */
  live = 0;
  /** How many bytes all keys that belong here share. */
  shared = 0;
  /** The shared array that holds this leaf's words from `#begin` on. */
  readonly #words: Uint32Array;
  readonly #begin: number;

  constructor(words: Uint32Array, begin: number) {
    this.#words = words;
    this.#begin = begin;
    words.fill(NO_HEAD, begin, begin + ADDRESSES);
  }

  head(at: number): number {
    return this.#words[this.#begin + at] ?? 0;
  }

  address(at: number): Address {
    return this.#words[this.#begin + ADDRESSES + at] ?? 0;
  }

  /** The first entry whose head is not below `head`. */
  find(head: number): number {
    return headsBelow(this.#words, this.#begin, head);
  }

  /** Where the entries with this head end, of which the first is at `first`. If there are none, that is `first`. */
  endOf(head: number, first: number): number {
    if (first === this.size || this.head(first) !== head) return first;
    return endOfHead(this.#words, this.#begin, head, first, this.size);
  }

  put(at: number, head: number, address: Address): void {
    this.#words[this.#begin + at] = head;
    this.#words[this.#begin + ADDRESSES + at] = address;
  }

  insert(at: number, head: number, address: Address): void {
    this.#move(at, this.size, at + 1);
    this.put(at, head, address);
    this.size++;
  }

  remove(at: number): void {
    this.#move(at + 1, this.size, at);
    this.size--;
    this.#words[this.#begin + this.size] = NO_HEAD;
  }

  /** Moves the entries of another leaf from `from` on to the end of this one. Their heads must be made again. */
  take(other: Leaf, from: number): void {
    for (let at = from; at < other.size; at++) {
      this.put(this.size++, other.head(at), other.address(at));
      other.put(at, NO_HEAD, 0);
    }
    other.size = from;
  }

  /** Moves the entries from `from` up to `end` within the leaf. */
  #move(from: number, end: number, to: number): void {
    if (from === end) return;
    const heads = this.#begin;
    const addresses = heads + ADDRESSES;
    this.#words.copyWithin(heads + to, heads + from, heads + end);
    this.#words.copyWithin(addresses + to, addresses + from, addresses + end);
  }
}

/** Makes the leaves of an index. */
export class Leaves {
  /** Leaves that are not part of the index. */
  readonly #unused: Leaf[] = [];
  #made = 0;

  constructor(private readonly allocator: Allocator) {}

  /** An empty leaf. */
  take(): Leaf {
    const unused = this.#unused.pop();
    if (unused !== undefined) return unused;
    // A small index has small arrays.
    const count = Math.min(LEAVES_PER_ARRAY, Math.max(1, this.#made));
    const length = count * LEAF_WORDS;
    const make = (buffer: ArrayBuffer, offset: number) => new Uint32Array(buffer, offset, length);
    const words = this.allocator.take("index", length * Uint32Array.BYTES_PER_ELEMENT, make);
    for (let at = count - 1; at > 0; at--) this.#unused.push(new Leaf(words, at * LEAF_WORDS));
    this.#made += count;
    return new Leaf(words, 0);
  }

  /** Takes back an empty leaf that is no longer part of the index, for reuse. */
  release(leaf: Leaf): void {
    leaf.live = 0;
    leaf.shared = 0;
    this.#unused.push(leaf);
  }
}
