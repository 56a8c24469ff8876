/**
 * The undo log of machines in memory: only a command that returns changes the state. The state stays plain data. A
 * handler gets views of it (guard.ts), which write through and note how to undo each write.
 *
 * Invariants between two handlers: the state holds no views, no guard has edits, no key is hidden, and
 * `structuredClone` is the runtime's own.
 */

import { isError } from "../../base/realms.js";
import { dataKindOf } from "../plain-data.js";
import { ArrayGuard } from "./array-guard.js";
import { hashOfChange } from "./checksum.js";
import { type Collection, CollectionGuard } from "./collection-guard.js";
import { MAP, SET } from "./collection-methods.js";
import { cloneableOf, copyOf, withoutViews } from "./copies.js";
import { current, type Guard, isObject, Run, setGuardFactory, viewOf } from "./guard.js";
import { LeafGuard } from "./leaf-guard.js";
import { NewObjects } from "./new-objects.js";
import { ObjectGuard } from "./object-guard.js";

type Handler = (state: unknown) => unknown;

/** How a command has ended. `checksum` covers its writes, and `isUndone` says whether it had made any. */
export type Change<Value> =
  | { readonly value: Value; readonly checksum: number }
  | { readonly error: unknown; readonly isUndone: boolean };

/** The ways to call a function of a machine in memory. No result or error that they give holds a view. */
export interface UndoLog {
  /**
   * Calls a command with a view of the state. Its writes stay only if both it and `accept` return.
   * @param accept gets the command's result, which may share objects with the state
   */
  change<Value>(state: unknown, command: Handler, accept: (result: unknown) => Value): Change<Value>;
  /**
   * Calls a query or a timer's function with a view of the state, and undoes its writes.
   * @param onUndone called if there were any
   */
  read<Result>(state: unknown, reader: (state: unknown) => Result, onUndone?: () => void): Result;
  /** Runs code that has the state itself, and may change it. */
  bypass<Result>(call: () => Result): Result;
  /** The number of views that the latest handler has frozen. That lasts only for the call, so each call pays again. */
  countFrozen(): number;
}

setGuardFactory((raw): Guard | undefined => {
  const kind = dataKindOf(raw);
  if (kind === "Object") return new ObjectGuard(raw);
  if (kind === "Array") return new ArrayGuard(raw as unknown[]);
  if (kind === "Map" || kind === "Set") return new CollectionGuard(raw as Collection, kind === "Map" ? MAP : SET);
  return kind === undefined ? undefined : new LeafGuard(raw as Date | Uint8Array);
});

export const undoLog: UndoLog = { change, read, bypass, countFrozen: () => current.frozen };

function change<Value>(state: unknown, command: Handler, accept: (result: unknown) => Value): Change<Value> {
  return withRun((run) => {
    let newObjects: NewObjects | undefined;
    let value: Value;
    try {
      const result = command(viewOf(state));
      newObjects = run.inserted && NewObjects.of(run, run.inserted);
      const plain = run.hasDeletions ? copyOf(result) : withoutViews(result);
      // From here on, collections give their own objects, which are faster to read.
      current.run = undefined;
      value = accept(plain);
    } catch (error) {
      return { error: detach(error), isUndone: undo(run) };
    }
    for (const { edits } of run.guards) edits?.keep();
    // This comes first, because the next step may replace a key that the edits have noted.
    const checksum = checksumOf(run, state);
    newObjects?.dropViews(run);
    return { value, checksum };
  });
}

function read<Result>(state: unknown, reader: (state: unknown) => Result, onUndone?: () => void): Result {
  let isUndone = false;
  try {
    return withRun((run) => {
      try {
        const result = reader(viewOf(state));
        return (run.hasWrites ? copyOf(result) : withoutViews(result)) as Result;
      } catch (error) {
        throw detach(error);
      } finally {
        isUndone = undo(run);
      }
    });
  } finally {
    if (isUndone) onUndone?.();
  }
}

function bypass<Result>(call: () => Result): Result {
  const { isBypassing } = current;
  current.isBypassing = true;
  try {
    return call();
  } finally {
    current.isBypassing = isBypassing;
  }
}

function withRun<Result>(call: (run: Run) => Result): Result {
  const { isBypassing, run: outer } = current;
  const run = new Run();
  const clone = globalThis.structuredClone;
  // The runtime's function refuses every proxy. Handlers are synchronous, so no other code sees its replacement.
  const replacesClone = clone !== cloneViews && clone !== undefined;
  if (replacesClone) {
    runtimeClone = clone;
    globalThis.structuredClone = cloneViews;
  }
  current.run = run;
  current.frozen = 0;
  current.isBypassing = false;
  try {
    return call(run);
  } finally {
    current.run = outer;
    current.isBypassing = isBypassing;
    if (replacesClone) globalThis.structuredClone = clone;
    for (const guard of run.guards) guard.end();
  }
}

let runtimeClone: typeof structuredClone;

function cloneViews<Value>(...args: [Value, StructuredSerializeOptions?]): Value {
  return Reflect.apply(
    runtimeClone,
    undefined,
    args.map((each, at) => (at === 0 ? cloneableOf(each) : each)),
  );
}

/** Undoes a run's writes, the newest object first. Returns whether there were any. */
function undo(run: Run): boolean {
  if (!run.hasWrites) return false;
  for (const { edits } of run.guards.toReversed()) edits?.undo();
  return true;
}

/** A sum over the changed objects. The state itself is not hashed as an owner, so `initial` may gain a field. */
function checksumOf({ guards }: Run, state: unknown): number {
  let sum = 0;
  for (const { edits, raw } of guards) {
    const writes = edits?.checksum() ?? 0;
    if (writes !== 0) sum = (sum + (raw === state ? writes : hashOfChange(raw, writes))) | 0;
  }
  return sum;
}

/** Gives a thrown value copies of the state's objects, as they are before the undoing. */
function detach(error: unknown): unknown {
  try {
    if (!isError(error)) return copyOf(error);
    const errors = new Set<object>([error]);
    for (const each of errors) {
      for (const key of Object.getOwnPropertyNames(each)) {
        const value: unknown = key === "stack" ? undefined : Reflect.get(each, key);
        if (isError(value)) errors.add(value);
        else if (isObject(value)) Reflect.set(each, key, copyOf(value));
      }
    }
  } catch {
    // A getter of the error has thrown. The outcome leaves that field out.
  }
  return error;
}
