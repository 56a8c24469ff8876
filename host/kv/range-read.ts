/** A read of a key range at one revision, in short steps. */

import { endOf } from "./key-range.js";
import type { KeySpace } from "./key-space.js";
import { compareBytes } from "./mvcc/key-order.js";
import type { Address } from "./mvcc/record-log.js";
import { Sorter } from "./mvcc/sorter.js";
import type { StoredKeyValue } from "./mvcc/stored-key-value.js";
import type { KeyValue, RangeRequest, RangeResult } from "./types.js";

export { endOf };

/** A result of at most so many keys is short. */
const SHORT_KEYS = 100;
/** The maximum number of keys, and of their bytes, in one step: a fraction of a millisecond. */
const STEP_KEYS = 500;
const STEP_BYTES = 1 << 20;

export class RangeRead {
  readonly #space: KeySpace;
  readonly #request: RangeRequest;
  /** The last change that is visible. */
  readonly change: number;
  readonly #end: Uint8Array | undefined;
  /** How many keys to read at most, before some are left out and they are sorted and cut. */
  readonly #maxKeys: number;
  readonly #countsAll: boolean;
  /** Whether the limit applies after everything has been read. */
  readonly #needsAll: boolean;
  readonly #sorter: Sorter<StoredKeyValue> | undefined;
  /** Whether one step is enough, and takes next to no time. */
  readonly isShort: boolean;
  #from: Uint8Array;
  #count = 0;
  #found: KeyValue[] = [];
  #taken = 0;
  /** How many of the keys read belong to the result, before it is cut to the limit. */
  #wanted = 0;
  #isRead = false;
  #done = false;

