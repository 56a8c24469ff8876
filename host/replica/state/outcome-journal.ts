/**
 * A checksum of the outcome of each recent command. It shows when edited code gives a command another outcome than it had: at a replay, or on
 * another member. Format 1, little-endian:
 *
 *   f64 the highest recorded index | u32 its check | u32 format | slot 0 | slot 1 ...      an index has the slot `index % SLOTS`
 *   slot:  u32 checksum of the outcome | u32 tag of the entry, XOR the scrambled checksum
 *
 * A slot counts only if its tag is that of the entry. So a slot that is torn, damaged, overwritten or from another log is no record, and the file
 * needs neither syncs nor compaction.
 */

import { SlabAllocator } from "../../base/slab.js";
import { hashOf } from "../../machine/equality.js";
import { isSqliteError } from "../../machine/store-errors.js";
import { type Entry, scramble } from "./entry.js";
import { decodeOutcome, encodeError, hasEngineClass, type Outcome } from "./outcome.js";

export const OUTCOMES_FILE = "outcomes";
/** The number of outcomes that the journal keeps: more than the log holds between two snapshots by default. */
export const SLOTS = 1 << 18;
const SLOT_BYTES = 8;
const HEADER_BYTES = 16;
export const JOURNAL_BYTES = HEADER_BYTES + SLOTS * SLOT_BYTES;
const FORMAT = 1;
/** Allocates the small copies of slots, of which each batch of commands makes two. */
const copies = new SlabAllocator();

/** The checksum of an error whose wording may change with the release of Node or SQLite. */
const ENGINE_ERROR = 1;
/** The checksum of a command whose transaction the store did not commit. */
export const REFUSED_COMMIT = 2;
/** The checksum of a command that an operator has skipped. */
export const SKIPPED = 3;
/** The bit that is flipped in the checksum of an error whose command was undone. */
export const UNDONE = 4;
/** The bits that cover the writes in the checksum of a command in memory that has returned. See {@link withWrites}. */
const WRITES = 0xffff;

/** A replay has given a command another outcome than it had. */
export class ChangedOutcomeError extends Error {
  override readonly name = "ChangedOutcomeError";
  constructor(
    readonly command: string,
    readonly index: number,
    isInWrites = false,
  ) {
    super(
      `command "${command}" at index ${index} has another outcome than when it first ran: the program was edited, or ` +
        "the command is not deterministic. Start the earlier program once and stop it cleanly with replica.stop(), " +
        "or give the edited machine a higher version and the earlier one as previous. " +
        (isInWrites
          ? "Only its writes to the state differ, as when it, initial() or migrate() stores the time or a random value, " +
            "or the program keeps objects of the state in an index outside it. Such a program starts with atomic: false. "
          : "") +
        `To accept the changed history, delete the file "${OUTCOMES_FILE}" in the data directory, or give the option ` +
        "development",
    );
  }
}

export function checksumOf(outcome: Outcome): number {
  if ("result" in outcome) return hashOf(outcome.result).low;
  const { error } = outcome;
  if (isSqliteError(error) || hasEngineClass(error)) return ENGINE_ERROR;
  const stored = decodeOutcome(encodeError(error));
  return ~hashOf(stored).low;
}

/**
 * The checksum of a command in memory that has returned, under `Rules.undoesInMemory`:
 *
 *   16 bits of the result's checksum | 16 bits of both checksums; 0 exactly if the writes are not known
 *
 * A machine that is not atomic does not know its writes. So a program can switch `atomic` off, member by member.
 */
export function withWrites(result: number, writes: number | undefined): number {
  return (result & ~WRITES) | (writes === undefined ? 0 : scramble(result ^ writes) & WRITES || 1);
}

/** Whether two checksums are equal, or differ only because one of them does not know the writes. */
export function isSameOutcome(one: number, other: number): boolean {
  return one === other || (haveOneResult(one, other) && ((one & WRITES) === 0 || (other & WRITES) === 0));
}

/** Whether two checksums of {@link withWrites} have the same result. A small checksum is one of the constants above. */
function haveOneResult(one: number, other: number): boolean {
  const isConstant = (checksum: number) => checksum > 0 && checksum < 2 * UNDONE;
  return ((one ^ other) & ~WRITES) === 0 && !isConstant(one) && !isConstant(other);
}

