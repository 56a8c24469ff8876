/**
 * The edits of a plain object, a Map or a Set. A deleted key cannot be put back in its place, and finding that place
 * would cost the size of the table. So the key stays until the command has returned, and is only hidden:
 *
 *   the table      a  (b)  c  d         b is hidden; d was added
 *   the tail                    b  e    b was set again, so it and all newer keys wait here
 *   the view       a       c  d  b  e
 *
 * Invariants: every hidden key is in the table, and no key is both in the tail and visible in the table.
 */

import { hashOfWrite } from "./checksum.js";
import type { Edits, Run } from "./guard.js";

/** The keys and values of an object itself. The value of a Set's member is the member. */
export interface Table {
  /** Whether the order of the keys is part of the state (see equality.ts). */
  readonly isOrdered: boolean;
  has(key: unknown): boolean;
  get(key: unknown): unknown;
  set(key: unknown, value: unknown): void;
  delete(key: unknown): void;
  /** Replaces all keys, and keeps their order. Only a Map or a Set has keys that can need it. */
  replaceKeys?(convert: (key: unknown) => unknown): void;
}

/** Stands for the value of a key that the table lacks. */
const ABSENT = Symbol("absent");

export class TableEdits implements Edits {
  hidden: Set<unknown> | undefined;
  tail: Map<unknown, unknown> | undefined;
  /** How often iterators have passed a hidden key. */
  skipped = 0;
  /** The first value of each key that was written. */
  readonly #before = new Map<unknown, unknown>();
  /** The keys that were added to an ordered table, in their order. */
  #added: Set<unknown> | undefined;
  /** Restores the whole table as it was at {@link saveWhole}. */
  #restore: (() => void) | undefined;

  constructor(
    private readonly table: Table,
    private readonly run: Run,
  ) {}

  has(key: unknown): boolean {
    return this.tail?.has(key) === true || this.#shows(key);
  }

  get(key: unknown): unknown {
    return this.#shows(key) ? this.table.get(key) : this.tail?.get(key);
  }

  set(key: unknown, value: unknown): void {
    const isShown = this.#shows(key);
    this.#note(key, isShown);
    if (!isShown && this.table.isOrdered && this.tail?.has(key) !== true) {
      this.#added ??= new Set();
      this.#added.add(key);
    }
    if (isShown || (this.tail === undefined && this.hidden?.has(key) !== true)) {
      this.table.set(key, value);
      return;
    }
    this.tail ??= new Map();
    this.tail.set(key, value);
  }

  delete(key: unknown): void {
    const isShown = this.#shows(key);
    this.#note(key, isShown);
    this.#added?.delete(key);
    this.run.hasDeletions = true;
    if (!isShown) this.tail?.delete(key);
    else if (this.#restore !== undefined) this.table.delete(key);
    else {
      this.hidden ??= new Set();
      this.hidden.add(key);
    }
  }

  /** Lets deletions take effect at once from now on. `save` copies the table, and returns a function to restore it. */
  saveWhole(save: () => () => void): void {
    this.#restore ??= save();
    this.#dropHidden();
  }

  hasWrites(): boolean {
    return this.#before.size > 0;
  }

  values(): unknown[] {
    return [...this.#before.keys()].filter((key) => this.has(key)).flatMap((key) => [key, this.get(key)]);
  }

  undo(): void {
    this.#restore?.();
    for (const [key, value] of this.#before) {
      if (value === ABSENT) this.table.delete(key);
      else this.table.set(key, value);
    }
  }

  keep(): void {
    this.#dropHidden();
    if (this.tail !== undefined) for (const [key, value] of this.tail) this.table.set(key, value);
    this.tail = undefined;
  }

  replace(convert: (value: unknown) => unknown): void {
    const { table } = this;
    const keys = [...this.#before.keys()].filter((key) => table.has(key));
    for (const key of keys) table.set(key, convert(table.get(key)));
    if (keys.some((key) => !Object.is(convert(key), key))) table.replaceKeys?.(convert);
  }

  /** A sum over the keys, so that the order of the writes counts only where it is the order of the table. */
  checksum(): number {
    const { table } = this;
    let sum = 0;
    if (this.#added !== undefined) for (const key of this.#added) sum = hashOfWrite(sum, key);
    for (const [key, before] of this.#before) {
      const after = table.has(key) ? table.get(key) : ABSENT;
      if (Object.is(before, after)) continue;
      const hash = hashOfWrite(key, after);
      // Two equal objects on this member may be one object on another.
      if (typeof before === "object" && hashOfWrite(key, before) === hash) continue;
      sum = (sum + hash) | 0;
    }
    return sum;
  }

  #shows(key: unknown): boolean {
    return this.table.has(key) && this.hidden?.has(key) !== true;
  }

  #note(key: unknown, isShown: boolean): void {
    if (!this.#before.has(key)) this.#before.set(key, isShown ? this.table.get(key) : ABSENT);
  }

  #dropHidden(): void {
    if (this.hidden !== undefined) for (const key of this.hidden) this.table.delete(key);
    this.hidden = undefined;
  }
}
