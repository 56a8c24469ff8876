/** A clean stop leaves no command for the next program to replay, which may have other code. */

import { sleep } from "../../base/runtime.js";
import { isResyncPending, type ProgramContext } from "../context.js";

/**
 * Takes a last snapshot, and seals the state there. A durable store has its state already. A state that differs from
 * the majority's is saved too, because the operator may choose it.
 */
export async function saveState(context: ProgramContext): Promise<void> {
  const { electionTimeout, interpreter, node, queue, runtime, store } = context;
  // The next start copies a state anyway.
  if (isResyncPending(context)) return;
  await catchUp(context);
  // A wrong state is sealed already, and lacks the later entries.
  if (queue.isSealed) return;
  if (store.durability !== undefined || interpreter.versions.isMigratedEarly) return;
  if (!node.status.running || interpreter.versions.version === 0) return;
  const done = new AbortController();
  queue.sealAtNextSnapshot();
  // The node gives a notice of a failure.
  const abort = () => done.abort();
  node.snapshot().then(abort, abort);
  // A snapshot does not begin while a change of the members is uncommitted.
  do await sleep(runtime, electionTimeout, done.signal);
  while (!done.signal.aborted && (queue.isSealed || queue.isStreaming) && !node.status.diskHangs);
  queue.seal();
}

/** Waits briefly for the last commits: a follower hears of one after its caller, who may stop all members at once. */
async function catchUp({ heartbeat, node, queue, runtime }: ProgramContext): Promise<void> {
  const done = new AbortController();
  const abort = () => done.abort();
  const reading = node.isLeader || node.status.leader === 0 ? Promise.resolve() : node.catchUp();
  reading.finally(() => queue.drained()).then(abort, abort);
  await sleep(runtime, heartbeat, done.signal);
}
