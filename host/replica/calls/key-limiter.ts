/**
 * Keeps the idempotency keys within their memory. The leader marks each keyed command before it appends it, and all members follow that mark.
 *
 * An outcome has a size only once its command has run. So each command in flight reserves memory, and further ones wait while none is left.
 */

import type { RaftNode } from "../../node/raft-node.js";
import type { Notices } from "../notices.js";
import { BYTES_PER_KEY, keyFieldsOf, markRoom } from "../state/deduplication.js";
import { decodeEntry, type Entry, EntryKind, kindOfEntry } from "../state/entry.js";
import type { Interpreter } from "../state/interpreter.js";

/** The free memory that each keyed command in flight needs, beyond the first few: outcomes may grow at any time. */
const BYTES_PER_CALL = 64 << 10;
const MIN_IN_FLIGHT = 16;
/** A keyed command is not refused while this share of the keys' memory is free, however large its outcomes were. */
const MAX_UNUSED_SHARE = 1 / 8;

/** The share of the memory at which the operator is warned, and the one below which the warning is over. */
const WARNING_SHARE = 0.8;
const RECOVERED_SHARE = 0.7;
/** The topics of the notices. */
const NEARLY_FULL = "keys nearly full";
const FULL = "keys full";

export class KeyLimiter {
  /** The memory that is reserved for keyed commands in flight, in the order of the log. */
  #reservations: { readonly index: number; readonly bytes: number }[] = [];
  #reservedBytes = 0;
  /** The term in which the reservations were made. */
  #term = 0;

  constructor(
    private readonly node: RaftNode<void>,
    private readonly interpreter: Interpreter,
    private readonly notices: Notices,
  ) {}

  /**
   * Marks the entries that the leader is about to append with this time.
   * @returns how many of them, from the first on, need not wait
   */
  admit(entries: readonly Uint8Array[], time: number): number {
    if (!entries.some(isKeyed)) return entries.length;
    const { interpreter, node } = this;
    const { lastIndex } = node.status;
    this.release();
    const used = interpreter.deduplication.keyBytesAt(Math.max(time, interpreter.time));
    const waiting = entries.findIndex(
      (entry, at) => isKeyed(entry) && !this.#mark(decodeEntry(entry), lastIndex + 1 + at, used),
    );
    return waiting < 0 ? entries.length : waiting;
  }

  /** Drops the reservations of entries that are not in flight. Call this after a refused append, before another entry takes its index. */
  release(): void {
    if (this.#reservations.length === 0) return;
    const { lastIndex, term } = this.node.status;
    this.#reservations = this.#reservations.filter(
      ({ index }) => term === this.#term && index > this.interpreter.completedIndex && index <= lastIndex,
    );
    this.#reservedBytes = this.#reservations.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Marks whether there is room for an entry's key, and reserves it. Returns false if the entry must wait. */
  #mark(entry: Entry, index: number, used: number): boolean {
    const { key, maxBytes } = keyFieldsOf(entry);
    const expected = this.interpreter.deduplication.outcomeBytes.get(entry.name);
    const [free, own] = [maxBytes - used, BYTES_PER_KEY + key.length];
    const needed = own + Math.min(expected ?? 0, maxBytes * MAX_UNUSED_SHARE);
    const hasRoom = used === 0 || needed <= free;
    markRoom(entry, hasRoom);
    this.#report(used, maxBytes, hasRoom);
    if (!hasRoom) return true;
    const inFlight = this.#reservations.length;
    if (inFlight > 0 && this.#reservedBytes + needed > free) return false;
    if (inFlight >= Math.max(MIN_IN_FLIGHT, free / BYTES_PER_CALL)) return false;
    // The first entry of a term also stands for those of earlier leaders.
    const bytes = expected === undefined || this.#term !== this.node.term ? maxBytes : own + expected;
    this.#term = this.node.term;
    this.#reservations.push({ index, bytes });
    this.#reservedBytes += bytes;
    return true;
  }

  /** Emits one notice when the memory is nearly full, and one when it is full. Both repeat after it has had room again. */
  #report(used: number, maxBytes: number, hasRoom: boolean): void {
    const share = used / maxBytes;
    if (hasRoom && share < WARNING_SHARE) {
      if (share < RECOVERED_SHARE) for (const topic of [NEARLY_FULL, FULL]) this.notices.clear(topic);
      return;
    }
    const problem = hasRoom
      ? `use ${Math.floor(100 * share)} % of their ${maxBytes} bytes. At the limit, calls with new keys fail`
      : `fill their ${maxBytes} bytes, so calls with new keys fail`;
    const message = `the idempotency keys ${problem} until keys expire: raise keys.maxBytes on all members, or lower keys.lifetime`;
    this.notices.once({ kind: "keys-full", message }, hasRoom ? NEARLY_FULL : FULL);
  }
}

function isKeyed(entry: Uint8Array): boolean {
  return kindOfEntry(entry) === EntryKind.KEYED_COMMAND;
}
