/**
 * Replaces a damaged shared log with an intact one, and needs no peer for that. A group that has lost nothing gets an ordinary checkpoint.
 * Any other gets its remains, and its node repairs them from its peers when it starts.
 */

import type { FileSystem } from "../../storage/fs/file-system.js";
import type { Salvage, SuspectRecord } from "../../traits/repair.js";
import { MAX_CARRIER } from "../heads/head.js";
import type { StoredHeads } from "../heads/head-files.js";
import { readTombstones } from "../heads/tombstones.js";
import { foreignLog } from "./errors.js";
import { CARRIER_TERM, isCarrier, LACKS_GROUPS, RecordEncoder } from "./format.js";
import { surveyGroups } from "./group-survey.js";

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
  const survey = await salvage.survey(0);
  const tombstones = readTombstones(fs, directory);
  const found = await surveyGroups({ fs, directory, survey, table, tombstones });
  const isForeign = (suspect: SuspectRecord) => !isCarrier(suspect.readAll());
  const isEmpty = found.last === survey.compacted && table.carrier === 0;
  if (isEmpty && (survey.term > CARRIER_TERM || survey.suspects.some(isForeign))) {
    throw foreignLog(directory, survey.compacted + 1, "is not a record of a group");
  }
  // The new carriers follow all that another file may name.
  const compacted = Math.max(found.last, table.pending?.carrier ?? table.carrier, tombstones.at(-1)?.carrier ?? 0);
  if (compacted > MAX_CARRIER) throw foreignLog(directory, compacted, "has an impossible index");
  const encoder = new RecordEncoder();
  function* records() {
    let next = compacted + 1;
    for (const remains of found.groups.values()) {
      for (const record of encoder.image(found.imageOf(remains), next)) {
        next++;
        yield record;
      }
    }
  }
  await salvage.replace(
    { term: CARRIER_TERM, vote: found.lacksGroups ? LACKS_GROUPS : survey.vote, compacted },
    records(),
  );
  return survey.damage;
}
