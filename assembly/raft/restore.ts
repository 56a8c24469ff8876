/**
 * Restores a node from storage before it starts: hard state, where the log begins, and the log. The window keeps the newest
 * entries. Configurations take effect as if their entries had just been appended.
 */

import { Node } from "../abi/node";
import { PlanLimit } from "../abi/plan";
import { StatusCode } from "../abi/status-code";
import { planOf } from "../state/arena";
import { isNumber } from "../state/memory";
import { configurationIsValid } from "../wire/configuration";
import { countEntries, NONE } from "../wire/validate";
import { appendEncoded } from "./membership";
import { restartElectionTimer } from "./role";
import { beginLog } from "./snapshot";

/** Term and vote. */
export function restoreHardState(n: Node, term: u64, vote: u32): i32 {
  if (!isNumber(term) | ((term == 0) & (vote != 0))) return StatusCode.BAD_ARGUMENT;
  if (term < n.lastTerm) return StatusCode.BAD_LOG;
  n.term = term;
  n.savedTerm = term;
  n.vote = vote;
  n.savedVote = vote;
  return StatusCode.OK;
}

/** Where the log begins, and the configuration at that index. If `length` is 0, the node does not know any members yet. */
export function restoreSnapshot(
  n: Node,
  index: u64,
  term: u64,
  compacted: u64,
  configuration: usize,
  length: u32,
): i32 {
  if (!isNumber(index | term) | (compacted > index) | ((index == 0) != (term == 0))) return StatusCode.BAD_ARGUMENT;
  if ((n.last != n.snapshotIndex) | (term > n.term)) return StatusCode.BAD_LOG;
  if (length != 0 && !configurationIsValid(configuration, length, planOf(n))) {
    return StatusCode.BAD_CONFIGURATION;
  }
  beginLog(n, index, term, configuration, length);
  n.compacted = compacted;
  n.savedCompacted = compacted;
  return StatusCode.OK;
}

/** Complete entries that follow the last restored one. */
export function restoreEntries(n: Node, entries: usize, length: u32): i32 {
  if ((entries & 7) != 0) return StatusCode.BAD_LOG;
  // All entries are checked before the first one is restored.
  const count = countEntries(entries, length, n.lastTerm, n.term, planOf(n));
  if (count == NONE || !isNumber(n.last + count)) return StatusCode.BAD_LOG;
  // The whole log is durable, so any entry may leave the window.
  const next = appendEncoded(n, entries, entries + length, PlanLimit.NUMBER);
  assert(next == entries + length);
  n.durable = n.last;
  n.written = n.last;
  return StatusCode.OK;
}

/** Starts to accept inputs. The node may have acknowledged a leader before the restart, so it sticks to this leader for one timeout. */
export function start(n: Node): void {
  n.lastHeard = n.now;
  n.round = planOf(n).incarnation;
  // The host may have taken the term from the snapshot, and may still be writing it.
  n.hardStatePending = u16(n.term == n.snapshotTerm);
  restartElectionTimer(n);
}
