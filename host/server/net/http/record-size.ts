/**
 * Short records for connections of HTTP/1.1 over TLS whose answers are short. For each answer, OpenSSL asks for memory for the longest
 * record that the connection may send, and gives it back. With 16 KB, that costs more than to encrypt a short answer. Memory for a short
 * record is at hand. Over HTTP/2, answers share records.
 *
 * Node cannot make the records longer again, and in short ones a long answer costs twice as much. So a connection gets them after many
 * short answers. Once it has sent much in long ones, it ends, and the client connects anew.
 */

import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

/** With what OpenSSL adds to it, this is less than the 1,032 bytes up to which glibc has memory at hand. */
const SHORT_RECORD_BYTES = 768;
/** A body of at most so many bytes fits into a short record together with its header. */
const SHORT_BODY_BYTES = SHORT_RECORD_BYTES / 2;
/** So many short answers in a row let a connection have short records: as many save about what it costs to get long ones back. */
export const MANY_ANSWERS = 512;
/** To send so many bytes in short records costs as much more as a new connection does. */
export const MAX_LONG_BYTES = 1 << 20;

/** What a connection has sent. */
interface Sent {
  /** Short answers in a row, up to MANY_ANSWERS. */
  short: number;
  /** Bytes of long answers in short records. */
  long: number;
}

const known = new WeakMap<TLSSocket, Sent>();

/**
 * Call this before each answer.
 * @param length of the body in bytes
 * @returns whether the answer should be the last one on its connection
 */
export function outgrowsRecords(socket: Socket, length: number): boolean {
  if (!(socket instanceof TLSSocket) || socket.alpnProtocol === "h2") return false;
  let sent = known.get(socket);
  if (sent === undefined) {
    sent = { short: 0, long: 0 };
    known.set(socket, sent);
  }
  const hasShortRecords = sent.short === MANY_ANSWERS;
  if (length <= SHORT_BODY_BYTES) {
    if (hasShortRecords) return false;
    sent.short += 1;
    if (sent.short === MANY_ANSWERS && !socket.destroyed) socket.setMaxSendFragment(SHORT_RECORD_BYTES);
    return false;
  }
  if (hasShortRecords) sent.long += length;
  else sent.short = 0;
  return sent.long > MAX_LONG_BYTES;
}
