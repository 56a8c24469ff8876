/**
 * What a read has found, in any number. Each record is a number until somebody looks at it: a million objects would take much memory,
 * and the garbage collector would pause for long to move them. The records can be read for as long as the result exists, even if the
 * store needs them no longer.
 */

import { type Block, UNIT_BYTES } from "./record.js";
import { type Address, offsetOf, type RecordLog } from "./record-log.js";
import { StoredKey, StoredKeyValue } from "./stored-key-value.js";

/** Stands for a record. */
export type Found = number;

/** More than the units of a segment, however long a record is: the lower bits of a number say where the record begins. */
const UNITS = 2 ** 17;
/** The maximum length of an array in a list. */
const CHUNK = 4096;
/** So many blocks are looked through faster than a map. */
const FEW_BLOCKS = 8;
/** A result of at most so many keys is an array like any other. */
const SHORT = 1000;

export class FoundRecords {
  readonly #blocks: Block[] = [];
  /** Where each is in the list; undefined while that has few. */
  #indexes: Map<Block, number> | undefined;

  /** @param origin the change after which revisions are counted */
  constructor(private readonly origin: number) {}

  note(log: RecordLog, address: Address): Found {
    return this.#indexOf(log.segmentOf(address).block) * UNITS + offsetOf(address) / UNIT_BYTES;
  }

  /** @param keyOnly without the value */
  keyValue(found: Found, keyOnly: boolean): StoredKeyValue {
    const Kind = keyOnly ? StoredKey : StoredKeyValue;
    const block = this.#blocks[Math.floor(found / UNITS)] as Block;
    return new Kind(block, (found % UNITS) * UNIT_BYTES, this.origin);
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

/** An array whose items are made when they are asked for. @param make gives an item, each time another one */
export function arrayOf<Item>(length: number, make: (index: number) => Item): readonly Item[] {
  const slice = (from = 0, to = length): Item[] => {
    const [first, end] = [from, to].map((at) => Math.min(length, at < 0 ? Math.max(0, length + at) : at)) as [
      number,
      number,
    ];
    return Array.from({ length: Math.max(0, end - first) }, (_, at) => make(first + at));
  };
  if (length <= SHORT) return slice();
  function* values(): Generator<Item> {
    for (let at = 0; at < length; at++) yield make(at);
  }
  const indexOf = (name: string | symbol): number => {
    const index = typeof name === "string" && /^\d+$/.test(name) ? Number(name) : -1;
    return index < length ? index : -1;
  };
  return new Proxy<Item[]>([], {
    get: (target, name) => {
      if (name === "length") return length;
      if (name === "slice") return slice;
      if (name === Symbol.iterator) return values;
      const index = indexOf(name);
      return index < 0 ? Reflect.get(target, name) : make(index);
    },
    has: (target, name) => indexOf(name) >= 0 || Reflect.has(target, name),
  });
}
