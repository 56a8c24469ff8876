/** Writes snapshots in pieces, so that a node can do other work after each. */

import type { FieldWriter } from "../base/bytes.js";

/** Size from which a piece is passed on, in bytes: small enough to be made in a moment, and large enough to be worth a
 * write. */
export const PIECE_BYTES = 64 << 10;

/**
 * Writes a u32 count of items and then each item, which is made on demand. The items must not change until then.
 * @param open returns a writer for the next piece.
 */
export function* inPieces<Writer extends FieldWriter, Item>(
  open: () => Writer,
  items: readonly Item[],
  write: (writer: Writer, item: Item) => void,
): Generator<Uint8Array> {
  let piece = open();
  piece.u32(items.length);
  for (const item of items) {
    if (piece.length >= PIECE_BYTES) {
      yield piece.finish();
      piece = open();
    }
    write(piece, item);
  }
  yield piece.finish();
}
