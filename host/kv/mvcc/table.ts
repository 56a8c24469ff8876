/**
 * An ordered map from bytes to bytes, of any size. It is a history that forgets each change at once, so it is outside of the JavaScript
 * heap like the keys of the store. A `Map` takes 140 ms to grow beyond half a million entries.
 */

import type { Allocator } from "./allocator.js";
import { type HistoryPin, KeyHistory } from "./key-history.js";
import type { Address } from "./record-log.js";
import { type ScanStep, type Span, scanStep } from "./scan-step.js";

/** How many entries are visited in one step: a fraction of a millisecond. */
const ENTRIES_PER_STEP = 128;
/** How many extra cleaning steps follow a change. With fewer, dead records pile up. With more, a log entry with many leases takes several ms. */
const CLEANING_STEPS = 4;
const NO_BYTES = new Uint8Array(0);

export const EVERYTHING: Span = { from: NO_BYTES };

export class Table {
  readonly history: KeyHistory;

  constructor(allocator?: Allocator) {
    this.history = new KeyHistory(allocator);
  }

  get size(): number {
    return this.history.size;
  }

  /** The value without a copy, only for this tick of the event loop. */
  peek(key: Uint8Array): Uint8Array | undefined {
    const address = this.history.find(key);
    return address === 0 ? undefined : this.history.log.peekValue(address);
  }

  set(key: Uint8Array, value: Uint8Array = NO_BYTES): void {
    this.history.put({ key, value, lease: 0n, index: 0, revision: this.history.revision + 1 });
    this.#forget(1);
  }

  delete(key: Uint8Array): void {
    this.deleteAll([key]);
  }

  /** Deletes several keys. It is faster than one by one, because the remaining records are not moved in between. */
  deleteAll(keys: readonly Uint8Array[]): void {
    const revision = this.history.revision + 1;
    for (const key of keys) this.history.delete({ key, index: 0, revision });
    this.#forget(keys.length);
  }

  count({ end, from }: Span): number {
    return this.history.count(from, end);
  }

  /** The first keys of a span, like {@link peek}. */
  peekKeys({ end, from }: Span, max: number): Uint8Array[] {
    const { log, revision } = this.history;
    const keys: Uint8Array[] = [];
    this.history.scan(from, revision, (address, newest) => {
      if (keys.length === max || (end !== undefined && log.compareKey(end, newest) <= 0)) return false;
      if (address !== 0) keys.push(log.peekKey(address));
      return true;
    });
    return keys;
  }

  /** Keeps the present content for {@link steps}. */
  pin(): HistoryPin {
    return this.history.pin(this.history.revision);
  }

  /**
   * The records of a span in their order, some at a time. The addresses of a step are valid until the table changes.
   * @param pin selects the content to read; without a pin, each step reads the present content
   */
  *steps(span: Span, pin?: HistoryPin): Generator<readonly Address[], void> {
    const { history } = this;
    for (let from: Uint8Array | undefined = span.from; from !== undefined; ) {
      const change = pin?.revision ?? history.revision;
      const { found, next }: ScanStep = scanStep(history, { from, end: span.end }, change, ENTRIES_PER_STEP);
      if (found.length > 0 || next !== undefined) yield found;
      from = next;
    }
  }

  #forget(changes: number): void {
    this.history.release(this.history.revision);
    this.history.clean(changes + CLEANING_STEPS);
  }
}
