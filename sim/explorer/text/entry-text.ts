/** Short labels for entries. */

import { EntryKind } from "../../../host/core/abi.js";
import { decodeEnvelope, isEnvelope } from "../../../host/session/envelope.js";
import type { LogTree } from "../../base/log-tree.js";
import { COMMAND_BYTES, KEYS, WRITE } from "../../core-world/clients/register-command.js";

/** The bound on request numbers, which tells them from free text: four letters make a larger number. */
const MAX_REQUESTS = 1 << 24;
/** The maximum length of a free-text command that is shown, which is also the most that the page accepts. */
const LONGEST = 200;
const FIRST_KEY = "a".charCodeAt(0);

const decoder = new TextDecoder("utf-8", { fatal: true });

/** A key as the picture names it. */
export function keyName(key: number): string {
  return String.fromCharCode(FIRST_KEY + key);
}

/** A command of one of the world's clients: "c=12" writes, "c?" reads. Null for bytes that are none. */
export function clientCommand(payload: Uint8Array): { key: string; value: number | null } | null {
  if (payload.length < COMMAND_BYTES) return null;
  const view = new DataView(payload.buffer, payload.byteOffset, payload.length);
  const id = view.getUint32(0, true);
  const what = view.getUint32(4, true);
  if (id === 0 || id >= MAX_REQUESTS || what >= 2 * WRITE) return null;
  return { key: keyName(what & (KEYS - 1)), value: (what & WRITE) === 0 ? null : id };
}

/** A command in words. */
export function describeCommand(payload: Uint8Array): string {
  const command = clientCommand(payload);
  if (command !== null) return command.value === null ? `${command.key}?` : `${command.key}=${command.value}`;
  try {
    const text = decoder.decode(payload);
    return text.length > LONGEST ? `${text.slice(0, LONGEST)}…` : text;
  } catch {
    return `${payload.length} bytes`;
  }
}

function describeEnvelope(payload: Uint8Array): string {
  const envelope = decodeEnvelope(payload);
  return "command" in envelope ? describeCommand(envelope.command) : envelope.kind;
}

/** An entry of a tree in words. */
export function entryText(tree: LogTree, id: number, sessions: boolean): string {
  const kind = tree.kind(id);
  if (kind === EntryKind.CONFIGURATION) return "members";
  if (kind !== EntryKind.NORMAL) return "";
  const payload = tree.payload(id);
  return sessions && isEnvelope(payload) ? describeEnvelope(payload) : describeCommand(payload);
}
