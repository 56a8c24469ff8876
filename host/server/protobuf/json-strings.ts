/** Writes a long byte array as a JSON string, piece by piece. */

import { StringDecoder } from "node:string_decoder";

const PIECE_BYTES = 24 << 10;

/**
 * @param encoding "utf8" only for bytes that are valid in it.
 * @returns the string with its quotes
 */
export function* jsonString(bytes: Uint8Array, encoding: "utf8" | "base64"): Generator<string> {
  // The decoder holds back a character that is split between two pieces.
  const decoder = new StringDecoder(encoding);
  yield '"';
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
    const text = decoder.write(bytes.subarray(at, at + PIECE_BYTES));
    yield encoding === "utf8" ? JSON.stringify(text).slice(1, -1) : text;
  }
  yield `${decoder.end()}"`;
}
