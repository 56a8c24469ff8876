/** The forms in which a program gives a certificate or a key. */

import { isBytes, kindOf } from "../../base/checks.js";
import { decodeText } from "../../base/text.js";
import { expectPath } from "../secrets.js";

/** The name of a PEM file, or its contents as text or bytes. The contents in a list are joined. */
export type PemInput = string | Uint8Array | readonly (string | Uint8Array)[];

const HINT = "give the name of a file, or PEM, which begins with -----BEGIN";
/** A line break in PEM. Environment files often spell it as a backslash and an n, and template literals indent. */
const LINE_BREAK = /(?:\r\n?|\n|(?:\\r)?\\n)[ \t]*/g;

export function isPem(text: string): boolean {
  return text.includes("-----BEGIN ");
}

/**
 * @returns PEM text or the name of a file, which {@link isPem} tells apart
 * @throws an error that does not quote the input
 */
export function pemOrPath(option: string, input: unknown): string {
  if (typeof input === "string" && input !== "" && !isPem(input)) {
    expectPath(option, input, HINT);
    return input;
  }
  const parts = [input].flat().map((part) => (isBytes(part) ? decodeText(part, option) : part));
  if (parts.length > 0 && parts.every((part) => typeof part === "string" && isPem(part)))
    return parts.join("\n").replace(LINE_BREAK, "\n");
  throw new TypeError(`${option} is ${kindOf(input)}: ${HINT}`);
}
