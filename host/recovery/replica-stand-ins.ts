/** The entries that a replica's commands depend on: those that open their sessions, and those that activate their version. */

import { encodeData } from "../machine/codec.js";
import type { Facts } from "../member/directory/replica-record.js";
import { freeIndex, type SurvivingLog } from "../node/stand-ins.js";
import { clientSessionsOf, encodeClientSession } from "../replica/state/deduplication.js";
import { decodeEntry, EntryKind, encodeEntry, isEntry, stamp } from "../replica/state/entry.js";
import type { Activation } from "../replica/state/versions.js";

export function replicaStandIns(log: SurvivingLog, facts: Facts): Map<number, Uint8Array> {
  const standIns = sessionsAndVersions(log, facts);
  addClientSessions(log, standIns);
  return standIns;
}

function sessionsAndVersions(log: SurvivingLog, { versionEntries = {} }: Facts): Map<number, Uint8Array> {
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
    if (index < activeFrom && name !== "") withoutVersion.add(name);
    if (!standIns.has(session) && log.isDropped(session))
      standIns.set(session, encodeEntry(EntryKind.REGISTER, encodeData(null)));
  }
  if (withoutVersion.size === 0) return standIns;
  // A record without `versionEntries` has no copy of the first activation. The program's oldest version then runs these commands.
  const activation: Activation = { version: 1, commands: [...withoutVersion], needsPrevious: false };
  let index = log.dropped[0]?.first ?? 0;
  while (standIns.has(index)) index++;
  if (log.isDropped(index)) standIns.set(index, encodeEntry(EntryKind.ACTIVATE, encodeData(activation)));
  return standIns;
}

/**
 * Adds entries that reopen clients' sessions. A session's id does not say which entry opened it. So each session whose
 * first trace is a command after a gap is opened in the latest gap with room. That changes nothing if the snapshot has
 * the session.
 */
function addClientSessions(log: SurvivingLog, standIns: Map<number, Uint8Array>): void {
  const free = log.dropped.flatMap(({ last }) => freeIndex(log, standIns, last) ?? []);
  /**
   * The entries to add, each with the first time after its gap. An earlier time could let the sessions expire, and a
   * later one would change the commands' times.
   */
  const openings: { readonly index: number; readonly time: number; readonly sessions: number[] }[] = [];
  const seen = new Set<number>();
  for (const { command, index } of log.commands()) {
    if (!isEntry(command)) continue;
    const entry = decodeEntry(command);
    for (let next = free[openings.length]; next !== undefined && next < index; next = free[openings.length])
      openings.push({ index: next, time: entry.time, sessions: [] });
    for (const session of clientSessionsOf(entry)) {
      if (entry.kind === EntryKind.CLIENT_COMMAND && !seen.has(session)) openings.at(-1)?.sessions.push(session);
      seen.add(session);
    }
  }
  for (const { index, sessions, time } of openings) {
    if (sessions.length === 0) continue;
    const entry = encodeEntry(EntryKind.CLIENT_SESSION, encodeClientSession(...sessions));
    stamp(entry, time, () => 0);
    standIns.set(index, entry);
  }
}
