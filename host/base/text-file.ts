/** Reads the files that commands take: all of them through here, so that all are accepted in the same forms (text.ts). */

import { readFileSync } from "node:fs";
import { describeFileError } from "./fs-errors.js";
import { decodeText, TextError } from "./text.js";

/**
 * The bytes of a file.
 * @throws {TextError} when the system does not give them
 */
export function readFile(file: string): Uint8Array<ArrayBuffer> {
  try {
    return new Uint8Array(readFileSync(file));
  } catch (error) {
    throw new TextError(describeFileError("read", file, error, "try again"), { cause: error });
  }
}

/**
 * The text of a file, with a line feed after each line.
 * @throws {TextError} when it cannot be read, or is no text
 */
export function readTextFile(file: string): string {
  return decodeText(readFile(file), file);
}
