/** The entries that the key-value store's requests depend on: those that open sessions, and the one that raises the cluster version. */

import { unguarded } from "../kv/guard.js";
import { encodeRequest, IDENTITY_VERSION, isRequest, NOBODY } from "../kv/request.js";
import { freeIndex, type SurvivingLog } from "../node/stand-ins.js";
import { envelopeIn, sessionStandIns } from "../session/stand-ins.js";

/**
 * Makes entries in place of the store's lost ones. They raise the version again before the first request after a
 * gap. If the store has it already, that changes nothing.
 * @param version that of node.json, which records only those above the default
 */
export function storeStandIns(log: SurvivingLog, version = IDENTITY_VERSION - 1): Map<number, Uint8Array> {
  const standIns = sessionStandIns(log);
  for (const { command, index } of log.commands()) {
    if (index < (log.dropped[0]?.first ?? 0)) continue;
    const { entry } = unguarded(command);
    const envelope = envelopeIn(entry);
    if (!isRequest(envelope !== undefined && "command" in envelope ? envelope.command : entry)) continue;
    const free = freeIndex(log, standIns, log.dropped.findLast(({ last }) => last < index)?.last ?? 0);
    if (free !== undefined) standIns.set(free, encodeRequest({ kind: "clusterVersion", version }, NOBODY));
    break;
  }
  return standIns;
}
