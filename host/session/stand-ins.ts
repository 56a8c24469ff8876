/** Opens a session again whose registration a recovery drops. Otherwise all its later commands would be refused. */

import type { SurvivingLog } from "../node/stand-ins.js";
import { decodeEnvelope, type Envelope, EnvelopeError, encodeEnvelope, isEnvelope } from "./envelope.js";

export function sessionStandIns(log: SurvivingLog): Map<number, Uint8Array> {
  const standIns = new Map<number, Uint8Array>();
  /** The first time after each dropped range. An earlier one could let the session expire, and a later one other sessions. */
  const times: number[] = [];
  for (const { command, index } of log.commands()) {
    const envelope = envelopeIn(command);
    if (envelope === undefined) continue;
    while (envelope.time > 0 && index > (log.dropped[times.length]?.last ?? index)) times.push(envelope.time);
    if (!("session" in envelope) || standIns.has(envelope.session) || !log.isDropped(envelope.session)) continue;
    const time = times[log.dropped.findIndex(({ last }) => envelope.session <= last)] ?? 0;
    standIns.set(envelope.session, encodeEnvelope({ kind: "register", time }));
  }
  return standIns;
}

/** Decodes a command's envelope; undefined if it has none, or a malformed one. */
export function envelopeIn(command: Uint8Array): Envelope | undefined {
  try {
    return isEnvelope(command) ? decodeEnvelope(command) : undefined;
  } catch (error) {
    if (error instanceof EnvelopeError) return undefined;
    throw error;
  }
}
