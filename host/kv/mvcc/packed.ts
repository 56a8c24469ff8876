/** Keys and values of a table (table.ts) that consist of numbers. */

import { pooledBytes } from "./pooled-bytes.js";

export const FIELD_BYTES = 8;

const NO_BYTES = new Uint8Array(0);
const FIELD = new DataView(new ArrayBuffer(FIELD_BYTES));
const BYTES_OF_FIELD = new Uint8Array(FIELD.buffer);

/** A key or a value with fields of 8 bytes, and `rest` after them. Keys that begin with a non-negative number sort by that number. */
export function packed(fields: readonly (number | bigint)[], rest: Uint8Array = NO_BYTES): Uint8Array {
  const bytes = pooledBytes(fields.length * FIELD_BYTES + rest.length);
  for (let at = 0; at < fields.length; at++) {
    const field = fields[at] ?? 0;
    if (typeof field === "number") FIELD.setFloat64(0, field);
    else FIELD.setBigInt64(0, field);
    for (let byte = 0; byte < FIELD_BYTES; byte++) bytes[at * FIELD_BYTES + byte] = BYTES_OF_FIELD[byte] ?? 0;
  }
  if (rest.length > 0) bytes.set(rest, fields.length * FIELD_BYTES);
  return bytes;
}

/** The field of {@link packed} with this index. */
export function numberIn(bytes: Uint8Array, index: number): number {
  return fieldIn(bytes, index).getFloat64(0);
}

export function bigintIn(bytes: Uint8Array, index: number): bigint {
  return fieldIn(bytes, index).getBigInt64(0);
}

function fieldIn(bytes: Uint8Array, index: number): DataView {
  for (let at = 0; at < FIELD_BYTES; at++) BYTES_OF_FIELD[at] = bytes[index * FIELD_BYTES + at] ?? 0;
  return FIELD;
}
