/**
 * The framing of an encoded entry: the fields by which a host finds where one entry ends and the next begins.
 * assembly/abi/ declares the layout, and docs/reference/abi.md describes it.
 */

import { Entry, EntryFrame } from "./abi.js";

/** Size in bytes, header and padding included, of an entry with a payload of `length` bytes. */
export function entrySizeOf(length: number): number {
  return EntryFrame.HEADER + Math.ceil(length / EntryFrame.ALIGNMENT) * EntryFrame.ALIGNMENT;
}

/** Size in bytes of the entry that starts at `offset`. */
export function entrySizeAt(view: DataView, offset: number): number {
  return entrySizeOf(view.getUint32(offset + Entry.length, true));
}

/** The entries of a run, each as a view of its bytes. Ends before the first one that does not fit. */
export function* entriesIn(run: Uint8Array): Generator<Uint8Array> {
  const view = new DataView(run.buffer, run.byteOffset, run.byteLength);
  for (let at = 0; at + EntryFrame.HEADER <= run.length; ) {
    const end = at + entrySizeAt(view, at);
    if (end > run.length) return;
    yield run.subarray(at, end);
    at = end;
  }
}
