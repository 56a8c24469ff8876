/**
 * The keys in the order of their bytes: a B+ tree with wide nodes that maps each key to the address of its newest
 * record. It counts the existing keys, so that their number in any range is known without visiting them.
 *
 * The entries of a node begin with the same bytes. Of each, the node has the head: the next bytes of the key, as a
 * number. Heads nearly always differ, so a search reads hardly any records, which are all over the memory.
 */

import { endOfHead, headsBelow, NO_HEAD, WIDTH } from "./key-heads.js";
import { type Leaf, Leaves } from "./key-leaf.js";
import { compareBytes, headOf, sharedBytes } from "./key-order.js";
import type { Address, RecordLog } from "./record-log.js";

/** A node with fewer entries is merged with its neighbour if both fit into one. */
const NARROW = WIDTH / 4;

class Branch {
  readonly isLeaf = false;
  live: number;
  /** How many bytes all bounds share. */
  #shared = 0;
  /** The heads of all bounds but the first. */
  readonly #heads = new Uint32Array(WIDTH + 1);

  constructor(
    readonly children: Node[],
    /** The lowest key that belongs to each child; that of the first child is ignored. */
    readonly bounds: Uint8Array[],
  ) {
    this.live = children.reduce((sum, { live }) => sum + live, 0);
    this.align();
  }

  get size(): number {
    return this.children.length;
  }

  child(at: number): Node {
    const child = this.children[at];
    if (child === undefined) throw noChild(at);
    return child;
  }

  /** The child that `key` belongs to. */
  childOf(key: Uint8Array): number {
    const lowest = this.bounds[1] ?? key;
    for (let at = 0; at < this.#shared; at++) {
      // Other keys are below all bounds, or above. A key that ends here is below.
      const difference = (key[at] ?? -1) - (lowest[at] ?? 0);
      if (difference !== 0) return difference < 0 ? 0 : this.size - 1;
    }
    return this.likelyChildOf(key);
  }

