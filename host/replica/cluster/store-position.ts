/**
 * A durable store skips the entries up to its index. That is right only while the log has the entries that the store has applied. A
 * follower's store may be ahead of its log for a moment, because the leader sends the same entries again. A follower's node stops if its
 * leader sends other entries (node/monitors/history-monitor.ts).
 */

import { reasonOf } from "../../base/fs-errors.js";
import { sleep } from "../../base/runtime.js";
import type { ReplicaRecord } from "../../member/directory/replica-record.js";
import { COPY_HINT } from "../../storage/wal/errors.js";
import type { ProgramContext } from "../context.js";
import { StateNeededError } from "../state/interpreter.js";

/** The store of a durable machine holds commands that the cluster's log has lost for good. */
export class StoreAheadError extends Error {
  override readonly name = "StoreAheadError";
  constructor(storedIndex: number, logIndex: number) {
    super(
      `the machine's store is at index ${storedIndex}, and the log is intact only up to ${logIndex}: the store has commands that other ` +
        `members would never get (${COPY_HINT}). Move the store's files away (usually machine/ in the data directory), and start again: ` +
        "it is rebuilt from the snapshot and the log",
    );
  }
}

/**
 * Checks the store at the first start after a recovery.
 * @throws {StoreAheadError}
 */
export async function checkRecoveredStore(record: ReplicaRecord, storedIndex: number): Promise<void> {
  const { intactIndex } = record.facts;
  if (intactIndex === undefined) return;
  if (storedIndex > intactIndex) throw new StoreAheadError(storedIndex, intactIndex);
  await record.update({ intactIndex: undefined });
}

/**
 * Checks the store of a new leader, whose first entry comes after everything that was ever committed.
 * @returns the reason for stopping
 */
export function checkLeaderStore({ interpreter, node, record }: ProgramContext): StoreAheadError | undefined {
  const { storedIndex } = interpreter;
  const { lastIndex } = node.status;
  if (storedIndex < lastIndex) return undefined;
  // Otherwise each restart would add an entry, until the log had passed the store.
  record.update({ intactIndex: lastIndex - 1 }).catch(() => undefined);
  return new StoreAheadError(storedIndex, lastIndex - 1);
}

/**
 * The index up to which the store proves that the log is committed. A copied store proves nothing until it has applied a later entry: it
 * may cover uncommitted entries of this log, which the leader is right to replace.
 */
export function appliedFromLog(record: ReplicaRecord, storedIndex: number): number {
  return storedIndex > (record.facts.copiedIndex ?? 0) ? storedIndex : 0;
}

/**
 * Records that a copy is about to replace the store. It waits until the whole record is durable, because the next start
 * needs the record to pass over the entries that the copy covers. A state in memory may be lost before its snapshot,
 * and the record then tells the next start that callers have heard of commands up to this index.
 * @throws {StateNeededError} if the replica stops first
 */
export async function recordCopiedStore(context: ProgramContext, index: number, version: number): Promise<void> {
  const { heartbeat, id, notices, record, runtime, signal, store } = context;
  const report = (error: unknown) => {
    const problem = `member ${id} cannot write ${record.name} before it replaces its state`;
    const message = `${problem}, and tries again: ${reasonOf(error)}`;
    notices.throttled("copied store", runtime.now(), () => ({ kind: "state-needed", message }));
    return false;
  };
  const copiedIndex = Math.max(index, record.facts.copiedIndex ?? 0);
  const facts = { copiedIndex, ...(store.durability !== undefined && { copiedVersion: version }) };
  while (!(await record.update(facts).then(() => true, report))) {
    await sleep(runtime, heartbeat, signal);
    if (signal.aborted) throw new StateNeededError("the copy of a state is not complete", "start the member again");
  }
}
