/** Chunks: consecutive entries of one term in memory, or the identity of entries that are lost. */

import { Entry, EntryFrame } from "../../core/abi.js";
import { entrySizeAt } from "../../core/entry.js";
import { getInteger } from "../../storage/wal/format.js";
import type { Span } from "../../traits/repair.js";

export interface Chunk extends Span {
  /** Undefined if the entries are lost. */
  readonly bytes: Uint8Array | undefined;
}

/** Entries of one term in one record of the shared log. */
export interface Run extends Span {
  readonly envelope: number;
  /** The size in bytes of the envelope, the underlying log's entry that holds the run. */
  readonly size: number;
}

/** The link of an entry to the one before it. */
export type Link = Pick<Span, "parent" | "followsSnapshot">;

/** The link of the entry at `index`. @param parent the term of the entry before it; 0 if the log is empty */
export function linkTo(index: number, parent: number): Link {
  return parent > 0 || index === 1 ? { parent } : { followsSnapshot: true };
}

/** The part of a span from `first` to `last`, with its link to the entry before. */
export function partOf(span: Span, first: number, last: number): Span {
  const { followsSnapshot = false, parent, term } = span;
  return first === span.first ? { first, last, term, parent, followsSnapshot } : { first, last, term, parent: term };
}

/**
 * Splits a run that begins at index `first` into one chunk for each entry. So each one gets a record of its own, and a
 * bad sector takes only the entries that it touches.
 * @returns none unless the run consists of whole entries with terms
 */
export function splitEntries(first: number, bytes: Uint8Array, link: Link): Chunk[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const chunks: Chunk[] = [];
  let { followsSnapshot = false, parent } = link;
  let at = 0;
  for (let index = first; at + EntryFrame.HEADER <= bytes.length; index++) {
    const term = getInteger(view, at + Entry.term);
    if (term === 0) return [];
    const end = at + entrySizeAt(view, at);
    chunks.push({ first: index, last: index, term, parent, followsSnapshot, bytes: bytes.subarray(at, end) });
    at = end;
    parent = term;
    followsSnapshot = false;
  }
  return at === bytes.length ? chunks : [];
}

/** The entries of a run among the chunks of its record. Without any, they are lost. */
export function selectRun(chunks: readonly Chunk[], run: Span): Chunk[] {
  const selected = chunks
    .filter(({ first, last, term }) => term === run.term && first <= run.last && last >= run.first)
    .map((chunk) => {
      const part = partOf(run, Math.max(chunk.first, run.first), Math.min(chunk.last, run.last));
      return {
        ...part,
        bytes: chunk.bytes && sliceEntries(chunk.bytes, part.first - chunk.first, part.last + 1 - chunk.first),
      };
    });
  const isCovered = selected[0]?.first === run.first && selected.at(-1)?.last === run.last;
  return isCovered ? selected : [{ ...partOf(run, run.first, run.last), bytes: undefined }];
}

/** Like `subarray`, but counts entries. */
export function sliceEntries(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let from = 0;
  for (let i = 0; i < start; i++) from += entrySizeAt(view, from);
  let to = from;
  for (let i = start; i < end && to < bytes.length; i++) to += entrySizeAt(view, to);
  return bytes.subarray(from, to);
}
