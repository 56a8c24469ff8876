/**
 * The guard of a Map or a Set. Libraries that clone or compare do not take a proxy for one, so the view is the
 * collection itself, with hidden methods of its own (collection-methods.ts). A frozen collection takes no methods: its
 * view is a twin that gets the same writes.
 *
 * Once any Set has a `Symbol.iterator` of its own, V8 spreads all Sets of the process more slowly. So a Set gets that
 * method only when it needs it. Invariant: a Set without the method holds no objects and hides no members.
 */

import { admit, current, Guard, isObject, Link, type Run } from "./guard.js";
import { type Table, TableEdits } from "./table-edits.js";

export type Collection = Map<unknown, unknown> | Set<unknown>;

/** The hidden methods of one kind of collection. */
export interface CollectionKind {
  readonly type: MapConstructor | SetConstructor;
  /** All but `Symbol.iterator`. */
  readonly methods: PropertyDescriptorMap;
  readonly iterator: PropertyDescriptor;
}

/** A collection up to this size is copied at a command's first deletion, so that native code sees the deletion too. */
const MAX_COPIED_SIZE = 32;
/** A Set up to this size is copied as well, rather than given its own iterator. */
const MAX_COPIED_SET_SIZE = 1024;

export class CollectionGuard extends Guard<Collection, TableEdits> implements Table {
  readonly isOrdered = true;
  readonly #kind: CollectionKind;
  readonly #isMap: boolean;
  #hasIterator = false;
  /** The id of the last run that has reached the collection. */
  #enteredIn = 0;

  constructor(raw: Collection, kind: CollectionKind) {
    super(raw);
    this.#kind = kind;
    this.#isMap = kind.type === Map;
    this.#makeView();
  }

  /** The keys and values as the running handler sees them. */
  get shown(): Pick<Table, "get" | "has"> {
    return this.edits ?? this;
  }

  get size(): number {
    const size: number = Reflect.get(this.#kind.type.prototype, "size", this.raw);
    return size - (this.edits?.hidden?.size ?? 0) + (this.edits?.tail?.size ?? 0);
  }

  override enter(): object {
    const { run } = current;
    if (run === undefined || run.id === this.#enteredIn) return this.view;
    this.#enteredIn = run.id;
    // An earlier handler has frozen the view. Immer then also replaces the methods that write.
    if (!Object.isExtensible(this.view)) this.#makeView();
    return this.view;
  }

  /** Any object that is linked to this guard counts, because an earlier view may still be held. */
  override isView(): boolean {
    return true;
  }

  insert(key: unknown, value: unknown): void {
    const edits = this.edit();
    // A collection turns -0 into 0.
    const admitted = key === 0 ? 0 : admit(key);
    if (isObject(admitted)) this.#addIterator();
    edits.set(admitted, this.#isMap ? admit(value) : admitted);
  }

  remove(key: unknown): void {
    const { size } = this;
    // A loop may be under way with the engine's iterator, so a new iterator serves only later commands.
    if (size <= MAX_COPIED_SIZE || !this.#hasIterator) this.saveWhole();
    if (size > MAX_COPIED_SET_SIZE && Object.isExtensible(this.view)) this.#addIterator();
    this.edit().delete(key);
  }

  removeAll(): void {
    this.saveWhole();
    const edits = this.edit();
    for (const key of [...this.#kind.type.prototype.keys.call(this.raw), ...(edits.tail?.keys() ?? [])])
      edits.delete(key);
  }

  saveWhole(): void {
    this.edit().saveWhole(() => {
      const keys = [...this.#kind.type.prototype.keys.call(this.raw)];
      const values = this.#isMap ? [...Map.prototype.values.call(this.raw)] : keys;
      return () => this.#refill(keys, values);
    });
  }

  /** Takes the hidden methods away again, for code that gets the state itself. */
  release(): void {
    for (const name of [...Object.keys(this.#kind.methods), Symbol.iterator]) Reflect.deleteProperty(this.raw, name);
    Link.set(this.raw, undefined);
  }

  rawEntries(): Iterator<[unknown, unknown]> {
    return this.#kind.type.prototype.entries.call(this.raw);
  }

  has(key: unknown): boolean {
    return this.#kind.type.prototype.has.call(this.raw, key);
  }

  get(key: unknown): unknown {
    return this.#isMap ? Map.prototype.get.call(this.raw, key) : key;
  }

  set(key: unknown, value: unknown): void {
    const set: (key: unknown, value: unknown) => void = this.#isMap ? Map.prototype.set : Set.prototype.add;
    set.call(this.raw, key, value);
    if (this.view !== this.raw) set.call(this.view, key, value);
  }

  delete(key: unknown): void {
    this.#kind.type.prototype.delete.call(this.raw, key);
    if (this.view !== this.raw) this.#kind.type.prototype.delete.call(this.view, key);
  }

  replaceKeys(convert: (key: unknown) => unknown): void {
    const { keys, values } = this.#kind.type.prototype;
    this.#refill([...keys.call(this.raw)].map(convert), [...values.call(this.raw)]);
  }

  protected begin(run: Run): TableEdits {
    return new TableEdits(this, run);
  }

  #refill(keys: readonly unknown[], values: readonly unknown[]): void {
    for (const each of [this.raw, this.view]) this.#kind.type.prototype.clear.call(each);
    for (const [at, key] of keys.entries()) this.set(key, values[at]);
  }

  #makeView(): void {
    const { raw } = this;
    const items = this.#isMap ? Map.prototype.entries.call(raw) : Set.prototype.values.call(raw);
    if (!Object.isExtensible(raw)) this.view = Reflect.construct(this.#kind.type, [items]);
    Object.defineProperties(this.view, this.#kind.methods);
    Link.set(this.view, this);
    this.#hasIterator = false;
    if (this.#isMap || [...Set.prototype.values.call(raw)].some(isObject)) this.#addIterator();
  }

  #addIterator(): void {
    if (!this.#hasIterator) Object.defineProperty(this.view, Symbol.iterator, this.#kind.iterator);
    this.#hasIterator = true;
  }
}
