/**
 * The objects that a command has added to the state. The command has had them as they are, so they may hold views, or
 * things that are not plain data. Before they become part of the state, they are checked and their views are replaced.
 * Only new objects are visited: the walk ends at each view.
 */

import { type DataKind, dataKindOf, itemsOf } from "../plain-data.js";
import { replaceItems, shallowCopyOf } from "./copies.js";
import { guardOfView, isObject, notPlainError, type Run, rawOf } from "./guard.js";

export class NewObjects {
  readonly #found: Set<object>;
  /** The objects that hold a view. */
  readonly #holders: object[] = [];
  /** The objects and arrays whose items cannot be replaced, because they are frozen or have a read-only field. */
  #locked: Set<object> | undefined;
  /** Names the first thing whose later changes would escape the undo log. */
  #problem: string | undefined;

  /**
   * Finds the new objects of a run, and changes nothing.
   * @throws {DataError} if the state would keep one that is not plain data
   */
  static of({ guards }: Run, inserted: ReadonlySet<object>): NewObjects {
    const all = new NewObjects(inserted);
    if (all.#problem === undefined) return all;
    // The command may have replaced it again, as when it turns a decimal number into text at its end.
    const values = guards.flatMap(({ edits }) => edits?.values() ?? []) as object[];
    const kept = new NewObjects(values.filter((value) => inserted.has(value)));
    if (kept.#problem !== undefined) throw notPlainError(kept.#problem);
    return kept;
  }

  private constructor(roots: Iterable<object>) {
    this.#found = new Set(roots);
    for (const object of this.#found) {
      this.#problem = this.#visit(object);
      if (this.#problem !== undefined) return;
    }
  }

  /** Replaces the views by the state's own objects. Call it when the run's edits have been kept. */
  dropViews({ guards }: Run): void {
    const locked = this.#locked;
    if (locked === undefined || !this.#holders.some((holder) => locked.has(holder))) {
      for (const holder of this.#holders) replaceItems(holder, rawOf);
      return;
    }
    // A frozen object cannot let go of its views. A copy that is not frozen takes its place, as in a snapshot.
    const copies = new Map<unknown, object>();
    for (const object of locked) copies.set(object, shallowCopyOf(object, dataKindOf(object) as DataKind));
    const convert = (item: unknown) => copies.get(item) ?? rawOf(item);
    for (const object of this.#found) replaceItems(copies.get(object) ?? object, convert);
    for (const { edits } of guards) edits?.replace(convert);
  }

  /** Returns what is wrong with the object itself, if anything. */
  #visit(object: object): string | undefined {
    if (typeof object === "function") return "a function";
    const kind = dataKindOf(object);
    if (kind === undefined) return `an instance of ${object.constructor?.name || "a class"}`;
    let isLocked = kind === "Array" && !Object.isExtensible(object);
    let holdsView = false;
    if (kind === "Object") {
      for (const key of Object.keys(object)) {
        const { value, writable } = Object.getOwnPropertyDescriptor(object, key) as PropertyDescriptor;
        if (writable === undefined) return `an object with a getter or setter for ${key}`;
        isLocked ||= !writable;
        holdsView = this.#meet(value) || holdsView;
      }
    } else for (const item of itemsOf(object, kind)) holdsView = this.#meet(item) || holdsView;
    if (holdsView) this.#holders.push(object);
    if (isLocked) {
      this.#locked ??= new Set();
      this.#locked.add(object);
    }
    return undefined;
  }

  /** Queues an item if it is new. Returns whether it is a view that must be replaced. */
  #meet(item: unknown): boolean {
    if (!isObject(item) && typeof item !== "function") return false;
    const guard = guardOfView(item);
    if (guard === undefined) this.#found.add(item);
    return guard !== undefined && guard.raw !== item;
  }
}
