/** Tells the files of a log, its lock and its snapshots from other files in their directory. */

import { isLockFile } from "./fs/lock/lock-file.js";
import { finalName } from "./fs/replace-file.js";
import { isPartial, snapshotIndex } from "./fs/snapshot-names.js";
import { LOG_TRACES } from "./wal/recovery.js";
import { isSegmentFile } from "./wal/segment.js";

/** An empty file that 3.0.0 has left in its directories. */
const OBSOLETE_MARK = "no-snap-files";

/** Whether a log or a snapshot store creates a file of this name, also while it replaces one. */
export function isStorageFile(name: string): boolean {
  const final = finalName(name);
  return (
    LOG_TRACES.includes(final) ||
    isSegmentFile(final) ||
    snapshotIndex(final) !== undefined ||
    isPartial(name) ||
    name === OBSOLETE_MARK ||
    isLockFile(name)
  );
}
