/** Helpers for bytes that also work without Node: comparing, joining, and conversion to text. */

/** Characters converted at a time, because a call cannot take more arguments. */
const CHUNK = 8192;

export function equalBytes(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false;
  for (let i = 0; i < one.length; i++) if (one[i] !== other[i]) return false;
  return true;
}

export function joinBytes(pieces: Iterable<Uint8Array>): Uint8Array {
  const all = [...pieces];
  const bytes = new Uint8Array(all.reduce((sum, { length }) => sum + length, 0));
  let used = 0;
  for (const piece of all) {
    bytes.set(piece, used);
    used += piece.length;
  }
  return bytes;
}

/** Encodes bytes as base64. */
export function toText(bytes: Uint8Array): string {
  let characters = "";
  for (let at = 0; at < bytes.length; at += CHUNK) {
    characters += String.fromCharCode(...bytes.subarray(at, at + CHUNK));
  }
  return btoa(characters);
}

/** Decodes base64 into bytes. */
export function toBytes(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

/** Bytes, seen both as bytes and as signed little-endian words of the same buffer. */
export interface Region {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
}