  /** @param change the last change that is visible */
  constructor(space: KeySpace, request: RangeRequest, change: number) {
    this.#space = space;
    this.#request = request;
    this.change = change;
    this.#from = request.key;
    this.#end = endOf(request);
    const { countOnly = false, limit = 0 } = request;
    this.#needsAll = needsAll(request);
    this.#maxKeys = countOnly ? 0 : limit > 0 && !this.#needsAll ? limit : Number.POSITIVE_INFINITY;
    this.#sorter = sorterOf(request);
    // The index knows the number only for the latest change.
    this.#countsAll = change < space.history.revision || space.history.isOpen;
    if (!this.#countsAll && request.end !== undefined) this.#count = space.history.count(this.#from, this.#end);
    const hasFew = !this.#countsAll && Math.min(this.#count, this.#maxKeys) <= SHORT_KEYS;
    this.isShort = request.end === undefined || hasFew;
  }

  get done(): boolean {
    return this.#done;
  }

  /** How many keys it holds in memory. */
  get size(): number {
    return this.#sorter?.size ?? this.#found.length;
  }

  /**
   * Reads for a short time.
   * @returns whether there is more to do
   */
  step(): boolean {
    if (this.#done) return false;
    if (this.#request.end === undefined) return this.#readOne();
    if (!this.#isRead) this.#read();
    this.#done = this.#isRead && this.#sorter?.step() !== true;
    return !this.#done;
  }

  #read(): void {
    let keys = STEP_KEYS;
    let bytes = STEP_BYTES;
    let next: Uint8Array | undefined;
    const { history } = this.#space;
    /** The keys that have to be sorted. */
    const unsorted: StoredKeyValue[] = [];
    history.scan(this.#from, this.change, (address, newest) => {
      if (this.#end !== undefined && history.log.compareKey(this.#end, newest) <= 0) return false;
      if (keys-- === 0 || bytes <= 0) {
        next = history.log.key(newest);
        return false;
      }
      if (address === 0) return true;
      if (this.#countsAll) this.#count++;
      if (this.#taken < this.#maxKeys) {
        this.#taken++;
        const length = history.log.dataBytes(address);
        bytes -= length;
        this.#sorter?.allowFor(length);
        const found = this.#take(address);
        if (found !== undefined) unsorted.push(found);
      }
      return this.#countsAll || this.#taken < this.#maxKeys;
    });
    this.#sorter?.add(unsorted);
    this.#isRead = next === undefined;
    this.#from = next ?? this.#from;
  }

  /** @returns the key-value pair, if it still has to be sorted */
  #take(address: Address): StoredKeyValue | undefined {
    const found = this.#space.keyValue(address, this.#request.keysOnly);
    if (!this.#isWanted(found)) return undefined;
    if (this.#sorter !== undefined) return found;
    this.#found.push(found);
    return undefined;
  }

  /** Whether a key is part of the result, as far as that is known before the result is sorted. */
  #isWanted(found: KeyValue): boolean {
    if (this.#needsAll && !isWithin(found, this.#request)) return false;
    this.#wanted++;
    const { limit = 0 } = this.#request;
    return this.#sorter !== undefined || limit === 0 || this.#wanted <= limit;
  }

  #readOne(): boolean {
    this.#done = true;
    const address = this.#space.history.findAt(this.#request.key, this.change);
    this.#count = Number(address !== 0);
    if (address === 0 || this.#maxKeys === 0) return false;
    this.#taken = 1;
    this.#take(address);
    return false;
  }

  /** The keys found since the last call, for a result in pieces; none while they may still be sorted or cut. */
  take(): readonly KeyValue[] {
    if (this.#needsAll) return [];
    const found = this.#found;
    this.#found = [];
    return found;
  }

  get count(): number {
    return this.#count;
  }

  /** Whether keys were omitted because of the limit, if nothing is sorted and cut. */
  get more(): boolean {
    return this.#maxKeys > 0 && this.#count > this.#taken;
  }

  /** The result, once everything is read. */
  result(): RangeResult {
    if (!this.#needsAll) return { kvs: this.take(), count: this.#count, more: this.more };
    const { limit = 0 } = this.#request;
    const kvs = this.#sorter?.sorted ?? this.#found;
    return { kvs, count: this.#count, more: limit > 0 && this.#wanted > limit };
  }
}

/** Whether the limit applies after everything has been read. */
export function needsAll(request: RangeRequest): boolean {
  const { maxCreateRevision, maxModRevision, minCreateRevision, minModRevision, sort } = request;
  const isBounded = [maxCreateRevision, maxModRevision, minCreateRevision, minModRevision].some(
    (bound = 0) => bound > 0,
  );
  return isBounded || (sort !== undefined && (sort.target !== "key" || sort.descending));
}

function isWithin({ createRevision, modRevision }: KeyValue, request: RangeRequest): boolean {
  const { maxCreateRevision = 0, maxModRevision = 0, minCreateRevision = 0, minModRevision = 0 } = request;
  return (
    modRevision >= minModRevision &&
    createRevision >= minCreateRevision &&
    (maxModRevision === 0 || modRevision <= maxModRevision) &&
    (maxCreateRevision === 0 || createRevision <= maxCreateRevision)
  );
}

/** The sorter for a range request; undefined if the keys are needed in their own order. */
function sorterOf({ end, limit = 0, sort }: RangeRequest): Sorter<StoredKeyValue> | undefined {
  if (end === undefined || sort === undefined || (sort.target === "key" && !sort.descending)) return undefined;
  const order = ORDERS[sort.target];
  const maxKeys = limit > 0 ? limit : Number.POSITIVE_INFINITY;
  return new Sorter<StoredKeyValue>(sort.descending ? (left, right) => order(right, left) : order, maxKeys);
}

type Order = (left: StoredKeyValue, right: StoredKeyValue) => number;

const ORDERS: Readonly<Record<NonNullable<RangeRequest["sort"]>["target"], Order>> = {
  key: (left, right) => compareBytes(left.peekKey(), right.peekKey()),
  value: (left, right) => Buffer.compare(left.peekValue(), right.peekValue()),
  version: (left, right) => left.version - right.version,
  create: (left, right) => left.createRevision - right.createRevision,
  mod: (left, right) => left.modRevision - right.modRevision,
};
