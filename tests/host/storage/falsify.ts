/** Damage that no checksum shows. */

import { readFileSync, writeFileSync } from "node:fs";
import {
  claimedSalt,
  recordDurable,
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
