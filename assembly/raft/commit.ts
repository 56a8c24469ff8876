/**
 * The commit index (paper 5.3, 5.4.2). A leader counts replicas only for entries of its own term, and commits earlier entries
 * with them. A member counts as a replica only for entries that are durable on it.
 */

import { EventKind } from "../abi/event";
import { Node, Role } from "../abi/node";
import { markAppends } from "../effects/due-flags";
import { isObserved, recordEvent } from "../effects/events";
import { quorumMatch } from "./quorum";

/** Raises the commit index. */
// @ts-ignore: decorator
@inline
export function commitTo(n: Node, index: u64): void {
  if (index <= n.commit) return;
  assert(index <= n.last);
  n.commit = index;
  if (isObserved(n, EventKind.COMMIT)) recordEvent(n, EventKind.COMMIT, index, n.term);
}

/** Leader: commits the entries that are durable on a quorum. Returns whether the commit index rose. */
export function advanceCommit(n: Node): bool {
  assert(n.role == Role.LEADER);
  const index = quorumMatch(n);
  // Paper figure 8: counting replicas does not commit an entry of an earlier term.
  if (index <= n.commit || index < n.termIndex) return false;
  commitTo(n, index);
  markAppends(n);
  return true;
}

/** Leader: whether an entry of its own term is committed. Only then does it know everything that is committed (thesis 6.4). */
export function isReady(n: Node): bool {
  return n.commit >= n.termIndex;
}
