/**
 * What a read has found, in any number. Each record is a number until somebody looks at it: a million objects would take much memory,
 * and the garbage collector would pause for long to move them. The records can be read for as long as the result exists, even if the
 * store needs them no longer.
 */

import { arrayOf } from "../../base/lazy-array.js";
import type { KeyHistory } from "./key-history.js";
import { type Block, UNIT_BYTES } from "./record.js";
import { type Address, offsetOf } from "./record-log.js";
import { StoredKey, StoredKeyValue } from "./stored-key-value.js";

/** Stands for a record. */
export type Found = number;

/** More than the units of a segment, however long a record is: the lower bits of a number say where the record begins. */
const UNITS = 2 ** 17;
/** The maximum length of an array in a list. */
const CHUNK = 4096;
/** So many blocks are looked through faster than a map. */
const FEW_BLOCKS = 8;

export class FoundRecords {
  readonly #blocks: Block[] = [];
  /** Of the history that each belongs to: a snapshot may replace it while a watch reads. */
  readonly #origins: number[] = [];
  /** Where each is in the list; undefined while that has few. */
  #indexes: Map<Block, number> | undefined;

  note({ log, origin }: KeyHistory, address: Address): Found {
    const index = this.#indexOf(log.segmentOf(address).block);
    this.#origins[index] = origin;
    return index * UNITS + offsetOf(address) / UNIT_BYTES;
  }

  /** @param keyOnly without the value */
  keyValue(found: Found, keyOnly: boolean): StoredKeyValue {
    const Kind = keyOnly ? StoredKey : StoredKeyValue;
    const index = Math.floor(found / UNITS);
    return new Kind(this.#blocks[index] as Block, (found % UNITS) * UNIT_BYTES, this.#origins[index] as number);
  }

  /** The same for all of a list. The result refers to nothing else, so it does not keep the store in memory. */
  listed(list: Pick<FoundList, "at" | "length">, keyOnly = false): readonly StoredKeyValue[] {
    return arrayOf(list.length, (index) => this.keyValue(list.at(index), keyOnly));
  }

  #indexOf(block: Block): number {
    const known = this.#indexes?.get(block) ?? (this.#indexes === undefined ? this.#blocks.indexOf(block) : -1);
    if (known >= 0) return known;
    const index = this.#blocks.push(block) - 1;
    if (index >= FEW_BLOCKS) this.#indexes ??= new Map(this.#blocks.map((one, at) => [one, at]));
    this.#indexes?.set(block, index);
    return index;
  }
}

/** A list that does not have to be moved when it grows. */
export class FoundList {
  /** Most results are short, so the first one grows with them. */
  readonly #chunks: (Found[] | Float64Array)[] = [[]];
  length = 0;

  push(found: Found): void {
    const at = this.length % CHUNK;
    if (at === 0 && this.length > 0) this.#chunks.push(new Float64Array(CHUNK));
    const last = this.#chunks[this.#chunks.length - 1] ?? [];
    last[at] = found;
    this.length++;
  }

  at(index: number): Found {
    return this.#chunks[Math.floor(index / CHUNK)]?.[index % CHUNK] ?? 0;
  }
}
