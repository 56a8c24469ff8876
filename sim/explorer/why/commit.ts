/** Explains a commit: the client's request, and when each node had the entry on disk. */

import { EntryKind, MessageKind, Role } from "../../../host/core/abi.js";
import { MessageColumn, NodeColumn } from "../history.js";
import { listOf } from "../lists.js";
import { entryText } from "../text/entry-text.js";
import { readMatch } from "../text/message-fields.js";
import type { Cause } from "./explanation.js";
import type { Heard, Past } from "./past.js";

/** @param entry the index of an entry that the node considers committed at the position */
export function whyCommitted(past: Past, node: number, position: number, entry: number): Cause[] {
  const at = past.reached(node, position, NodeColumn.COMMIT, entry);
  // Others may have been committed with it: a leader counts disks for the last of them.
  const commit = past.get(node, at, NodeColumn.COMMIT);
  if (past.get(node, at, NodeColumn.ROLE) === Role.LEADER) return byMajority(past, node, at, entry);
  const serial = past.arrival(at);
  if (serial === 0)
    return [{ position: at, text: `Node ${node} knows from its disk that entries up to ${commit} are committed.` }];
  const leader = past.message(serial, MessageColumn.FROM);
  const made = past.message(serial, MessageColumn.MADE);
  const told = { position: at, text: `Node ${leader} told node ${node} that entries up to ${commit} are committed.` };
  const led = past.reached(leader, made, NodeColumn.COMMIT, entry);
  if (past.get(leader, led, NodeColumn.ROLE) !== Role.LEADER) return [told];
  return [...byMajority(past, leader, led, entry), told];
}

/** Explains a leader's commit: a majority has the entry on disk, or a later one. */
function byMajority(past: Past, leader: number, at: number, entry: number): Cause[] {
  const commit = past.get(leader, at, NodeColumn.COMMIT);
  const causes = byDisks(past, leader, at, commit);
  if (entry === commit) return causes;
  return [...causes, { position: at, text: `Entry ${entry} stands before it in the log, and is committed with it.` }];
}

function byDisks(past: Past, leader: number, at: number, commit: number): Cause[] {
  const appended = firstWith(past, leader, at, NodeColumn.WRITTEN, commit);
  const durable = firstWith(past, leader, at, NodeColumn.DURABLE, commit);
  const known = firstReplies(past, leader, [appended, at], commit);
  const causes = [request(past, leader, appended, commit)];
  for (const { from, serial } of known) {
    causes.push({
      position: past.message(serial, MessageColumn.MADE),
      text: `Node ${from} had it on disk, and said so.`,
    });
  }
  const own = past.history.node(leader, at, NodeColumn.DURABLE);
  const isOwn = past.branch.world.tree.index(own) >= commit;
  if (isOwn) causes.push({ position: durable, text: `Node ${leader} had it on its own disk.` });
  causes.sort((a, b) => a.position - b.position);
  const holders = [...known.map(({ from }) => from), ...(isOwn ? [leader] : [])];
  const of = past.voters(leader, at);
  const text = `On disk on ${listOf(holders)}: ${holders.length} of ${of}. No later leader can be elected without it, so it is committed.`;
  return [...causes, { position: at, text }];
}

/** The first position from which on a node's log, by one of its columns, holds an entry that it holds at a position. */
function firstWith(past: Past, node: number, position: number, column: number, index: number): number {
  const { tree } = past.branch.world;
  const rows = past.history.nodes[node];
  let row = past.history.rowOf(node, position);
  if (rows === undefined) return 0;
  while (row > 0 && tree.index(rows.at(row - 1, column)) >= index) row--;
  return rows.at(row, NodeColumn.SINCE);
}

/** The first response of each node that says that it has an entry. */
function firstReplies(past: Past, leader: number, range: readonly [number, number], index: number): Heard[] {
  const replies = past.heard(leader, range, MessageKind.APPEND_REPLY);
  const telling = replies.filter(({ serial }) => readMatch(past.history.bytesOf(serial)) >= index);
  return telling.filter(({ from }, i) => telling.findIndex((other) => other.from === from) === i);
}

/** Explains where an entry comes from. */
function request(past: Past, leader: number, at: number, index: number): Cause {
  const { settings, world } = past.branch;
  let entry = past.get(leader, at, NodeColumn.WRITTEN);
  while (world.tree.index(entry) > index) entry = world.tree.parent(entry);
  if (world.tree.kind(entry) === EntryKind.NOOP) {
    return { position: at, text: `Node ${leader} had just been elected, and began its term with entry ${index}.` };
  }
  const text = entryText(world.tree, entry, settings.sessions);
  const what = text === "members" ? "a change of members" : `"${text}"`;
  return {
    position: at,
    text: `Node ${leader} was asked for ${what}, wrote it down as entry ${index}, and sent it to the others.`,
  };
}
