/**
 * Writes header blocks (RFC 7541). They use nothing but what both sides know from the start. So a block is the same on every connection:
 * what most answers begin and end with is encoded once.
 */

import { STATIC_TABLE } from "./static-table.js";

const INDEXED = 0x80;
/** Bits that the first byte has for the index of a name, and for a length. */
const NAME_BITS = 4;
const LENGTH_BITS = 7;
/** The most that a length takes. */
const LENGTH_BYTES = 5;

interface Name {
  /** How a field begins that has this name. */
  readonly start: Uint8Array;
  /** The fields that both sides know, by their values: each is a single byte. */
  readonly known: ReadonlyMap<string, number>;
}

/** Those that were used. This program chooses them. */
const names = new Map<string, Name>();

/** @param fields in ASCII, with names in lower case, and ":status" first */
export function encodeFields(fields: Readonly<Record<string, string>>): Uint8Array {
  return encodeLines(Object.entries(fields).flat());
}

/** @param lines the fields' names and values in turn, which are as those of {@link encodeFields} */
export function encodeLines(lines: readonly string[]): Uint8Array {
  let most = 0;
  for (let i = 0; i < lines.length; i += 2) {
    most += nameOf(lines[i] as string).start.length + LENGTH_BYTES + (lines[i + 1] as string).length;
  }
  const block = Buffer.allocUnsafe(most);
  let at = 0;
  for (let i = 0; i < lines.length; i += 2) {
    const { known, start } = nameOf(lines[i] as string);
    const value = lines[i + 1] as string;
    const field = known.size === 0 ? undefined : known.get(value);
    if (field !== undefined) block[at++] = field;
    else {
      for (let k = 0; k < start.length; k++) block[at++] = start[k] as number;
      at = writeText(block, at, value);
    }
  }
  return block.subarray(0, at);
}

function nameOf(name: string): Name {
  let found = names.get(name);
  if (found === undefined) {
    found = { start: startOf(name), known: fieldsWith(name) };
    names.set(name, found);
  }
  return found;
}

function startOf(name: string): Uint8Array {
  const bytes = Buffer.alloc(1 + LENGTH_BYTES + name.length);
  const index = STATIC_TABLE.findIndex((known) => known.name === name) + 1;
  const end = index > 0 ? writeNumber(bytes, 0, index, NAME_BITS) : writeText(bytes, 1, name);
  return bytes.subarray(0, end);
}

function fieldsWith(name: string): ReadonlyMap<string, number> {
  const fields = STATIC_TABLE.map((field, i) => ({ ...field, byte: INDEXED | (i + 1) }));
  const known = fields.filter((field) => field.name === name && field.value !== "");
  return new Map(known.map(({ byte, value }) => [value, byte]));
}

/** @returns where it ends */
function writeText(bytes: Uint8Array, start: number, text: string): number {
  let at = writeNumber(bytes, start, text.length, LENGTH_BITS);
  for (let i = 0; i < text.length; i++) bytes[at++] = text.charCodeAt(i);
  return at;
}

/** A number that begins in the last bits of a byte, of which the others are zero. @returns where it ends */
function writeNumber(bytes: Uint8Array, start: number, value: number, bits: number): number {
  const most = (1 << bits) - 1;
  let at = start;
  if (value < most) {
    bytes[at++] = value;
    return at;
  }
  bytes[at++] = most;
  let rest = value - most;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes[at++] = (rest % 0x80) | 0x80;
  bytes[at++] = rest;
  return at;
}
