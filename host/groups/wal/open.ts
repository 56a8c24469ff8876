/** Opens the underlying log and finds the groups in it. A damaged log is rebuilt first. */

import type { FileSystem } from "../../storage/fs/file-system.js";
import { withoutHint } from "../../storage/wal/errors.js";
import type { WalStorage } from "../../storage/wal/wal.js";
import { DamageError, type StorageEvents } from "../../traits/storage.js";
import { type HeadChanges, readHeads, type StoredHeads } from "../heads/head-files.js";
import { withGroupCopyHint } from "./errors.js";
import { LACKS_GROUPS } from "./format.js";
import { rebuild } from "./rebuild.js";
import { RecoveredRuns } from "./recovered-runs.js";
import { Replay } from "./replay.js";

/** The maximum number of rebuilds in one start. A disk that is damaged again each time is of no use. */
const MAX_REBUILDS = 8;

export interface OpenOptions {
  readonly wal: WalStorage;
  readonly events: StorageEvents;
  readonly fs: FileSystem;
  readonly directory: string;
}

export interface OpenedLog {
  readonly replay: Replay;
  readonly recovered: RecoveredRuns;
  /** The index of the next envelope. */
  readonly next: number;
  readonly compacted: number;
  readonly lacksGroups: boolean;
  /** A batch that the table of heads has, and the log has not, or only in part. */
  readonly torn: HeadChanges | undefined;
  /** One sentence for each damaged region that was found. */
  readonly damage: readonly string[];
}

/** @throws {StorageError} and leaves the underlying log closed */
export async function openLog(options: OpenOptions): Promise<OpenedLog> {
  const { directory, fs, wal } = options;
  const table = readHeads(fs, directory);
  const damage = new Set(table.damage);
  for (let rebuilds = 0; ; rebuilds++) {
    try {
      const opened = await replayLog(options, table);
      return { ...opened, damage: [...damage, ...opened.damage] };
    } catch (cause) {
      await wal.close();
      if (!(cause instanceof DamageError) || rebuilds === MAX_REBUILDS) throw cause;
      const salvage = await wal.repair.salvage();
      const found = await rebuild({ fs, directory, salvage, table }).catch((error: unknown) => {
        // More has gone bad since the scan.
        if (error instanceof DamageError) return [];
        throw error;
      });
      for (const sentence of found.length > 0 ? found : [withoutHint(cause)]) damage.add(withGroupCopyHint(sentence));
    }
  }
}

async function replayLog({ directory, events, wal }: OpenOptions, table: StoredHeads): Promise<OpenedLog> {
  const { envelope: durable, pending } = table;
  const { compacted, entries, hardState, lastIndex, repaired = [] } = await wal.open(events);
  const last = Math.max(lastIndex, compacted);
  if (last < durable) {
    throw new DamageError(
      `the log in ${directory} ends at record ${last}, and was durable up to record ${durable}`,
      directory,
    );
  }
  const replay = new Replay(directory);
  const recovered = new RecoveredRuns();
  for (const run of entries) {
    replay.apply(run);
    recovered.keep(run);
  }
  replay.finish();
  return {
    replay,
    recovered,
    next: last + 1,
    compacted,
    lacksGroups: hardState.vote === LACKS_GROUPS,
    torn: pending !== undefined && last < pending.envelope ? pending : undefined,
    damage: repaired.map((file) => `${file} is damaged`),
  };
}
