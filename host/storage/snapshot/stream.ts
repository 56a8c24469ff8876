/** The file of a snapshot as a stream, for a receiver that writes it down as it comes. */

import { createHash } from "node:crypto";
import {
  BLOCK_BYTES,
  blockChecksum,
  CHECKSUM_BYTES,
  DIGEST_BYTES,
  encodeHeader,
  fileBytes,
  sealedBytes,
} from "./format.js";
import type { SnapshotInfo } from "./store.js";

/**
 * The file that etcdctl expects: with zeros and digest after the blocks.
 * @param info with the exact length of the image
 */
export function* sealedFile(info: SnapshotInfo, image: Iterable<Uint8Array>): Generator<Uint8Array> {
  const digest = createHash("sha256");
  for (const piece of filled(info, image)) {
    digest.update(piece);
    yield piece;
  }
  yield digest.digest();
}

function* filled(info: SnapshotInfo, image: Iterable<Uint8Array>): Generator<Uint8Array> {
  yield encodeHeader(info);
  yield* blocks(info, image);
  yield new Uint8Array(sealedBytes(info.bytes) - DIGEST_BYTES - fileBytes(info.bytes));
}

/** The blocks of a snapshot's image, each with its checksum before it. */
function* blocks(info: SnapshotInfo, image: Iterable<Uint8Array>): Generator<Uint8Array> {
  let block = new Uint8Array(CHECKSUM_BYTES + BLOCK_BYTES);
  let length = CHECKSUM_BYTES;
  let number = 0;
  const finished = () => {
    const whole = block.subarray(0, length);
    const checksum = blockChecksum(info, number++, whole.subarray(CHECKSUM_BYTES));
    new DataView(block.buffer).setUint32(0, checksum, true);
    block = new Uint8Array(CHECKSUM_BYTES + BLOCK_BYTES);
    length = CHECKSUM_BYTES;
    return whole;
  };
  for (const piece of image) {
    for (let at = 0; at < piece.length; ) {
      const part = piece.subarray(at, at + block.length - length);
      block.set(part, length);
      length += part.length;
      at += part.length;
      if (length === block.length) yield finished();
    }
  }
  if (length > CHECKSUM_BYTES) yield finished();
}
