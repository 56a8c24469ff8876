/**
 * The file of entries that a damaged node has copied from its peers while it cannot be repaired. It is no part of the log: only a recovery
 * that accepts loss reads it. It has the format of a segment, with entries alone, whose indexes ascend with gaps.
 */

import type { EntryRun } from "../../traits/storage.js";
import type { FileSystem } from "../fs/file-system.js";
import { replaceFileWith } from "../fs/replace-file.js";
import { Batch } from "./batch.js";
import { encodeSegmentHeader, SEGMENT_HEADER_BYTES } from "./format.js";
import { LogState } from "./log-state.js";

export const PEER_COPIES_NAME = "peer-copies";

/** Replaces the file in one durable step. */
export function writePeerCopies(
  fs: FileSystem,
  directory: string,
  salt: number,
  runs: AsyncIterable<EntryRun>,
): Promise<void> {
  return replaceFileWith(fs, `${directory}/${PEER_COPIES_NAME}`, async (file) => {
    await file.write(encodeSegmentHeader({ number: 0, salt, previousLength: 0, state: new LogState() }), 0);
    const batch = new Batch();
    let offset = SEGMENT_HEADER_BYTES;
    for await (const { bytes, first } of runs) {
      batch.addEntries(first, bytes);
      batch.seal(salt, offset, offset);
      await file.write(batch.bytes.subarray(0, batch.end), offset);
      offset += batch.end;
      batch.reset();
    }
  });
}

/** Removes the file of entries copied from peers, and an unfinished one too. */
export async function removePeerCopies(fs: FileSystem, directory: string): Promise<void> {
  const names = fs.list(directory).filter((name) => name === PEER_COPIES_NAME || name === `${PEER_COPIES_NAME}.new`);
  for (const name of names) await fs.remove(`${directory}/${name}`);
}
