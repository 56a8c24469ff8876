/**
 * Replays the records of a log in order, and compares each with what came before: a record with a right checksum that
 * does not fit is damage too.
 */

import { Entry, EntryFrame, EntryKind } from "../../../core/abi.js";
import { entrySizeAt } from "../../../core/entry.js";
import { COPY_HINT, damage } from "../errors.js";
import type { FileWindow } from "../file-window.js";
import { getInteger, RECORD_HEADER_BYTES, RecordKind, recordIndex, recordKind, recordSize } from "../format.js";
import { LogIndex } from "../log-index.js";
import { LogState } from "../log-state.js";
import type { Segment } from "../segment.js";

export class Replay {
  readonly index = new LogIndex();
  state = new LogState();
  private readonly terms = this.index.terms;
  /** Entries up to and including this index were in segments that are gone. */
  private missing = 0;

  /** Begins a segment whose header says that `state` was the log's state before it. */
  begin(segment: Segment, state: LogState): void {
    if (this.index.segments.length === 0) {
      this.state = state.clone();
      this.missing = state.last;
    } else if (!this.state.equals(state)) {
      throw damage(segment.file, 0, "its header does not continue the segment before it");
    }
    this.index.segments.push(segment);
  }

  /** Processes the valid record at `at` in the window, at `offset` of the newest segment. */
  apply(segment: Segment, window: FileWindow, at: number, offset: number): void {
    const index = recordIndex(window.view, at);
    const kind = recordKind(window.view, at);
    if (!Number.isSafeInteger(index + 1)) throw damage(segment.file, offset, `a record with the index ${index}`);
    if (kind === RecordKind.entries) {
      const violation = this.appendRun(segment, window, at, offset);
      if (violation !== undefined) throw damage(segment.file, offset, violation);
    } else if (kind === RecordKind.hardState) {
      const body = at + RECORD_HEADER_BYTES;
      this.state.setHardState(getInteger(window.view, body), window.view.getUint32(body + 8, true));
    } else if (kind === RecordKind.truncate) {
      this.truncate(index);
    } else if (kind === RecordKind.compact) {
      this.compact(index);
    } else if (kind !== RecordKind.mark) {
      throw damage(segment.file, offset, `a record of unknown kind ${kind}`);
    }
  }

  /** Checks the log as a whole. Errors name the last segment's file. */
  finish(file: string): void {
    if (this.missing <= this.state.compacted) return;
    const range = `${this.state.compacted + 1} to ${this.missing}`;
    throw damage(
      file,
      0,
      `the log lacks the entries ${range}: the segments before it that held them are gone (${COPY_HINT})`,
    );
  }

  private truncate(from: number): void {
    this.state.truncate(from);
    this.index.truncate(this.state.last + 1);
    this.missing = Math.min(this.missing, this.state.last);
  }

  private compact(index: number): void {
    this.state.compact(index);
    if (this.state.lastIndex > 0) return;
    // All entries are gone. Entries after a snapshot may have lower terms than the entries that it replaced.
    this.index.clear();
  }

  /** @returns what is wrong with the run of entries, or undefined if nothing is. */
  private appendRun(segment: Segment, window: FileWindow, at: number, offset: number): string | undefined {
    const first = recordIndex(window.view, at);
    const violation = this.state.checkAppend(first);
    if (violation !== undefined) return violation;
    const stop = at + recordSize(window.view, at);
    let index = first;
    let entry = at + RECORD_HEADER_BYTES;
    while (entry + EntryFrame.HEADER <= stop) {
      const term = getInteger(window.view, entry + Entry.term);
      if (term < this.terms.last) return `entry ${index} has term ${term}, after an entry of term ${this.terms.last}`;
      this.terms.push(index, term);
      if (window.bytes[entry + Entry.kind] === EntryKind.CONFIGURATION) this.index.configuration = { index, term };
      entry += entrySizeAt(window.view, entry);
      index++;
    }
    if (entry !== stop) return `the entries from index ${first} on do not fill their record`;
    segment.index.push(first, offset);
    this.state.last = index - 1;
    segment.highest = Math.max(segment.highest, this.state.last);
    return undefined;
  }
}
