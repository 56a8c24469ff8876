/** Runs the handler of one command, and checks its outcome against the journal. */

import { type Durability, isPromise, type MaybePromise, type TransactionKind } from "../../machine/machine.js";
import { asyncError } from "../../machine/plain.js";
import type { Rules } from "../../machine/rules.js";
import { isSqliteError, markIfFromInput } from "../../machine/store-errors.js";
import { CommandSkippedError } from "../errors.js";
import type { Entry } from "./entry.js";
import { detachError, encodeError, type KeptResponse, type Outcome, responseOf } from "./outcome.js";
import {
  ChangedOutcomeError,
  checksumOf,
  type OutcomeJournal,
  REFUSED_COMMIT,
  SKIPPED,
  UNDONE,
  withWrites,
} from "./outcome-journal.js";
import type { Versions } from "./versions.js";

type Command = (state: unknown) => unknown;

export interface Execution {
  /** The command's outcome, as a session keeps it. */
  readonly response: KeptResponse;
  /** For a caller on this member: the error itself, with its class and its stack. */
  readonly own: Outcome | undefined;
  readonly checksum: number;
}

/** The part of {@link Versions} that says how a command runs. */
type Code = Pick<Versions, "isAtomic" | "isMigratedEarly" | "machine" | "rules">;

/** Runs a command of a machine in memory. */
export function executeInMemory(name: string, run: Command, state: unknown, code: Code): Execution {
  const { undoLog } = code.machine;
  if (undoLog !== undefined && code.isAtomic) {
    const change = undoLog.change(state, run, (result) => returned(name, expectFinished(name, result), true));
    if ("error" in change) {
      const execution = threw(change.error, undefined);
      return change.isUndone ? undone(execution) : execution;
    }
    // A state that was migrated early has another shape, so its writes cannot be compared with the active version's.
    const writes = code.isMigratedEarly ? undefined : change.checksum;
    return withChecksum(change.value, withWrites(change.value.checksum, writes));
  }
  try {
    const result = undoLog === undefined ? run(state) : undoLog.bypass(() => run(state));
    const execution = returned(name, expectFinished(name, result));
    if (undoLog === undefined || !code.rules.undoesInMemory) return execution;
    return withChecksum(execution, withWrites(execution.checksum, undefined));
  } catch (error) {
    return threw(error, undefined);
  }
}

function expectFinished(name: string, result: unknown): unknown {
  if (!isPromise(result)) return result;
  Promise.resolve(result).catch(() => undefined);
  throw asyncError(`command "${name}"`);
}

/**
 * Runs a command of a durable machine. It throws only for a failure of this member's store.
 * @param undo if it is given, it is called when the command throws or its result cannot be returned
 */
export function execute(
  { body, name }: Entry,
  run: () => unknown,
  durability: Durability,
  undo?: () => void,
): MaybePromise<Execution> {
  const succeed = (result: unknown) => returned(name, result, undo !== undefined);
  const fail = (error: unknown) => {
    undo?.();
    markIfFromInput(error, body);
    return threw(error, durability);
  };
  try {
    const result = run();
    return isPromise(result) ? Promise.resolve(result).then(succeed).catch(fail) : succeed(result);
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
  readonly rules: Rules;
}

/**
 * Like {@link execute}, in a transaction of its own that stores the index. Until the end of the batch, the store may call `run` again.
 * @throws {ChangedOutcomeError} before the store keeps the changes
 */
export async function executeIsolated(
  { entry, index, isAtomic, kind, rules }: IsolatedCommand,
  run: () => unknown,
  durability: Durability,
  journal: OutcomeJournal,
  beforeCommit?: (execution: Execution) => void,
): Promise<Execution> {
  let execution: Execution | undefined;
  let isUndone = false;
  const undo = () => {
    isUndone = true;
    durability.isolation?.undoCommand();
  };
  const keep = (ran: Execution) => {
    const executed = isUndone ? undone(ran) : ran;
    const recorded = journal.find(entry, index) ?? executed.checksum;
    if (recorded !== executed.checksum && recorded !== REFUSED_COMMIT) throw new ChangedOutcomeError(entry.name, index);
    execution = executed;
    beforeCommit?.(executed);
  };
  const apply = () => {
    isUndone = false;
    const executing =
      isAtomic && rules.undoesBadResults
        ? execute(entry, run, durability, undo)
        : execute(entry, isAtomic ? () => catching(run, undo) : run, durability);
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

function catching(run: () => unknown, undo: () => void): unknown {
  const onError = (error: unknown) => {
    undo();
    throw error;
  };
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

/** Members that differ only in `atomic` have the same error and other states. The checksum shows it. */
function undone(execution: Execution): Execution {
  return withChecksum(execution, execution.checksum ^ UNDONE);
}

function withChecksum({ own, response }: Execution, checksum: number): Execution {
  return { response, own, checksum };
}

function returned(name: string, result: unknown, canUndo = false): Execution {
  return { response: responseOf(name, result, canUndo), own: undefined, checksum: checksumOf({ result }) };
}

/** The execution of a command that has thrown. It rethrows a failure of this member's store. */
function threw(error: unknown, durability: Durability | undefined): Execution {
  if (durability?.isFatal(error) === true) throw error;
  return { response: encodeError(error), own: { error: detachError(error) }, checksum: checksumOf({ error }) };
}
