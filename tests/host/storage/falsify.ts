/** Changes to a segment under right checksums. */

import { readFileSync, writeFileSync } from "node:fs";
import {
  beginRecord,
  claimedSalt,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordDurable,
  recordIndex,
  recordKind,
  recordSize,
  SEGMENT_HEADER_BYTES,
  sealRecord,
} from "../../../host/storage/wal/format.js";

/** Replaces a text in a segment with one of the same length, under right checksums. */
export function falsify(file: string, from: string, to: string): void {
  const bytes = readFileSync(file);
  bytes.write(to, bytes.indexOf(from));
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = SEGMENT_HEADER_BYTES; at < bytes.length; at += recordSize(view, at)) {
    sealRecord(bytes, view, at, { salt: claimedSalt(view, at), offset: at, durable: recordDurable(view, at) });
  }
  writeFileSync(file, bytes);
}

/** The last segment as earlier releases write it: the entries of a batch share a record. */
export function joinRecords(segment: Uint8Array): Uint8Array {
  const old = new DataView(segment.buffer, segment.byteOffset, segment.length);
  const bytes = Uint8Array.from(segment);
  const view = new DataView(bytes.buffer);
  let [end, record, batch] = [SEGMENT_HEADER_BYTES, 0, -1];
  for (let at = end; at < segment.length; at += recordSize(old, at)) {
    const isEntry = recordKind(old, at) === RecordKind.entries;
    const joins = isEntry && recordDurable(old, at) === batch;
    const part = segment.subarray(at + (joins ? RECORD_HEADER_BYTES : 0), at + recordSize(old, at));
    if (!joins) record = end;
    batch = isEntry ? recordDurable(old, at) : -1;
    bytes.set(part, end);
    end += part.length;
    beginRecord(view, record, recordKind(old, at), end - record - RECORD_HEADER_BYTES, recordIndex(view, record));
    sealRecord(bytes, view, record, { salt: claimedSalt(old, at), offset: record, durable: record });
  }
  return bytes.subarray(0, end);
}
