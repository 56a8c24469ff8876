/** A clean stop leaves no command for the next program to replay, which may have other code. */

import { sleep } from "../../base/runtime.js";
import { isResyncPending, type ProgramContext } from "../context.js";
import type { EditDetector } from "./edit-detector.js";

/** Takes a last snapshot, and seals the state there. A durable store has its state already. */
export async function saveState(context: ProgramContext, edits: EditDetector): Promise<void> {
  const { electionTimeout, interpreter, node, queue, record, runtime, store } = context;
  // The next start copies a state anyway.
  if (isResyncPending(context)) return;
  await catchUp(context);
  // A wrong state is sealed already, and lacks the later entries.
  if (queue.isSealed) return;
  if (store.durability !== undefined || interpreter.versions.isMigratedEarly) return;
  // A replay may heal a state that went wrong in memory, but must not replace one that a resync has chosen.
  const isChosen = record.facts.resync?.unsaved.includes(context.id) === true && !isResyncPending(context);
  if (node.isCorrupt && !edits.hasSeenEdit && !isChosen) return interpreter.journal.clear();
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
  const reading = node.isLeader || node.status.leader === 0 ? Promise.resolve() : node.read("index");
  reading.finally(() => queue.drained()).then(abort, abort);
  await sleep(runtime, heartbeat, done.signal);
}
