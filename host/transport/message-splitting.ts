/**
 * Shortens messages for members with a lower size limit. Part of an Append, or of a snapshot's chunk, is as good as all
 * of it: the receiver reports how far it got, and the leader continues there.
 */

import { Append, Header, MessageFlag, MessageFormat, MessageKind } from "../core/abi.js";
import { entrySizeAt } from "../core/entry.js";

/** Shortens a message to at most `limit` bytes. An entry is never split, so a single one that is too long stays. */
export function splitToFit(message: Uint8Array, limit: number): Uint8Array {
  if (message.length <= limit) return message;
  if (message[Header.kind] === MessageKind.APPEND) return firstEntries(message, limit);
  if (message[Header.kind] === MessageKind.INSTALL_SNAPSHOT) return startOfChunk(message, limit);
  return message;
}

function firstEntries(message: Uint8Array, limit: number): Uint8Array {
  const view = viewOf(message);
  let end: number = MessageFormat.APPEND;
  let count = 0;
  for (;;) {
    const next = end + entrySizeAt(view, end);
    if (next > limit) break;
    end = next;
    count++;
  }
  if (count === 0) return message;
  const part = partOf(message, end);
  viewOf(part).setUint32(MessageFormat.HEADER + Append.count, count, true);
  return part;
}

function startOfChunk(message: Uint8Array, limit: number): Uint8Array {
  const part = partOf(message, limit);
  const view = viewOf(part);
  view.setUint32(Header.flags, view.getUint32(Header.flags, true) & ~MessageFlag.LAST, true);
  return part;
}

/** The first `length` bytes of a message, copied because the core may send the whole message to another member. */
function partOf(message: Uint8Array, length: number): Uint8Array {
  const part = new Uint8Array(message.subarray(0, length));
  viewOf(part).setUint32(Header.length, length, true);
  return part;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
