/**
 * The guard of a plain object or an array, whose view is a proxy. The guard is the proxy's handler.
 *
 * The proxy's target is an empty shell. With the object itself as the target, `Object.freeze` could not be undone, and
 * the engine would forbid a view of a frozen object's fields. If a handler freezes or seals the view, the shell gets
 * the object's fields and is locked in its place. That lasts until the handler returns, as no snapshot would keep it.
 */

import { copyOf } from "./copies.js";
import { current, type Edits, Guard, Link, notPlainError } from "./guard.js";

export type Key = string | symbol;

const NO_PROTOTYPE: object = Object.freeze(Object.create(null));

/** A debugger, and the message of a failed assertion, show a proxy's target. */
class View {
  constructor(readonly of: object) {}
}

class ArrayView extends Array {
  constructor(readonly of: object) {
    super();
  }
}

for (const { prototype } of [View, ArrayView]) {
  Object.defineProperty(prototype, Symbol.for("nodejs.util.inspect.custom"), {
    value(this: object) {
      return copyOf(this);
    },
  });
}

/** Like an assignment, but `__proto__` is an ordinary key. */
export function setField(object: object, key: Key, value: unknown): void {
  if (key !== "__proto__") (object as Record<Key, unknown>)[key] = value;
  else Object.defineProperty(object, key, { value, configurable: true, enumerable: true, writable: true });
}

export abstract class ProxyGuard<Raw extends object, Kind extends Edits>
  extends Guard<Raw, Kind>
  implements ProxyHandler<object>
{
  /** Whether the shell has the fields. Reads then go to the shell, and writes to both the shell and the object. */
  declare isLocked: boolean;

  constructor(raw: Raw) {
    super(raw);
    this.isLocked = false;
    this.view = new Proxy(Array.isArray(raw) ? new ArrayView(raw) : new View(raw), this);
  }

  abstract get(shell: object, key: Key): unknown;
  /** Whether the view has an own field with this key. */
  protected abstract owns(key: Key): boolean;
  protected abstract put(key: Key, value: unknown): void;
  protected abstract remove(key: Key): void;

  /** Where the keys are looked up that the view does not own. */
  protected get inherited(): object {
    return this.getPrototypeOf() ?? NO_PROTOTYPE;
  }

  has(_: object, key: Key): boolean {
    return this.owns(key) || key in this.inherited;
  }

  ownKeys(): Key[] {
    return Reflect.ownKeys(this.raw);
  }

  getPrototypeOf(): object | null {
    return Object.getPrototypeOf(this.raw);
  }

  setPrototypeOf(_: object, prototype: object | null): boolean {
    if (prototype !== this.getPrototypeOf()) throw notPlainError("an object whose prototype was changed");
    return true;
  }

  getOwnPropertyDescriptor(shell: object, key: Key): PropertyDescriptor | undefined {
    if (this.isLocked) return Reflect.getOwnPropertyDescriptor(shell, key);
    if (!this.owns(key)) return undefined;
    const isItem = !isLength(shell, key);
    return { value: this.get(shell, key), writable: true, enumerable: isItem, configurable: isItem };
  }

  set(shell: object, key: Key, value: unknown, receiver: object): boolean {
    if (receiver !== this.view || (key === "__proto__" && !this.owns(key)))
      return Reflect.set(this.inherited, key, value, receiver);
    if (!this.#isWritable(key) || (this.isLocked && !Reflect.set(shell, key, value))) return false;
    this.put(key, value);
    return true;
  }

  deleteProperty(shell: object, key: Key): boolean {
    if (!this.owns(key)) return true;
    if (Reflect.getOwnPropertyDescriptor(this.raw, key)?.configurable === false) return false;
    if (this.isLocked && !Reflect.deleteProperty(shell, key)) return false;
    this.remove(key);
    return true;
  }

  defineProperty(shell: object, key: Key, given: PropertyDescriptor): boolean {
    const exists = this.owns(key);
    const { configurable = exists, enumerable = exists, writable = exists } = given;
    if ("get" in given || "set" in given) throw notPlainError(`an object with a getter or setter for ${String(key)}`);
    if (!enumerable && !isLength(shell, key)) throw notPlainError(`an object with the hidden property ${String(key)}`);
    const isWrite = !exists || "value" in given;
    if (isWrite && !this.#isWritable(key)) return false;
    if (!configurable || !writable) this.#lock(shell);
    if (this.isLocked && !Reflect.defineProperty(shell, key, given)) return false;
    if (isWrite) this.put(key, given.value);
    return true;
  }

  preventExtensions(shell: object): boolean {
    this.#lock(shell);
    return Reflect.preventExtensions(shell);
  }

  override end(): void {
    super.end();
    // A shell cannot be unlocked, so the next handler gets a new guard.
    if (this.isLocked && Link.get(this.raw) === this) Link.set(this.raw, undefined);
  }

  /** The object itself may have been frozen before it entered the state. */
  #isWritable(key: Key): boolean {
    const { raw } = this;
    return (
      Object.isExtensible(raw) || (this.owns(key) && Reflect.getOwnPropertyDescriptor(raw, key)?.writable === true)
    );
  }

  #lock(shell: object): void {
    if (this.isLocked) return;
    this.edit();
    Reflect.deleteProperty(shell, "of");
    for (const key of this.ownKeys()) setField(shell, key, this.get(shell, key));
    Object.setPrototypeOf(shell, this.getPrototypeOf());
    this.isLocked = true;
    current.frozen++;
  }
}

function isLength(shell: object, key: Key): boolean {
  return key === "length" && Array.isArray(shell);
}
