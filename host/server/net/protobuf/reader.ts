/** Reads messages in protobuf's binary form. Bytes are not copied: they stay part of what was read. */

import { DecodeError } from "./errors.js";
import type { Field, MessageType } from "./schema.js";

/** Messages inside of each other: a transaction may contain others. */
const MAX_DEPTH = 100;

const VARINT = 0;
const FIXED64 = 1;
const DELIMITED = 2;
const FIXED32 = 5;

const TEXT = new TextDecoder("utf-8", { fatal: true });

/** @throws {DecodeError} when the bytes are not such a message. Fields that are not known are left out. */
export function decode<Message>(type: MessageType<Message>, bytes: Uint8Array): Message {
  return new Reader(bytes).message(type, bytes.length, MAX_DEPTH);
}

class Reader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  message<Message>(type: MessageType<Message>, end: number, depth: number): Message {
    if (depth === 0) throw new DecodeError(`more than ${MAX_DEPTH} messages inside of each other`);
    const message = { ...type.empty } as Record<string, unknown>;
    while (this.#at < end) {
      const tag = this.#number();
      const wire = tag & 7;
      const field = type.byNumber.get(tag >>> 3);
      if (field === undefined) this.#skip(wire);
      else if (field.repeated === true) this.#append(message, field, wire, depth);
      else {
        if (field.oneof !== undefined) clearGroup(type, message, field.oneof);
        message[field.name] = this.#value(field, wire, depth);
      }
    }
    if (this.#at !== end) throw new DecodeError("a field reaches beyond its message");
    return message as Message;
  }

  #append(message: Record<string, unknown>, field: Field, wire: number, depth: number): void {
    const before = message[field.name] as unknown[];
    const list = before.length === 0 ? [] : before;
    message[field.name] = list;
    if (wire !== DELIMITED || isDelimited(field)) {
      list.push(this.#value(field, wire, depth));
      return;
    }
    // Numbers one behind the other.
    const length = this.#length();
    const end = this.#at + length;
    while (this.#at < end) list.push(this.#value(field, VARINT, depth));
  }

  #value(field: Field, wire: number, depth: number): unknown {
    if (wire !== (isDelimited(field) ? DELIMITED : VARINT)) {
      throw new DecodeError(`${field.original} has the wrong wire type ${wire}`);
    }
    switch (field.kind) {
      case "bool":
        return this.#number() !== 0;
      case "enum":
      case "uint32":
      case "int64":
      case "uint64":
        return this.#number();
      case "id":
        return BigInt.asIntN(64, this.#bigint());
      case "uid":
        return this.#bigint();
      case "bytes":
        return this.#take();
      case "string":
        return this.#text();
      case "message": {
        const end = this.#length() + this.#at;
        return field.type === undefined ? undefined : this.message(field.type(), end, depth - 1);
      }
    }
  }

  /** A number of 64 bits with sign; beyond 2^53 it is rounded. */
  #number(): number {
    const bytes = this.#bytes;
    let value = 0;
    let scale = 1;
    // Seven bytes hold 49 bits.
    for (let i = 0; i < 7; i++) {
      const byte = bytes[this.#at + i];
      if (byte === undefined) throw new DecodeError("a number is cut off");
      value += (byte & 127) * scale;
      if (byte < 128) {
        this.#at += i + 1;
        return value;
      }
      scale *= 128;
    }
    return Number(BigInt.asIntN(64, this.#bigint()));
  }

  /** A number of 64 bits without sign. */
  #bigint(): bigint {
    const bytes = this.#bytes;
    let low = 0;
    let high = 0;
    // Four bytes of 7 bits fill 28 bits; the rest goes on from there.
    let top = 0;
    for (let i = 0; i < 10; i++) {
      const byte = bytes[this.#at++];
      if (byte === undefined) throw new DecodeError("a number is cut off");
      const bits = byte & 127;
      if (i < 4) low |= bits << (7 * i);
      else if (i < 8) high |= bits << (7 * (i - 4));
      else top |= bits << (7 * (i - 8));
      if (byte >= 128) continue;
      if (high === 0 && top === 0) return BigInt(low);
      return BigInt.asUintN(64, BigInt(low) | (BigInt(high) << 28n) | (BigInt(top) << 56n));
    }
    throw new DecodeError("a number has more than ten bytes");
  }

  #length(): number {
    const length = this.#number();
    if (length < 0 || length > this.#bytes.length - this.#at) throw new DecodeError("a field is cut off");
    return length;
  }

  #take(): Uint8Array {
    const length = this.#length();
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  #text(): string {
    const bytes = this.#take();
    try {
      return TEXT.decode(bytes);
    } catch {
      throw new DecodeError("a text is not UTF-8");
    }
  }

  #skip(wire: number): void {
    if (wire === VARINT) this.#bigint();
    else if (wire === DELIMITED) this.#take();
    else if (wire === FIXED64) this.#at += 8;
    else if (wire === FIXED32) this.#at += 4;
    else throw new DecodeError(`wire type ${wire} is unknown`);
  }
}

function isDelimited({ kind }: Field): boolean {
  return kind === "bytes" || kind === "string" || kind === "message";
}

/** The last field of a group that is sent is the one that counts. */
function clearGroup(type: MessageType<unknown>, message: Record<string, unknown>, group: string): void {
  for (const { name, oneof } of type.fields) if (oneof === group) message[name] = undefined;
}