export interface Difference {
  readonly index: number;
  /** The command's name. It is known only if the command ran in this process. */
  readonly name: string | undefined;
  /** The checksum of the peer's outcome. */
  readonly checksum: number;
  /** Whether one of the two members has skipped the command. */
  readonly isSkipped: boolean;
}

export class OutcomeJournal {
  /** The highest index that has been recorded, in any run. */
  last = 0;
  /** The highest index that had been recorded at the start of this run. */
  readonly lastAtStart: number;
  /** Called by `flush`, to write the changes to the journal's file. */
  onFlush: (() => void) | undefined;
  #view: DataView;
  /** By slot, the names of the commands that have run in this process. */
  readonly #names: string[] = [];
  #firstChanged: number | undefined;
  #lastBorrowed = 0;

  /** `stored` has the contents of the journal's file. */
  constructor(stored: Uint8Array = new Uint8Array(0)) {
    this.#view = resized(stored, Math.max(stored.length, HEADER_BYTES));
    const last = this.#view.getFloat64(0, true);
    if (this.#view.getInt32(8, true) === hashOf(last).low) this.last = last;
    this.lastAtStart = this.last;
  }

  get hasChanges(): boolean {
    return this.#firstChanged !== undefined;
  }

  /** The recorded checksum of an entry's outcome; undefined if there is no record of it. */
  find(entry: Pick<Entry, "seedLow">, index: number): number | undefined {
    const at = this.#offsetOf(index);
    return tagAt(this.#view, at) === tagOf(entry, index) ? this.#view.getInt32(at, true) : undefined;
  }

  /** Whether some command at this index has a record. A member has none for old commands, or those of a snapshot. */
  covers(index: number): boolean {
    const at = this.#offsetOf(index);
    return index <= this.last && index > this.last - SLOTS && this.#view.getBigInt64(at) !== 0n;
  }

  /**
   * Records the checksum of a command's outcome, which must match an earlier record of it.
   * @param isStored false for code that stands in for the active version: its outcomes must not keep that version's own code from starting
   * @throws {ChangedOutcomeError}
   */
  record(entry: Entry, index: number, checksum: number, isStored = true): void {
    const recorded = this.find(entry, index);
    if (recorded !== undefined && !isSameOutcome(recorded, checksum)) {
      const isInWrites = haveOneResult(recorded, checksum) && (recorded ^ checksum) !== UNDONE;
      throw new ChangedOutcomeError(entry.name, index, isInWrites);
    }
    // The replay of a long log must not overwrite the records that it has yet to reach.
    if (index <= this.last - SLOTS) return;
    this.#names[index % SLOTS] = entry.name;
    if (recorded !== undefined && index <= this.last) return;
    const at = this.#offsetOf(index);
    this.#view.setInt32(at, checksum, true);
    this.#view.setInt32(at + 4, tagOf(entry, index) ^ scramble(checksum), true);
    this.last = Math.max(this.last, index);
    this.#firstChanged = isStored ? (this.#firstChanged ?? index) : index + 1;
  }

  /** Writes new records to the file. Call this before a caller hears of a recorded outcome. */
  flush(): void {
    if (this.hasChanges) this.onFlush?.();
  }

  /** Takes the {@link slots} of a peer as the records of the commands that this member has yet to run. */
  borrow(first: number, slots: Uint8Array): void {
    const theirs = new DataView(slots.buffer, slots.byteOffset, slots.length);
    for (let index = first, at = 0; at + SLOT_BYTES <= slots.length; index++, at += SLOT_BYTES) {
      const [own, slot] = [this.#offsetOf(index), theirs.getBigInt64(at)];
      if (index <= this.last || slot === 0n) continue;
      this.#view.setBigInt64(own, slot);
      this.#lastBorrowed = Math.max(this.#lastBorrowed, index);
    }
  }

  /** Whether a record is a peer's. Own records may also lie beyond {@link last}, because the header is written after them. */
  isBorrowed(index: number): boolean {
    return index > this.last && index <= this.#lastBorrowed;
  }

  /** Forgets all records. */
  clear(): void {
    new Uint8Array(this.#view.buffer).fill(0);
    this.#firstChanged = 0;
  }

  /** Forgets the records up to an index, for this run. */
  ignoreUpTo(last: number): void {
    for (let index = Math.max(0, Math.max(last, this.last) - SLOTS + 1); index <= last; index++) this.ignore(index);
  }

  /** Forgets the records from an index on. The next record at that index brings the file up to date. */
  ignoreFrom(first: number): void {
    for (let index = first; index <= Math.max(first, this.last); index++) this.ignore(index);
  }

  /** Forgets one record, so that its command may have another outcome. */
  ignore(index: number): void {
    const at = this.#offsetOf(index);
    this.#view.setBigInt64(at, 0n);
  }

  /** The writes that bring the file up to date. */
  takeChanges(): { readonly at: number; readonly bytes: Uint8Array }[] {
    if (this.#firstChanged === undefined) return [];
    const writes = [];
    for (let index = Math.max(this.#firstChanged, this.last - SLOTS + 1); index <= this.last; ) {
      const bytes = this.slots(index, this.last);
      writes.push({ at: this.#offsetOf(index), bytes });
      index += bytes.length / SLOT_BYTES;
    }
    this.#firstChanged = undefined;
    this.#view.setFloat64(0, this.last, true);
    this.#view.setInt32(8, hashOf(this.last).low, true);
    this.#view.setUint32(12, FORMAT, true);
    return [...writes, { at: 0, bytes: this.#copy(0, HEADER_BYTES) }];
  }

  /** A copy of the slots from one index to another, or to {@link endOfLap}. */
  slots(first: number, last: number): Uint8Array {
    const [start, end] = [this.#offsetOf(first), this.#offsetOf(Math.min(last, endOfLap(first))) + SLOT_BYTES];
    return this.#copy(start, end);
  }

  #copy(start: number, end: number): Uint8Array {
    return copies.copy(new Uint8Array(this.#view.buffer, start, end - start));
  }

  /** The first command that has another outcome in the {@link slots} of a peer. */
  compare(first: number, slots: Uint8Array): Difference | undefined {
    const theirs = new DataView(slots.buffer, slots.byteOffset, slots.length);
    for (let index = first, at = 0; at + SLOT_BYTES <= slots.length; index++, at += SLOT_BYTES) {
      const own = this.#offsetOf(index);
      const checksums: [number, number] = [theirs.getInt32(at, true), this.#view.getInt32(own, true)];
      if (tagAt(theirs, at) === tagAt(this.#view, own) && !isSameOutcome(...checksums))
        return {
          index,
          name: this.#names[index % SLOTS],
          checksum: theirs.getInt32(at, true),
          isSkipped: checksums.includes(SKIPPED),
        };
    }
    return undefined;
  }

  /** The offset of an index's slot. The memory grows on demand. */
  #offsetOf(index: number): number {
    const at = HEADER_BYTES + (index % SLOTS) * SLOT_BYTES;
    if (at + SLOT_BYTES > this.#view.byteLength)
      this.#view = resized(new Uint8Array(this.#view.buffer), Math.min(4 * at, JOURNAL_BYTES));
    return at;
  }
}

/** Like {@link OutcomeJournal.find}, in the slots of a peer that begin at the index `first`. */
export function findInSlots(
  first: number,
  slots: Uint8Array,
  entry: Pick<Entry, "seedLow">,
  index: number,
): number | undefined {
  const at = (index - first) * SLOT_BYTES;
  if (at < 0 || at + SLOT_BYTES > slots.length) return undefined;
  const theirs = new DataView(slots.buffer, slots.byteOffset, slots.length);
  return tagAt(theirs, at) === tagOf(entry, index) ? theirs.getInt32(at, true) : undefined;
}

/** The last index before the journal's slots wrap around to slot 0. */
export function endOfLap(index: number): number {
  return index - (index % SLOTS) + SLOTS - 1;
}

/** The tag that ties a slot to an entry. It is never 0, which is the tag of an empty slot. */
function tagOf({ seedLow }: Pick<Entry, "seedLow">, index: number): number {
  return scramble(index) ^ seedLow || 1;
}

function tagAt(view: DataView, at: number): number {
  return view.getInt32(at + 4, true) ^ scramble(view.getInt32(at, true));
}

function resized(bytes: Uint8Array, length: number): DataView {
  const copy = new Uint8Array(length);
  copy.set(bytes);
  return new DataView(copy.buffer);
}
