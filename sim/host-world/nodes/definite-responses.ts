/**
 * Checks a node's response "it is lost, and will never be committed" against what the node itself knows to be
 * committed. The committed part of its log must have another entry at that index, or an entry of a later term before
 * it. Otherwise another member may still commit what was lost here.
 */

import { Node as NodeLayout } from "../../../host/core/abi.js";
import { LostError } from "../../../host/node/errors.js";
import type { EntryPosition } from "../../../host/traits/machine.js";
import type { NodeContext, SimulatedHost } from "./context.js";

/** Sends a request to a running node for one entry of its log, and checks the response. */
export async function checkLoss<T>(world: NodeContext, host: SimulatedHost, ask: () => Promise<T>): Promise<T> {
  const running = host.up;
  if (running === undefined) return ask();
  const { handle } = running.instance;
  const read = (field: number) => running.instance.u64(handle + field);
  const before = read(NodeLayout.last);
  const outcome = ask();
  const index = read(NodeLayout.last);
  // A promotion that waits for its learner is appended later, at an index that is not known here.
  if (index === before) return outcome;
  const term = read(NodeLayout.term);
  try {
    return await outcome;
  } catch (error) {
    if (error instanceof LostError && running.incarnation.alive) {
      world.probe("answers that something is lost");
      const commit = read(NodeLayout.commit);
      const snapshot = { index: read(NodeLayout.snapshotIndex), term: read(NodeLayout.snapshotTerm) };
      if (!isProven(host, { index, term }, commit, snapshot)) {
        const what = `node ${host.id} says that the entry of index ${index} and term ${term} is lost`;
        world.violate("definite answers", `${what}, and has committed nothing beyond index ${commit} that proves it`);
      }
    }
    throw error;
  }
}

function isProven(
  { log }: SimulatedHost,
  { index, term }: EntryPosition,
  commit: number,
  snapshot: EntryPosition,
): boolean {
  const at = Math.min(index, commit);
  // The entries that a leader's snapshot replaces stay in storage until the next flush.
  const there = at > snapshot.index ? log.terms()(at) : at === snapshot.index ? snapshot.term : undefined;
  // It is no longer known which entries a snapshot covers.
  if (typeof there !== "number") return true;
  return index <= commit ? there !== term : there > term;
}
