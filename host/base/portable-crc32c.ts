/** CRC-32C (Castagnoli) in JavaScript, eight bytes at a step. */

/** Castagnoli's polynomial, with its bits reflected. */
const POLYNOMIAL = 0x82f63b78;

const TABLES = /* @__PURE__ */ makeTables();

/** Eight tables of 256 entries. Table n has the remainder of each byte that is followed by n zero bytes. */
function makeTables(): Int32Array {
  const made = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    for (let bit = 1, remainder = byte; bit <= 64; bit++) {
      remainder = (remainder >>> 1) ^ (remainder & 1 ? POLYNOMIAL : 0);
      if (bit % 8 === 0) made[(bit / 8 - 1) * 256 + byte] = remainder;
    }
  }
  return made;
}

const entry = (table: number, byte: number) => TABLES[table * 256 + (byte & 0xff)] ?? 0;

/** @param initial the checksum of the bytes before these */
export function portableCrc32c(bytes: Uint8Array, initial = 0): number {
  return crc32cInView(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, bytes.length, initial);
}

/**
 * The CRC-32C of the bytes [from, to) of a view. It allocates nothing, so for a few bytes it is faster than a native
 * call.
 */
export function crc32cInView(view: DataView, from: number, to: number, initial = 0): number {
  let crc = ~initial;
  let at = from;
  for (; at + 8 <= to; at += 8) {
    const low = crc ^ view.getInt32(at, true);
    const high = view.getInt32(at + 4, true);
    crc = entry(7, low) ^ entry(6, low >>> 8) ^ entry(5, low >>> 16) ^ entry(4, low >>> 24);
    crc ^= entry(3, high) ^ entry(2, high >>> 8) ^ entry(1, high >>> 16) ^ entry(0, high >>> 24);
  }
  for (; at < to; at++) crc = (crc >>> 8) ^ entry(0, crc ^ view.getUint8(at));
  return ~crc >>> 0;
}
