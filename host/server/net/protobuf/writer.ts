/**
 * Writes messages in protobuf's binary form, from the last byte to the first: the length of what is inside of a field is
 * then known when it has to be written, in one pass.
 */

import { type Draft, type Field, isDefault, type MessageType } from "./schema.js";

const VARINT = 0;
const DELIMITED = 2;

/** Where messages are written before their length is known. One that needs more room gets its own. */
const DESK = Buffer.allocUnsafeSlow(16 << 10);
/** Takes numbers of 64 bits apart, without making others on the way. */
const WIDE = new DataView(new ArrayBuffer(8));

/** @param room Bytes to leave free before the message, for whoever sends it. */
export function encode<Message>(type: MessageType<Message>, message: Draft<Message>, room = 0): Uint8Array {
  const writer = new Writer();
  writer.message(type, message as Readonly<Record<string, unknown>>);
  writer.reserve(room);
  return writer.finish();
}

/** Each part goes before those written earlier. Writers share their memory: one has to finish before the next begins. */
export class Writer {
  #bytes = DESK;
  /** Where the last byte written stands: free is what lies before it. */
  #at = DESK.length;

  finish(): Uint8Array {
    const written = this.#bytes.subarray(this.#at);
    return this.#bytes === DESK ? Buffer.from(written) : written;
  }

  message(type: MessageType<unknown>, message: Readonly<Record<string, unknown>>): void {
    const { fields } = type;
    for (let i = fields.length - 1; i >= 0; i--) {
      const field = fields[i] as Field;
      const value = message[field.name];
      if (value === undefined) continue;
      if (field.repeated === true) this.#list(field, value as readonly unknown[]);
      else if (field.oneof !== undefined || !isDefault(value)) this.field(field, value);
    }
  }

  /** Takes bytes without filling them. */
  reserve(length: number): void {
    this.#at -= length;
    if (this.#at < 0) this.#grow(length);
  }

  #list(field: Field, list: readonly unknown[]): void {
    if (list.length === 0) return;
    if (field.kind === "bytes" || field.kind === "string" || field.kind === "message") {
      for (let i = list.length - 1; i >= 0; i--) this.field(field, list[i]);
      return;
    }
    const end = this.written();
    for (let i = list.length - 1; i >= 0; i--) this.#scalar(list[i] as number | bigint | boolean);
    this.head(field, this.written() - end);
  }

  /** Writes the tag and the length that precede the content of a field. */
  head(field: Field, length: number): void {
    this.#number(length);
    this.#number(field.number * 8 + DELIMITED);
  }

  field(field: Field, value: unknown): void {
    switch (field.kind) {
      case "message": {
        const end = this.written();
        if (field.type !== undefined) this.message(field.type(), value as Readonly<Record<string, unknown>>);
        this.head(field, this.written() - end);
        return;
      }
      case "bytes":
        this.#take(field, value as Uint8Array);
        return;
      case "string":
        this.#take(field, Buffer.from(value as string, "utf8"));
        return;
      default:
        this.#scalar(value as number | bigint | boolean);
        this.#number(field.number * 8 + VARINT);
    }
  }

  written(): number {
    return this.#bytes.length - this.#at;
  }

  /** Bytes as they are. */
  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.#bytes.set(bytes, this.#at);
  }

  #take(field: Field, bytes: Uint8Array): void {
    this.raw(bytes);
    this.head(field, bytes.length);
  }

  #scalar(value: number | bigint | boolean): void {
    if (typeof value === "boolean") this.#number(value ? 1 : 0);
    else if (typeof value === "number" && value >= 0) this.#number(value);
    else this.#wide(BigInt(value));
  }

  /** A whole number from 0 on. */
  #number(value: number): void {
    let length = 1;
    for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) length++;
    this.reserve(length);
    this.#bytes[this.#at + length - 1] = this.#digits(value, length - 1);
  }

  /** A number of 64 bits, of which the highest may be its sign. */
  #wide(value: bigint): void {
    WIDE.setBigUint64(0, value);
    const high = WIDE.getUint32(0);
    const low = WIDE.getUint32(4);
    // A double holds 53 bits, and seven bytes 49 of them. The last bytes are written first.
    if (high < 2 ** 21) {
      this.#number(high * 2 ** 32 + low);
      return;
    }
    this.#number(high >>> 17);
    this.reserve(7);
    this.#digits((high & 0x1ffff) * 2 ** 32 + low, 7);
  }

  /** Writes seven bits a byte, the lowest first, each with the sign that more follow. @returns what is left of the number */
  #digits(value: number, count: number): number {
    const bytes = this.#bytes;
    const end = this.#at + count;
    let rest = value;
    for (let at = this.#at; at < end; at++) {
      bytes[at] = (rest % 128) + 128;
      rest = Math.floor(rest / 128);
    }
    return rest;
  }

  /** Makes room for `length` more bytes, which have been taken already. */
  #grow(length: number): void {
    const written = this.#bytes.length - this.#at - length;
    const larger = Buffer.allocUnsafe(2 * (written + length));
    this.#bytes.copy(larger, larger.length - written, this.#bytes.length - written);
    this.#at = larger.length - written - length;
    this.#bytes = larger;
  }
}
