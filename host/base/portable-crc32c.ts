/** CRC-32C (Castagnoli) in JavaScript, four bytes at a step. */

/** Reflected. */
const POLYNOMIAL = 0x82f63b78;

let tables: Int32Array | undefined;

/** Four tables of 256 entries. Table n has the remainder of each byte that is followed by n zero bytes. */
function makeTables(): Int32Array {
  const made = new Int32Array(4 * 256);
  for (let byte = 0; byte < 256; byte++) {
    for (let bit = 1, remainder = byte; bit <= 32; bit++) {
      remainder = (remainder >>> 1) ^ (remainder & 1 ? POLYNOMIAL : 0);
      if (bit % 8 === 0) made[(bit / 8 - 1) * 256 + byte] = remainder;
    }
  }
  return made;
}

/** @param initial the checksum of the bytes before these */
export function portableCrc32c(bytes: Uint8Array, initial = 0): number {
  return crc32cInView(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, bytes.length, initial);
}

/** The same for the bytes [from, to). It allocates nothing, so for a few bytes it is faster than a native call. */
export function crc32cInView(view: DataView, from: number, to: number, initial = 0): number {
  tables ??= makeTables();
  const entries = tables;
  const entry = (table: number, byte: number) => entries[table * 256 + (byte & 0xff)] ?? 0;
  let crc = ~initial;
  let at = from;
  for (; at + 4 <= to; at += 4) {
    crc ^= view.getInt32(at, true);
    crc = entry(3, crc) ^ entry(2, crc >>> 8) ^ entry(1, crc >>> 16) ^ entry(0, crc >>> 24);
  }
  for (; at < to; at++) crc = (crc >>> 8) ^ entry(0, crc ^ view.getUint8(at));
  return ~crc >>> 0;
}
