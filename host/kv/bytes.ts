/**
 * The reader and writer of the store's binary formats. Numbers and values have the usual form; a key is a u16 length and that many
 * bytes of UTF-8. The first error is kept, and checked at the end.
 */

import { FieldReader, FieldWriter } from "../base/bytes.js";
import { kindOf } from "../base/checks.js";

/** The longest key, in bytes of UTF-8: keys must stay cheap in memory and in URLs. */
export const MAX_KEY_BYTES = 512;
export const MAX_ASCII = 0x7f;

const encoder = new TextEncoder();
// In a key, a byte order mark is a character like any other.
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export class ByteReader extends FieldReader {
  key(): string {
    const length = this.u16();
    const problem = checkKeyLength(length);
    if (problem !== undefined) this.fail(problem);
    try {
      return decoder.decode(this.view(length));
    } catch {
      this.fail("a key is not UTF-8");
      return "";
    }
  }
}

export class ByteWriter extends FieldWriter {
  key(key: string): void {
    if (typeof key !== "string") throw new TypeError(`a key is ${kindOf(key)}: give a text`);
    if (isAscii(key)) this.#ascii(key);
    else this.#unicode(key);
  }

  /** Writes an ASCII key, as most are, without the buffer that `TextEncoder` would allocate. */
  #ascii(key: string): void {
    this.#keyLength(key.length);
    for (let at = 0; at < key.length; at++) this.u8(key.charCodeAt(at));
  }

  #unicode(key: string): void {
    // It would be stored as a different key.
    if (/\p{Surrogate}/u.test(key)) this.fail("a key holds half a surrogate pair, which is no UTF-8");
    const bytes = encoder.encode(key);
    this.#keyLength(bytes.length);
    this.bytes(bytes);
  }

  #keyLength(length: number): void {
    const problem = checkKeyLength(length);
    if (problem !== undefined) this.fail(problem);
    this.u16(length);
  }
}

function isAscii(text: string): boolean {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) > MAX_ASCII) return false;
  return true;
}

function checkKeyLength(length: number): string | undefined {
  if (length > 0 && length <= MAX_KEY_BYTES) return undefined;
  return `a key has ${length} bytes, and may have from 1 to ${MAX_KEY_BYTES}`;
}
