/**
 * A key-value pair in a result or an event. It reads its record lazily, and keeps only that record's block in memory.
 */

import type { KeyValue } from "../types.js";
import { copyOf } from "./pooled-bytes.js";
import { type Block, createdIn, dataBytesIn, keyIn, leaseIn, revisionIn, valueIn } from "./record.js";
import { shownRevision, shownVersion } from "./revisions.js";

const NO_BYTES = new Uint8Array(0);

export class StoredKeyValue implements KeyValue {
  readonly #block: Block;
  readonly #at: number;
  readonly #origin: number;

  /**
   * @param at where the record begins in its block
   * @param origin the change after which revisions are counted
   */
  constructor(block: Block, at: number, origin: number) {
    this.#block = block;
    this.#at = at;
    this.#origin = origin;
  }

  /** The key. Each read makes a copy. */
  get key(): Uint8Array {
    return copyOf(this.peekKey());
  }

  /** The value. Each read makes a copy. */
  get value(): Uint8Array {
    return copyOf(this.peekValue());
  }

  get createRevision(): number {
    return this.version === 0 ? 0 : shownRevision(createdIn(this.#block, this.#at), this.#origin);
  }

  get modRevision(): number {
    return shownRevision(revisionIn(this.#block, this.#at), this.#origin);
  }

  get version(): number {
    return shownVersion(this.#block, this.#at, this.#origin);
  }

  get lease(): bigint {
    return leaseIn(this.#block, this.#at);
  }

  get dataBytes(): number {
    return dataBytesIn(this.#block, this.#at);
  }

  /** The key without a copy, only for this tick of the event loop. */
  peekKey(): Uint8Array {
    return keyIn(this.#block, this.#at);
  }

  /** The value, like {@link peekKey}. */
  peekValue(): Uint8Array {
    return valueIn(this.#block, this.#at);
  }
}

/** A {@link StoredKeyValue} with an empty value, for results that have keys only. */
export class StoredKey extends StoredKeyValue {
  override get value(): Uint8Array {
    return NO_BYTES;
  }

  override get dataBytes(): number {
    return this.peekKey().length;
  }
}
