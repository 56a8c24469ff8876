/** `metalraft inspect FILE` for a backup: checks all of it, and says whose state it holds and how to read that. */

import { shellWord } from "../../base/text.js";
import { isStoreImage } from "../../kv/restored-image.js";
import { openAnyBackup } from "../../member/backup-file.js";
import { decodeLabel } from "../../member/backup-label.js";
import { readHead } from "../../replica/operations/restore.js";
import type { SnapshotFile } from "../../storage/snapshot/file.js";
import { checkBackup } from "../admin/backup-check.js";
import { columns } from "../admin/member-text.js";
import { say, sayJson, UsageError } from "../process/output.js";

/**
 * Checks a whole backup, and prints whose state it holds.
 * @param flag a given flag that needs a data directory
 */
export async function inspectBackup(file: string, asJson: boolean, flag: string | undefined): Promise<void> {
  const backup = openAnyBackup(file);
  try {
    const { hint, ...owner } = await examine(backup);
    if (flag !== undefined) throw new UsageError(`--${flag} needs a data directory, and ${file} is a backup. ${hint}`);
    const facts = { ...owner, ...backup.info, checksums: "correct" };
    if (asJson) return sayJson(facts);
    const rows = Object.entries(facts).map(([name, value]) => [name, String(value)]);
    for (const line of [...columns(rows), "", hint]) say(line);
  } finally {
    backup.close();
  }
}

/** Checks a backup, and says whose state it holds. */
async function examine(backup: SnapshotFile) {
  const { name } = backup;
  const label = decodeLabel(backup.pieces().next().value ?? new Uint8Array(0), name);
  if (label === undefined && !isStoreImage(backup.pieces())) {
    const otherwise = "If metalraft backup wrote it, it is cut short";
    throw new UsageError(
      `${name} is a member's snapshot, and not a backup: inspect its data directory instead. ${otherwise}`,
    );
  }
  checkBackup(backup);
  if (label === undefined) {
    const hint = `To read its keys, start a new cluster from it with metalraft restore ${shellWord(name)}`;
    return { kind: "backup of a key-value server", hint };
  }
  const { time, versions } = (await readHead(backup)).head;
  const hint = [
    "To read its data, restore it into a new directory:",
    `  const copy = await startReplica(machine, { data: "copy", restore: ${JSON.stringify(name)} });`,
    `Then call copy.queries.${label.isDurable ? " A SQLite database is in copy/machine/state.db." : ""}`,
  ].join("\n");
  const { machine } = label;
  return { kind: "backup of a replica", machine, version: versions.stateVersion, time: new Date(time).toJSON(), hint };
}
