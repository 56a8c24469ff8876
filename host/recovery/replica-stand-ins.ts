/** The entries that a replica's commands depend on: those that open their sessions, and those that activate their version. */

import { encodeData } from "../machine/codec.js";
import type { Facts } from "../member/directory/replica-record.js";
import type { SurvivingLog } from "../node/stand-ins.js";
import { decodeEntry, EntryKind, encodeEntry, isEntry } from "../replica/state/entry.js";
import type { Activation } from "../replica/state/versions.js";

export function replicaStandIns(log: SurvivingLog, { versionEntries = {} }: Facts): Map<number, Uint8Array> {
  const standIns = new Map<number, Uint8Array>();
  let activeFrom = log.snapshotIndex > 0 ? 0 : Number.POSITIVE_INFINITY;
  for (const [key, text] of Object.entries(versionEntries)) {
    const [index, entry] = [Number(key), Buffer.from(text, "base64")];
    if (log.isDropped(index)) standIns.set(index, entry);
    if (decodeEntry(entry).kind === EntryKind.ACTIVATE) activeFrom = Math.min(activeFrom, index);
  }
  const withoutVersion = new Set<string>();
  for (const { command, index } of log.commands()) {
    if (!isEntry(command)) continue;
    const { kind, name, session } = decodeEntry(command);
    if (kind === EntryKind.ACTIVATE) activeFrom = Math.min(activeFrom, index);
    if (session === 0) continue;
    if (index < activeFrom) withoutVersion.add(name);
    if (!standIns.has(session) && log.isDropped(session))
      standIns.set(session, encodeEntry(EntryKind.REGISTER, encodeData(null)));
  }
  if (withoutVersion.size === 0) return standIns;
  // Release 0.2.0 kept no copy of the first activation. The program's oldest version then runs these commands.
  const activation: Activation = { version: 1, commands: [...withoutVersion], needsPrevious: false };
  let index = log.dropped[0]?.first ?? 0;
  while (standIns.has(index)) index++;
  if (log.isDropped(index)) standIns.set(index, encodeEntry(EntryKind.ACTIVATE, encodeData(activation)));
  return standIns;
}