  /** Like {@link childOf}, but assumes that `key` has the bounds' common prefix, as nearly all keys do. */
  likelyChildOf(key: Uint8Array): number {
    const { bounds, size } = this;
    const shared = this.#shared;
    const heads = this.#heads;
    const head = headOf(key, shared, key.length);
    let low = headsBelow(heads, 0, head);
    if (low === size - 1 || heads[low] !== head) return low;
    for (let high = endOfHead(heads, 0, head, low, size - 1); low < high; ) {
      const middle = (low + high) >>> 1;
      if (compareBytes(key, bounds[middle + 1] ?? key, shared) >= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Recomputes the common prefix and the heads after the bounds have changed. */
  align(): void {
    const { bounds } = this;
    this.#shared = sharedBytes(bounds[1] ?? NO_BYTES, bounds.at(-1) ?? NO_BYTES);
    this.#heads.fill(NO_HEAD);
    for (let at = 1; at < bounds.length; at++) {
      const bound = bounds[at] ?? NO_BYTES;
      this.#heads[at - 1] = headOf(bound, this.#shared, bound.length);
    }
  }
}

type Node = Leaf | Branch;

/** The keys that belong below a node: from `from` on, and below `end`. Without a limit, there is none on that side. */
interface Span {
  readonly from: Uint8Array | undefined;
  readonly end: Uint8Array | undefined;
}

const ALL: Span = { from: undefined, end: undefined };

/** The part of a node that no longer fitted, and its lowest key. */
interface Split {
  readonly node: Node;
  readonly bound: Uint8Array;
}

export class KeyIndex {
  readonly #log: RecordLog;
  readonly #leaves: Leaves;
  #root: Node;
  #size = 0;
  /** By how much the entry being set changes the counts of live keys on its path. */
  #difference = 0;
  /** The key that was looked for last, if no entry was added or removed since: it is often the next one that is set. */
  #sought: Uint8Array | undefined;
  /** The branches above the key that was looked for last (`#depth` of them), its leaf, and its position there. */
  readonly #path: Branch[] = [];
  #depth = 0;
  #leaf: Leaf;
  #at = 0;

  constructor(log: RecordLog) {
    this.#log = log;
    this.#leaves = new Leaves(log.allocator);
    this.#leaf = this.#leaves.take();
    this.#root = this.#leaf;
  }

  /** Number of existing keys. */
  get live(): number {
    return this.#root.live;
  }

  /** Number of keys, including deleted ones that have a history. */
  get size(): number {
    return this.#size;
  }

  /** The newest record of a key; 0 if it has none. */
  find(key: Uint8Array): Address {
    const path = this.#path;
    let node = this.#root;
    let depth = 0;
    // Nearly always the key is there and begins like its neighbours. Then it is compared with a single record.
    for (; !node.isLeaf; node = node.child(node.likelyChildOf(key))) path[depth++] = node;
    let at = this.#search(node, key, 0);
    if (at < 0 && depth > 0) {
      depth = 0;
      for (node = this.#root; !node.isLeaf; node = node.child(node.childOf(key))) path[depth++] = node;
      at = this.#search(node, key);
    }
    this.#depth = depth;
    this.#sought = key;
    this.#leaf = node;
    this.#at = at;
    return at < 0 ? 0 : node.address(at);
  }

  /** The newest record of a key, or 0, like {@link find}. It is faster when keys are looked up in ascending order. */
  findNext(key: Uint8Array): Address {
    const leaf = this.#leaf;
    const at = this.#at + 1;
    if (this.#sought === undefined || at <= 0 || at >= leaf.size) return this.find(key);
    const address = leaf.address(at);
    if (this.#log.compareKey(key, address) !== 0) return this.find(key);
    this.#sought = key;
    this.#at = at;
    return address;
  }

  /**
   * Makes `address`, a record of `key`, the newest one.
   * @param wasLive whether the key existed until now
   */
  set(key: Uint8Array, address: Address, wasLive: boolean): void {
    this.#difference = Number(this.#isLive(address)) - Number(wasLive);
    if (key === this.#sought && (this.#at >= 0 || this.#leaf.size < WIDTH)) {
      this.#enter(this.#leaf, this.#at, key, address);
      if (this.#difference !== 0) this.#count();
      return;
    }
    const split = this.#set(this.#root, ALL, key, address);
    if (split === undefined) return;
    this.#root = new Branch([this.#root, split.node], [split.bound, split.bound]);
  }

  /**
   * Adds a key to an index from which none was removed.
   * @returns false if it is not above all others: it is not added then
   */
  append(key: Uint8Array, address: Address): boolean {
    let node = this.#root;
    let depth = 0;
    for (; !node.isLeaf; node = node.child(node.size - 1)) this.#path[depth++] = node;
    if (node.size > 0 && this.#log.compareKey(key, node.address(node.size - 1)) <= 0) return false;
    if (node.size === WIDTH) {
      this.set(key, address, false);
      return true;
    }
    this.#difference = Number(this.#isLive(address));
    this.#depth = depth;
    this.#enter(node, ~node.size, key, address);
    this.#count();
    return true;
  }

  /** Adds `#difference` to the live counts of the branches above the last key. */
  #count(): void {
    for (let at = 0; at < this.#depth; at++) (this.#path[at] as Branch).live += this.#difference;
  }

  /** Removes a deleted key. */
  remove(key: Uint8Array): void {
    this.#sought = undefined;
    this.#remove(this.#root, ALL, key);
    while (!this.#root.isLeaf && this.#root.size === 1) this.#root = this.#root.child(0);
  }

  /** Number of existing keys from `from` on, and below `end` unless that is undefined. */
  count(from: Uint8Array, end: Uint8Array | undefined): number {
    const below = end === undefined ? this.#root.live : this.#below(end);
    return Math.max(0, below - this.#below(from));
  }

  /**
   * Visits the newest records of all keys from `from` on, in their order, until `visit` returns false. Nothing may
   * change meanwhile.
   */
  scan(from: Uint8Array, visit: (address: Address) => boolean): void {
    this.#scan(this.#root, from, visit);
  }

  #scan(node: Node, from: Uint8Array | undefined, visit: (address: Address) => boolean): boolean {
    if (!node.isLeaf) {
      const first = from === undefined ? 0 : node.childOf(from);
      for (let at = first; at < node.size; at++) {
        if (!this.#scan(node.child(at), at === first ? from : undefined, visit)) return false;
      }
      return true;
    }
    for (let at = from === undefined ? 0 : this.#locate(node, from); at < node.size; at++) {
      if (!visit(node.address(at))) return false;
    }
    return true;
  }

  #set(node: Node, span: Span, key: Uint8Array, address: Address): Split | undefined {
    if (!node.isLeaf) {
      const at = node.childOf(key);
      const split = this.#set(node.child(at), spanOf(node, span, at), key, address);
      node.live += this.#difference;
      if (split === undefined) return undefined;
      node.children.splice(at + 1, 0, split.node);
      node.bounds.splice(at + 1, 0, split.bound);
      if (node.size > WIDTH) return splitBranch(node, at + 2 === node.size);
      node.align();
      return undefined;
    }
    const at = this.#search(node, key);
    this.#enter(node, at, key, address);
    return node.size > WIDTH ? this.#splitLeaf(node, span, ~at + 1 === node.size) : undefined;
  }

  /** Sets a key's address in a leaf, given the result `at` of searching for the key there. */
  #enter(leaf: Leaf, at: number, key: Uint8Array, address: Address): void {
    leaf.live += this.#difference;
    if (at >= 0) {
      leaf.put(at, leaf.head(at), address);
      return;
    }
    leaf.insert(~at, headOf(key, leaf.shared, key.length), address);
    this.#size++;
    this.#sought = undefined;
  }

  /** Splits a full leaf: in the middle, or at its end if keys are added in order, so that each leaf stays full. */
  #splitLeaf(leaf: Leaf, { end, from }: Span, atEnd: boolean): Split {
    const node = this.#leaves.take();
    node.take(leaf, atEnd ? WIDTH : WIDTH / 2);
    for (let at = 0; at < node.size; at++) node.live += Number(this.#isLive(node.address(at)));
    leaf.live -= node.live;
    const bound = this.#log.peekKey(node.address(0)).slice();
    this.#align(leaf, { from, end: bound });
    this.#align(node, { from: bound, end });
    return { node, bound };
  }

  /** Makes the heads of a leaf for the keys that belong there. */
  #align(leaf: Leaf, { end, from }: Span): void {
    // Every key between two keys begins with their common prefix.
    leaf.shared = from === undefined || end === undefined ? 0 : sharedBytes(from, end);
    for (let at = 0; at < leaf.size; at++) {
      const address = leaf.address(at);
      leaf.put(at, this.#log.head(address, leaf.shared), address);
    }
  }

  #remove(node: Node, span: Span, key: Uint8Array): void {
    if (!node.isLeaf) {
      const at = node.childOf(key);
      this.#remove(node.child(at), spanOf(node, span, at), key);
      this.#join(node, span, at);
      return;
    }
    const at = this.#search(node, key);
    if (at < 0) return;
    node.remove(at);
    this.#size--;
  }

  /** After a removal: a child with few entries is merged with a neighbour, and an empty one is removed. */
  #join(branch: Branch, span: Span, at: number): void {
    const { size } = branch.child(at);
    if (size >= NARROW || branch.size === 1) return;
    const left = at > 0 ? at - 1 : at;
    const first = branch.child(left);
    const second = branch.child(left + 1);
    if (size > 0 && first.size + second.size > WIDTH - NARROW) return;
    const [bound = NO_BYTES] = branch.bounds.splice(left + 1, 1);
    branch.children.splice(left + 1, 1);
    branch.align();
    first.live += second.live;
    if (!first.isLeaf && !second.isLeaf) {
      first.children.push(...second.children);
      first.bounds.push(bound, ...second.bounds.slice(1));
      first.align();
    } else if (first.isLeaf && second.isLeaf) {
      first.take(second, 0);
      this.#leaves.release(second);
      this.#align(first, spanOf(branch, span, left));
    }
  }

  /** Number of existing keys below `key`. */
  #below(key: Uint8Array): number {
    let count = 0;
    let node = this.#root;
    while (!node.isLeaf) {
      const at = node.childOf(key);
      for (let left = 0; left < at; left++) count += node.child(left).live;
      node = node.child(at);
    }
    const end = this.#locate(node, key);
    for (let at = 0; at < end; at++) count += Number(this.#isLive(node.address(at)));
    return count;
  }

  /** The position of the first key of a leaf that is not below `key`. */
  #locate(leaf: Leaf, key: Uint8Array): number {
    const at = this.#search(leaf, key);
    return at < 0 ? ~at : at;
  }

  /**
   * The position of a key that belongs into a leaf. If it is not there, the complement (~) of where it would be.
   * @param from how many bytes the key is known to share with all others there
   */
  #search(leaf: Leaf, key: Uint8Array, from = leaf.shared): number {
    const head = headOf(key, leaf.shared, key.length);
    let low = leaf.find(head);
    let high = leaf.endOf(head, low);
    for (let middle = low; low < high; middle = (low + high) >>> 1) {
      const difference = this.#log.compareKey(key, leaf.address(middle), from);
      if (difference === 0) return middle;
      if (difference > 0) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  #isLive(address: Address): boolean {
    return this.#log.version(address) !== 0;
  }
}

function noChild(at: number): RangeError {
  return new RangeError(`a node of the index has no child ${at}`);
}

const NO_BYTES = new Uint8Array(0);

/** The keys that belong to a child of a node with this span. */
function spanOf({ bounds }: Branch, { end, from }: Span, at: number): Span {
  return { from: at === 0 ? from : bounds[at], end: bounds[at + 1] ?? end };
}

function splitBranch(branch: Branch, atEnd: boolean): Split {
  const from = atEnd ? WIDTH : WIDTH / 2;
  const node = new Branch(branch.children.splice(from), branch.bounds.splice(from));
  branch.live -= node.live;
  branch.align();
  return { node, bound: node.bounds[0] ?? NO_BYTES };
}
