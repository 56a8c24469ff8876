/** Runs the handler of one command, and checks its outcome against the journal. */

import { type Durability, isPromise, type MaybePromise, type TransactionKind } from "../../machine/machine.js";
import { asyncError } from "../../machine/plain.js";
import { isSqliteError, markIfFromInput } from "../../machine/store-errors.js";
import { CommandSkippedError } from "../errors.js";
import type { Entry } from "./entry.js";
import { detachError, encodeError, encodeResult, type Outcome } from "./outcome.js";
import {
  ChangedOutcomeError,
  checksumOf,
  type OutcomeJournal,
  REFUSED_COMMIT,
  SKIPPED,
  UNDONE,
} from "./outcome-journal.js";

export interface Execution {
  /** The command's outcome, encoded as a session stores it. */
  readonly response: Uint8Array;
  /** For a caller on this member: a result that needs no copy, or the error itself with its class and its stack. */
  readonly own: Outcome | undefined;
  readonly checksum: number;
}

export function executeInMemory(name: string, run: () => unknown): Execution {
  try {
    const result = run();
    if (!isPromise(result)) return returned(name, result);
    Promise.resolve(result).catch(() => undefined);
    throw asyncError(`command "${name}"`);
  } catch (error) {
    return threw(error, undefined);
  }
}

/** Runs a command of a durable machine. It throws only for a failure of this member's store. */
export function execute({ body, name }: Entry, run: () => unknown, durability: Durability): MaybePromise<Execution> {
  const fail = (error: unknown) => {
    markIfFromInput(error, body);
    return threw(error, durability);
  };
  try {
    const result = run();
    if (!isPromise(result)) return returned(name, result);
    return Promise.resolve(result)
      .then((value) => returned(name, value))
      .catch(fail);
  } catch (error) {
    return fail(error);
  }
}

export interface IsolatedCommand {
  readonly entry: Entry;
  readonly index: number;
  readonly kind: TransactionKind;
  /** Whether the command's changes are undone if it throws. */
  readonly isAtomic: boolean;
}

/**
 * Like {@link execute}, in a transaction of its own that stores the index. Until the end of the batch, the store may call `run` again.
 * @throws {ChangedOutcomeError} before the store keeps the changes
 */
export async function executeIsolated(
  { entry, index, isAtomic, kind }: IsolatedCommand,
  run: () => unknown,
  durability: Durability,
  journal: OutcomeJournal,
  beforeCommit?: (execution: Execution) => void,
): Promise<Execution> {
  let execution: Execution | undefined;
  let isUndone = false;
  const undo = (error: unknown) => {
    isUndone = true;
    durability.isolation?.undoCommand();
    throw error;
  };
  const keep = (ran: Execution) => {
    // Members that differ only in `atomic` have the same error and other rows. The checksum shows it.
    const executed = isUndone ? { ...ran, checksum: ran.checksum ^ UNDONE } : ran;
    const recorded = journal.find(entry, index) ?? executed.checksum;
    if (recorded !== executed.checksum && recorded !== REFUSED_COMMIT) throw new ChangedOutcomeError(entry.name, index);
    execution = executed;
    beforeCommit?.(executed);
  };
  const apply = () => {
    isUndone = false;
    const executing = execute(entry, isAtomic ? () => catching(run, undo) : run, durability);
    return isPromise(executing) ? executing.then(keep) : keep(executing);
  };
  try {
    await durability.transaction(index, apply, kind);
  } catch (error) {
    if (execution === undefined || !isSqliteError(error)) throw error;
    execution = { ...threw(error, durability), checksum: REFUSED_COMMIT };
    beforeCommit?.(execution);
    await durability.transaction(index, () => undefined);
  }
  if (execution === undefined) throw new Error("transaction() of the machine must call apply(), and wait for it");
  return execution;
}

function catching(run: () => unknown, onError: (error: unknown) => never): unknown {
  try {
    const result = run();
    return isPromise(result) ? Promise.resolve(result).catch(onError) : result;
  } catch (error) {
    return onError(error);
  }
}

/** Runs a transaction of a durable store, and checks that the store has kept to its contract. */
export async function transact(
  durability: Durability,
  index: number,
  apply: () => MaybePromise<void>,
  kind?: TransactionKind,
): Promise<void> {
  if (durability.isolation !== undefined) return void (await durability.transaction(index, apply, kind));
  let calls = 0;
  let isComplete = false;
  const complete = () => {
    isComplete = true;
  };
  const applyOnce = () => {
    if (++calls > 1) throw new Error("transaction() of the machine must call apply() only once");
    const applying = apply();
    return isPromise(applying) ? applying.then(complete) : complete();
  };
  await durability.transaction(index, applyOnce, kind);
  if (!isComplete || calls > 1)
    throw new Error("transaction() of the machine must call apply() once, wait for it, and pass its errors on");
}

/** The execution of a command that an operator has skipped. */
export function skipped(name: string, index: number): Execution {
  const error = new CommandSkippedError(name, index);
  return { response: encodeError(error), own: { error: detachError(error) }, checksum: SKIPPED };
}

function returned(name: string, result: unknown): Execution {
  const outcome = { result };
  const response = encodeResult(name, result);
  return { response, own: typeof result === "object" ? undefined : outcome, checksum: checksumOf(outcome) };
}

/** The execution of a command that has thrown. It rethrows a failure of this member's store. */
function threw(error: unknown, durability: Durability | undefined): Execution {
  if (durability?.isFatal(error) === true) throw error;
  return { response: encodeError(error), own: { error: detachError(error) }, checksum: checksumOf({ error }) };
}
