/**
 * A guard stands between handlers and one object of the state. It gives them a view of the object, and notes their
 * writes as {@link Edits}.
 *
 * Invariants:
 *   - An object has at most one guard, so it has one view, and `===` works as on plain data.
 *   - A handler reaches the objects that were in the state before it only as views: every read passes {@link viewOf}.
 *   - A guarded object holds no views: every write passes {@link admit}. A new object may, until its command returns.
 *   - A guard has edits only while a handler runs, and is then listed in that {@link Run}.
 */

import { DataError } from "../plain-data.js";

/**
 * What one handler has done to one object. Each step is noted before it is taken, and can be undone even if it was not
 * taken, because a stack overflow can strike between any two calls.
 */
export interface Edits {
  /** Whether the handler has written to the object. */
  hasWrites(): boolean;
  /** Values that the object holds now. They include all that the handler has written and not overwritten. */
  values(): readonly unknown[];
  undo(): void;
  /** Carries out the deletions that have waited for the command to return. */
  keep(): void;
  /** After `keep`: replaces written values by others. */
  replace(convert: (value: unknown) => unknown): void;
  /** After `keep`: the checksum of the writes; 0 if they have had no effect. */
  checksum(): number;
}

let runs = 0;

/** One call of a handler. */
export class Run {
  readonly id = ++runs;
  /** The guards that have edits, oldest first. */
  readonly guards: Guard[] = [];
  /** The new objects that the handler has put into guarded ones. It keeps getting them as they are, without a view. */
  inserted: Set<object> | undefined;
  /** Whether the handler has deleted a key. Its object may still have that key, so that only the view is up to date. */
  hasDeletions = false;

  get hasWrites(): boolean {
    return this.guards.some(({ edits }) => edits?.hasWrites());
  }
}

/** The code that is running. Handlers are synchronous, so one variable serves all replicas of a process. */
export const current: {
  /** Set while a handler with views runs. */
  run: Run | undefined;
  /** Set while code runs that gets the state itself: a migration, or a handler of a machine that is not atomic. */
  isBypassing: boolean;
  /** The number of views that the latest handler has frozen. */
  frozen: number;
} = { run: undefined, isBypassing: false, frozen: 0 };

/** The key under which a proxy gives its guard. */
export const GUARD = Symbol("guard");

export abstract class Guard<Raw extends object = object, Kind extends Edits = Edits> {
  // Declared only: an initializer in a base class is slow, and a scan makes a guard for each row.
  declare readonly raw: Raw;
  declare view: object;
  declare edits: Kind | undefined;

  constructor(raw: Raw) {
    this.raw = raw;
    this.view = raw;
    this.edits = undefined;
  }

  /** Called each time that a handler reaches the object. Returns the view. */
  enter(): object {
    return this.view;
  }

  isView(object: object): boolean {
    return object === this.view;
  }

  /** The edits of the running handler. Throws if none is running. */
  edit(): Kind {
    if (this.edits !== undefined) return this.edits;
    const { run } = current;
    if (run === undefined) throw strayWriteError();
    const edits = this.begin(run);
    run.guards.push(this);
    this.edits = edits;
    return edits;
  }

  /** Called when the edits have been kept or undone. */
  end(): void {
    this.edits = undefined;
  }

  protected abstract begin(run: Run): Kind;
}

class Existing {
  constructor(object: object) {
    // biome-ignore lint/correctness/noConstructorReturn: a subclass then adds its fields to this object.
    return object;
  }
}

/** Links an object to its guard by a private field, which no other code can see. A WeakMap is four times slower. */
export class Link extends Existing {
  static readonly #ofFrozen = new WeakMap<object, Guard | undefined>();
  #guard: Guard | undefined;

  static get(object: object): Guard | undefined {
    return #guard in object ? object.#guard : Link.#ofFrozen.get(object);
  }

  static set(object: object, guard: Guard | undefined): void {
    if (#guard in object) object.#guard = guard;
    else if (Object.isExtensible(object)) new Link(object).#guard = guard;
    else Link.#ofFrozen.set(object, guard);
  }
}

let makeGuard: (raw: object) => Guard | undefined;

/** Sets the function that makes guards. The kinds of guards depend on this module, so it cannot import them. */
export function setGuardFactory(factory: typeof makeGuard): void {
  makeGuard = factory;
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** What a handler gets for a value of the state. */
export function viewOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null || current.run?.inserted?.has(value) === true) return value;
  return (Link.get(value) ?? firstGuardOf(value))?.enter() ?? value;
}

function firstGuardOf(object: object): Guard | undefined {
  // A migration can store a view that the program has kept. That must not get a view of its own.
  const known = guardOfView(object);
  if (known !== undefined) return known;
  const guard = makeGuard(object);
  if (guard !== undefined) Link.set(object, guard);
  return guard;
}

/** The guard of a view; undefined for any other object, including another proxy around a view. */
export function guardOfView(object: object): Guard | undefined {
  const guard = (object as { [GUARD]?: Guard })[GUARD] ?? Link.get(object);
  return guard?.isView(object) === true ? guard : undefined;
}

/** The state's own object for a view; any other value as it is. */
export function rawOf(value: unknown): unknown {
  return isObject(value) ? (guardOfView(value)?.raw ?? value) : value;
}

/** What the state gets for a value that the running handler writes. */
export function admit(value: unknown): unknown {
  if (!isObject(value) && typeof value !== "function") return value;
  const raw = guardOfView(value)?.raw;
  if (raw !== undefined) return raw;
  const { run } = current;
  if (run === undefined) throw strayWriteError();
  run.inserted ??= new Set();
  run.inserted.add(value);
  return value;
}

/** The error for something that no snapshot could hold. Its message is part of a command's outcome, and so a format. */
export function notPlainError(what: string): DataError {
  return new DataError(`the state cannot hold ${what}: store only plain data`, "state");
}

function strayWriteError(): TypeError {
  return new TypeError(
    "the state can be changed only while a command runs, or members would differ: send a command instead, " +
      "and use the machine's field due for work at a later time",
  );
}
