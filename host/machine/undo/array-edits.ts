/**
 * The edits of an array: a list of splices. Undoing them in reverse costs about as much as making them did.
 *
 * `Array.prototype.splice.call(view, ...)`, as in lodash's `remove`, assigns each later item anew. So that a loop of
 * such calls does not fill the heap, repeated assignments to one index share a step.
 */

import { hashOfItem, hashOfWrite } from "./checksum.js";
import { replaceItems } from "./copies.js";
import type { Edits } from "./guard.js";

/** The most items that one call of `splice` gets as arguments. */
const MAX_ARGUMENTS = 8192;
/** A step with more items than this hashes each of them with a small budget. It is part of the checksum's format. */
const MANY_ITEMS = 64;
/** Assignments share steps only from this many steps on, which spares small commands the index. */
const MANY_STEPS = 32;

interface Step {
  readonly start: number;
  /** The array's length before the step. */
  readonly length: number;
  readonly before: readonly unknown[];
  after: readonly unknown[];
}

export class ArrayEdits implements Edits {
  readonly #steps: Step[] = [];
  /** By index, the step of its last assignment. No later step has moved items. */
  #assignments: Map<number, Step> | undefined;

  constructor(private readonly array: unknown[]) {}

  /** Notes that `count` items from `start` on are about to be replaced by `after`. */
  note(start: number, count: number, after: readonly unknown[]): void {
    const { array } = this;
    if (after.length !== count && start + count < array.length) this.#assignments = undefined;
    this.#steps.push({ start, length: array.length, before: array.slice(start, start + count), after });
  }

  /** Notes that an item is about to be assigned. Sharing a step changes neither the undoing nor the checksum. */
  noteAssignment(at: number, item: unknown): void {
    const step = this.#assignments?.get(at);
    if (step !== undefined && at in this.array && Object.is(step.after[0], this.array[at])) {
      step.after = [item];
      return;
    }
    this.note(at, 1, [item]);
    if (this.#steps.length < MANY_STEPS) return;
    this.#assignments ??= new Map();
    this.#assignments.set(at, this.#steps.at(-1) as Step);
  }

  hasWrites(): boolean {
    return this.#steps.length > 0;
  }

  values(): readonly unknown[] {
    return this.array;
  }

  undo(): void {
    const { array } = this;
    for (const { before, length, start } of this.#steps.reverse()) {
      const growth = array.length - length;
      if (growth !== 0 && start + before.length >= length) array.length = length;
      else if (growth > 0) array.splice(start, growth);
      // This only makes room, and the loop below fills it.
      else for (let room = -growth; room > 0; room -= MAX_ARGUMENTS) array.splice(start, 0, ...blanks(room));
      for (let at = 0; at < before.length; at++) {
        if (at in before) Reflect.set(array, start + at, before[at]);
        else Reflect.deleteProperty(array, start + at);
      }
    }
  }

  keep(): void {}

  replace(convert: (value: unknown) => unknown): void {
    replaceItems(this.array, convert);
  }

  /** Each step adds its new items and subtracts its old ones, so a value that is overwritten again does not count. */
  checksum(): number {
    let sum = this.array.length - (this.#steps[0] ?? this.array).length;
    for (const { after, before, start } of this.#steps) {
      const count = Math.max(after.length, before.length);
      const hash = count > MANY_ITEMS ? hashOfItem : hashOfWrite;
      for (let at = 0; at < count; at++) {
        if (at in after && at in before && Object.is(after[at], before[at])) continue;
        if (at in after) sum = (sum + hash(start + at, after[at])) | 0;
        if (at in before) sum = (sum - hash(start + at, before[at])) | 0;
      }
    }
    return sum;
  }
}

function blanks(count: number): number[] {
  return new Array<number>(Math.min(count, MAX_ARGUMENTS)).fill(0);
}
