/**
 * Replaces a damaged shared log with an intact one, and needs no peer for that. A group that has lost nothing gets an ordinary checkpoint.
 * Any other gets its partial log, and its node repairs that from its peers when it starts.
 */

import type { FileSystem } from "../../storage/fs/file-system.js";
import type { CorruptRecord, Salvage } from "../../traits/repair.js";
import { MAX_ENVELOPE } from "../heads/head.js";
import type { StoredHeads } from "../heads/head-files.js";
import { readTombstones } from "../heads/tombstones.js";
import { foreignLog } from "./errors.js";
import { ENVELOPE_TERM, isEnvelope, LACKS_GROUPS, RecordEncoder } from "./format.js";
import { scanGroups } from "./group-scan.js";

export interface RebuildOptions {
  readonly fs: FileSystem;
  readonly directory: string;
  readonly salvage: Salvage;
  readonly table: StoredHeads;
}

/**
 * @returns one sentence for each damaged region
 * @throws {StorageError} if this is not the log of a group host, or the disk fails. The old log is still there then
 */
export async function rebuild({ directory, fs, salvage, table }: RebuildOptions): Promise<readonly string[]> {
  const scan = await salvage.survey(0);
  const tombstones = readTombstones(fs, directory);
  const found = await scanGroups({ fs, directory, scan, table, tombstones });
  const isForeign = (corrupt: CorruptRecord) => !isEnvelope(corrupt.readAll());
  const isEmpty = found.last === scan.compacted && table.envelope === 0;
  if (isEmpty && (scan.term > ENVELOPE_TERM || scan.suspects.some(isForeign))) {
    throw foreignLog(directory, scan.compacted + 1, "is not a record of a group");
  }
  // The new envelopes follow all that another file may name.
  const compacted = Math.max(found.last, table.pending?.envelope ?? table.envelope, tombstones.at(-1)?.envelope ?? 0);
  if (compacted > MAX_ENVELOPE) throw foreignLog(directory, compacted, "has an impossible index");
  const encoder = new RecordEncoder();
  function* records() {
    let next = compacted + 1;
    for (const partial of found.groups.values()) {
      for (const record of encoder.image(found.imageOf(partial), next)) {
        next++;
        yield record;
      }
    }
  }
  await salvage.replace(
    { term: ENVELOPE_TERM, vote: found.lacksGroups ? LACKS_GROUPS : scan.vote, compacted },
    records(),
  );
  return scan.damage;
}
