/** The events of changes. */

import { arrayOf } from "../../../base/lazy-array.js";
import type { KeySpace } from "../../../kv/key-space.js";
import { FoundList, FoundRecords } from "../../../kv/mvcc/found-keys.js";
import type { Address } from "../../../kv/mvcc/record-log.js";
import type { KeyValue, WatchEvent } from "../../../kv/types.js";

/** Stands for no record. */
const NONE = -1;

export function eventOf(kv: KeyValue, prevKv: KeyValue | undefined): WatchEvent {
  return { kind: kv.version === 0 ? "delete" : "put", kv, prevKv };
}

/** A list of any number of events, such as those of a deleted range. Each event takes two numbers until it is read. */
export class FoundEvents {
  readonly #records = new FoundRecords();
  readonly #changes = new FoundList();
  readonly #previous = new FoundList();

  /** @param previous the record before the change; 0 for none */
  add({ history }: KeySpace, address: Address, previous: Address): void {
    this.#changes.push(this.#records.note(history, address));
    this.#previous.push(previous === 0 ? NONE : this.#records.note(history, previous));
  }

  /** @returns the events of `first`, followed by these */
  after(first: readonly WatchEvent[]): readonly WatchEvent[] {
    return arrayOf(first.length + this.#changes.length, (at) => first[at] ?? this.#at(at - first.length));
  }

  #at(index: number): WatchEvent {
    const previous = this.#previous.at(index);
    const kv = this.#records.keyValue(this.#changes.at(index), false);
    return eventOf(kv, previous === NONE ? undefined : this.#records.keyValue(previous, false));
  }
}
