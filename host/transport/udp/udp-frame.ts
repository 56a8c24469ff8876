/**
 * Datagrams of the UDP transport: one core message each, the same as the firmware's (firmware/frame/frame.h).
 * Little-endian.
 *
 *   offset 0   u32  magic, the bytes "MRU" and 0x01
 *          4   u16  version of the format, 1
 *          6   u16  bytes of the message
 *          8   u32  CRC32C of the bytes 4 to 7 and of the message
 *         12        the message
 *
 * A datagram is accepted whole or dropped. Nothing in it can cause the loss of another one.
 */

import { crc32c } from "../../base/crc32c.js";

export const UDP_FRAME_HEADER_BYTES = 12;
/** Longest message: the largest datagram over IPv4, 65507 bytes, without the header. */
export const MAX_UDP_MESSAGE_BYTES = 65507 - UDP_FRAME_HEADER_BYTES;

const MAGIC = 0x0155524d;
const VERSION = 1;
const VERSION_OFFSET = 4;
const LENGTH_OFFSET = 6;
const CRC_OFFSET = 8;

/** Makes the datagram for a message of at most MAX_UDP_MESSAGE_BYTES, in a new buffer. */
export function encodeDatagram(message: Uint8Array): Uint8Array {
  const datagram = new Uint8Array(UDP_FRAME_HEADER_BYTES + message.length);
  const view = new DataView(datagram.buffer);
  view.setUint32(0, MAGIC, true);
  view.setUint16(VERSION_OFFSET, VERSION, true);
  view.setUint16(LENGTH_OFFSET, message.length, true);
  datagram.set(message, UDP_FRAME_HEADER_BYTES);
  view.setUint32(CRC_OFFSET, checksum(datagram), true);
  return datagram;
}

/** Returns the message in a datagram, or what is wrong with it. The message is not copied, and is never a Buffer, whose
 * `slice` would not copy. */
export function decodeDatagram(datagram: Uint8Array, maxMessageBytes: number): Uint8Array | string {
  const view = new DataView(datagram.buffer, datagram.byteOffset, datagram.length);
  if (datagram.length < UDP_FRAME_HEADER_BYTES) return `${datagram.length} bytes are not a frame`;
  if (view.getUint32(0, true) !== MAGIC) return "it does not begin like a frame: it is not from a node";
  const version = view.getUint16(VERSION_OFFSET, true);
  if (version !== VERSION) return `its frame has version ${version}, this node reads ${VERSION}: run the same release`;
  const length = view.getUint16(LENGTH_OFFSET, true);
  const held = datagram.length - UDP_FRAME_HEADER_BYTES;
  if (length !== held) return `it announces ${length} message bytes but has ${held}: it was cut in transit`;
  if (length > maxMessageBytes) {
    return `its message has ${length} bytes, but the limit is ${maxMessageBytes}: set the same maxMessage on all members`;
  }
  if (view.getUint32(CRC_OFFSET, true) !== checksum(datagram))
    return "its checksum is wrong: it was damaged in transit";
  return new Uint8Array(datagram.buffer, datagram.byteOffset + UDP_FRAME_HEADER_BYTES, length);
}

function checksum(datagram: Uint8Array): number {
  const head = crc32c(datagram.subarray(VERSION_OFFSET, CRC_OFFSET));
  return crc32c(datagram.subarray(UDP_FRAME_HEADER_BYTES), head);
}
