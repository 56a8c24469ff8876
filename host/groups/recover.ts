/** The disaster recovery of one group: like `metalraft recover`, on the shared log of a running host. */

import { expectObject } from "../base/checks.js";
import type { MemberInfo } from "../core/configuration.js";
import { LossyLog } from "../node/repair/lossy-log.js";
import { Salvaged } from "../node/repair/salvaged.js";
import { checkRecoveredMembers, writeLossy } from "../node/stopped-node.js";
import { sessionStandIns } from "../session/stand-ins.js";
import type { SnapshotStore } from "../storage/snapshot/store.js";
import type { IndexRange, LogRepair } from "../traits/repair.js";
import { StorageError } from "../traits/storage.js";
import type { NodeId } from "../traits/transport.js";

export interface RecoverOptions {
  /** The group's members from now on: usually this host alone. */
  readonly members: readonly MemberInfo[];
  /** The group's snapshots on this host, if it has any. */
  readonly snapshots?: SnapshotStore;
  /** Only reports what a recovery would leave, and changes nothing. */
  readonly dryRun?: boolean;
}

/** The log that a recovery leaves. */
export interface GroupRecovery {
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The index of the newest intact snapshot; 0 without one. */
  readonly snapshotIndex: number;
  /** The ranges of entries that become empty, so that their commands have no effect. Later entries stay. */
  readonly dropped: readonly IndexRange[];
  /** Whether there may have been entries after `lastIndex`. */
  readonly hasLostTail: boolean;
}

export async function recoverGroup(id: NodeId, repair: LogRepair, options: RecoverOptions): Promise<GroupRecovery> {
  const { dryRun = false, members, snapshots } = options;
  if (!Array.isArray(members)) throw new TypeError("members is no array: give the group's members from now on");
  if (snapshots !== undefined) expectObject("snapshots", snapshots, ["open", "read", "remove", "close"]);
  checkRecoveredMembers(id, members);
  const salvage = await repair.salvage();
  snapshots?.reserve?.();
  try {
    const salvaged = await Salvaged.read(salvage, snapshots, (await snapshots?.open()) ?? [], []);
    if (snapshots === undefined && salvaged.log.compacted > 0) {
      throw new StorageError("the group's log continues a snapshot: give its store as snapshots. Nothing was changed.");
    }
    const log = new LossyLog(salvaged);
    const { dropped, hasLostTail, head } = log;
    const snapshotIndex = log.snapshot?.index ?? 0;
    if (!dryRun) await writeLossy({ salvage, salvaged, log, store: snapshots, standIns: sessionStandIns }, members);
    return { lastIndex: head.index, lastTerm: head.term, snapshotIndex, dropped, hasLostTail };
  } finally {
    salvage.release();
    await snapshots?.close();
  }
}
