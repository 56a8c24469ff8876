/** The guard of a plain object. */

import { admit, GUARD, type Run, viewOf } from "./guard.js";
import { type Key, ProxyGuard, setField } from "./proxy-guard.js";
import { type Table, TableEdits } from "./table-edits.js";

type Fields = Record<Key, unknown>;

export class ObjectGuard extends ProxyGuard<object, TableEdits> {
  get(shell: object, key: Key): unknown {
    if (key === GUARD) return this;
    if (this.isLocked) return Reflect.get(shell, key);
    const { edits } = this;
    // Without this test, the prototype would get a view.
    if (edits?.hidden === undefined && key !== "__proto__") return viewOf((this.raw as Fields)[key]);
    if (!this.owns(key)) return Reflect.get(this.inherited, key, this.view);
    return viewOf(edits === undefined ? (this.raw as Fields)[key] : edits.get(key));
  }

  override ownKeys(): Key[] {
    const keys = super.ownKeys();
    const { hidden, tail } = this.edits ?? {};
    if (hidden === undefined) return keys;
    const shown = keys.filter((key) => !hidden.has(key));
    if (tail === undefined) return shown;
    // The engine knows where the keys belong that are numbers.
    return Reflect.ownKeys(Object.fromEntries([...shown, ...tail.keys()].map((key) => [key, 0])));
  }

  protected owns(key: Key): boolean {
    return this.edits === undefined ? Object.hasOwn(this.raw, key) : this.edits.has(key);
  }

  protected put(key: Key, value: unknown): void {
    this.edit().set(key, admit(value));
  }

  protected remove(key: Key): void {
    this.edit().delete(key);
  }

  protected begin(run: Run): TableEdits {
    return new TableEdits(new FieldTable(this.raw), run);
  }
}

class FieldTable implements Table {
  readonly isOrdered = false;

  constructor(private readonly object: object) {}

  has(key: Key): boolean {
    return Object.hasOwn(this.object, key);
  }

  get(key: Key): unknown {
    return (this.object as Fields)[key];
  }

  set(key: Key, value: unknown): void {
    // Undoing a write that a read-only field has refused must not throw.
    if (!Object.is(this.get(key), value) || !this.has(key)) setField(this.object, key, value);
  }

  delete(key: Key): void {
    Reflect.deleteProperty(this.object, key);
  }
}
