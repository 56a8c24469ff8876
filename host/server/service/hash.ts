/** The hash of the keys and their history, for comparing members. */

import { crc32c } from "../../base/crc32c.js";
import type { TimeSlicer } from "../../base/time-slicer.js";
import type { KeySpace } from "../../kv/key-space.js";
import { keyPieces } from "../../kv/snapshot.js";

/** Of everything that can be read up to `revision`. */
export async function hashOf(space: KeySpace, revision: number, slicer: TimeSlicer): Promise<number> {
  let hash = 0;
  for (const piece of keyPieces(space, revision)) {
    hash = crc32c(piece, hash);
    if (!slicer.hasTime()) await slicer.next();
  }
  return hash;
}
