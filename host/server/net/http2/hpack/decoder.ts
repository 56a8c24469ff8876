/** Reads header blocks (RFC 7541). */

import { ConnectionError, ErrorCode } from "../protocol.js";
import { type Field, fieldOf } from "./field.js";
import { decodeHuffman } from "./huffman.js";
import { STATIC_TABLE } from "./static-table.js";

/** What the dynamic table may hold, unless this side allows more, which it does not. */
const TABLE_BYTES = 4096;
const NOTHING = Buffer.alloc(0);

/** How a field begins: the bits that say what it is, and how many are left for a number. */
const INDEXED = { mark: 0x80, bits: 7 };
const REMEMBERED = { mark: 0x40, bits: 6 };
const TABLE_SIZE = { mark: 0x20, bits: 5 };
const LITERAL = { bits: 4 };
const LENGTH = { huffman: 0x80, bits: 7 };
/** Numbers have at most four bytes more, which is far beyond all that is allowed. */
const MAX_SHIFT = 21;

export class Decoder {
  /** How often the table has changed. Until it does again, equal blocks mean the same. */
  changes = 0;
  /** The newest last. */
  readonly #table: Field[] = [];
  #tableBytes = 0;
  #tableLimit = TABLE_BYTES;
  /** What is read: from `#at` to `#end` of these bytes. */
  #bytes: Buffer = NOTHING;
  #at = 0;
  #end = 0;

  /** @param most bytes of fields that are wanted */
  constructor(private readonly most: number) {}

  /** @returns undefined if there are too many fields. @throws {ConnectionError} when it cannot be read: then, nothing later can */
  decode(bytes: Buffer, start: number, end: number): Field[] | undefined {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
    this.#readTableSizes();
    const fields: Field[] = [];
    let size = 0;
    while (this.#at < end) {
      const field = this.#field();
      size += field.bytes;
      // The rest still has to be read, because it may change the table.
      if (size <= this.most) fields.push(field);
    }
    this.#bytes = NOTHING;
    return size <= this.most ? fields : undefined;
  }

  /** They may only come first. */
  #readTableSizes(): void {
    while (this.#at < this.#end && ((this.#bytes[this.#at] as number) & 0xe0) === TABLE_SIZE.mark) {
      const size = this.#number(TABLE_SIZE.bits);
      if (size > TABLE_BYTES) throw broken(`a table of ${size} bytes: ${TABLE_BYTES} are allowed`);
      this.#tableLimit = size;
      this.#makeRoom(0);
    }
  }

  #field(): Field {
    const first = this.#bytes[this.#at] as number;
    if ((first & INDEXED.mark) !== 0) return this.#known(this.#number(INDEXED.bits));
    const isRemembered = (first & REMEMBERED.mark) !== 0;
    if (!isRemembered && (first & TABLE_SIZE.mark) !== 0) throw broken("a size of the table behind a field");
    const index = this.#number(isRemembered ? REMEMBERED.bits : LITERAL.bits);
    const name = index === 0 ? this.#text() : this.#known(index).name;
    const field = fieldOf(name, this.#text());
    if (isRemembered) this.#remember(field);
    return field;
  }

  #known(index: number): Field {
    const later = index - STATIC_TABLE.length;
    const field = later <= 0 ? STATIC_TABLE[index - 1] : this.#table[this.#table.length - later];
    if (field === undefined) throw broken(`there is no field ${index}`);
    return field;
  }

  #remember(field: Field): void {
    this.#makeRoom(field.bytes);
    // One that is too long has emptied the table, and is not remembered.
    if (field.bytes > this.#tableLimit) return;
    this.#table.push(field);
    this.#tableBytes += field.bytes;
  }

  #makeRoom(bytes: number): void {
    this.changes += 1;
    while (this.#table.length > 0 && this.#tableBytes + bytes > this.#tableLimit) {
      this.#tableBytes -= this.#table.shift()?.bytes ?? 0;
    }
  }

  #text(): string {
    const isHuffman = ((this.#bytes[this.#at] as number) & LENGTH.huffman) !== 0;
    const length = this.#number(LENGTH.bits);
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#end) throw broken("a field reaches beyond its block");
    return isHuffman ? decodeHuffman(this.#bytes, start, this.#at) : this.#bytes.toString("latin1", start, this.#at);
  }

  /** A number that begins in the last bits of a byte. If these are all ones, more follows, the lowest bits first. */
  #number(bits: number): number {
    const most = (1 << bits) - 1;
    let value = this.#byte() & most;
    if (value < most) return value;
    for (let shift = 0; shift <= MAX_SHIFT; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw broken("a number is too long");
  }

  #byte(): number {
    if (this.#at >= this.#end) throw broken("a field reaches beyond its block");
    return this.#bytes[this.#at++] as number;
  }
}

function broken(message: string): ConnectionError {
  return new ConnectionError(ErrorCode.COMPRESSION_ERROR, `headers: ${message}`);
}
