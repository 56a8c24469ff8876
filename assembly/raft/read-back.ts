/** Reads entries from storage that have left the window: for followers that lag, and for the state machine after a restart. */

import { Entry, EntryFrame } from "../abi/entry";
import { MessageFormat } from "../abi/message";
import { Node } from "../abi/node";
import { StatusCode } from "../abi/status-code";
import { Effects } from "../effects/effects";
import { planOf } from "../state/arena";
import { low } from "../state/memory";
import { knowsTerm, sizeOf, termAt } from "../state/window";
import { outboxOf, writeAppend } from "../wire/encode";

/** Where the entries of a message in the outbox begin. */
// @ts-ignore: decorator
@inline
export function outboxEntries(n: Node): usize {
  return changetype<usize>(outboxOf(n)) + MessageFormat.APPEND;
}

/**
 * Reads at most `count` entries from `index` on into the outbox, leaving room for the fixed part of an Append.
 * @returns their bytes, 0 if storage will have them later, or StatusCode.STORAGE_FAILED
 */
export function readEntries<Sink extends Effects>(n: Node, index: u64, count: u32): i32 {
  const capacity = planOf(n).maxMessage - MessageFormat.APPEND;
  const bytes = changetype<Sink>(0).read(n, index, count, outboxEntries(n), capacity);
  if (bytes < 0) return StatusCode.STORAGE_FAILED;
  assert(<u32>bytes <= capacity);
  return bytes;
}

/** Writes an Append with entries from storage, as many as fit `room`; see encodeAppend. */
export function readBack<Sink extends Effects>(n: Node, next: u64, withEntries: bool, room: u32): i32 {
  const prevIndex = next - 1;
  let prevTerm: u64 = 0;
  if (knowsTerm(n, prevIndex)) {
    prevTerm = termAt(n, prevIndex);
  } else if (prevIndex == n.snapshotIndex) {
    prevTerm = n.snapshotTerm;
  } else if (prevIndex != 0) {
    const status = readEntries<Sink>(n, prevIndex, 1);
    if (status <= 0) return status;
    prevTerm = changetype<Entry>(outboxEntries(n)).term;
  }
  let bytes: u32 = 0;
  let count: u32 = 0;
  if (withEntries) {
    // Only entries before the window: later ones may not be written yet.
    assert(next < n.first);
    const read = readEntries<Sink>(n, next, low(min(n.first - next, <u64>(room / EntryFrame.HEADER))));
    if (read <= 0) return read;
    // The first entry goes in any case.
    do {
      const size = sizeOf(changetype<Entry>(outboxEntries(n) + bytes));
      if ((count != 0) & (bytes + size > room)) break;
      bytes += size;
      count++;
    } while (bytes < <u32>read);
    // Half an entry is a mistake of the host.
    assert(bytes <= <u32>read);
  }
  const length = MessageFormat.APPEND + bytes;
  writeAppend(n, prevIndex, prevTerm, count, length);
  return length;
}
