/** Keeps keys out of error messages. An error about a file names the file, and a key may have been given in place of that name. */

import { existsSync } from "node:fs";
import { TransportError } from "../traits/transport.js";

/** Matches text that looks like a key: PEM in any encoding, or 64 or more base64 or hexadecimal digits. */
const KEY_LIKE = /-----BEGIN |\0|^["']?[A-Za-z0-9+/=\s]{64,}["']?$/;

/** @throws {TransportError} that does not quote the text, if it looks like a key and names no file */
export function expectPath(option: string, text: string, hint: string): void {
  if (KEY_LIKE.test(text) && !existsSync(text))
    throw new TransportError(`${option} names no file, and looks like the contents of one: ${hint}`);
}

/** Whether a line has a comment: some words after a mark such as `#`, `;`, `//` or `--`, or a remark at its end. */
export function hasComment(line: string): boolean {
  return (beginsLikeComment(line) && /\s/.test(line)) || /\s(#|;|\/[/*])/.test(line);
}

/** Matches a line that has only signs, of which the first can begin a comment, a rule or a box. */
const FRAME_LIKE = /^[-#;/%*=_+~<({"':|\u2500-\u259f][^\p{L}\p{N}]*$/u;
/** Matches the other first lines of comments: those of XML, C, scripts, Ruby, batch files, Fortran and reST. */
const OPENER = /^(<!--|\/\*.*\*\/$|#!\/|=begin$|@?REM(\s|$)|!$|\.\.$)/;

/** Whether a line opens a comment, as `#` or `#-----#` does. Unlike a password, a frame has few different signs, or a run. */
export function opensComment(line: string): boolean {
  return OPENER.test(line) || (FRAME_LIKE.test(line) && (new Set(line).size <= 3 || /(.)\1{4}/u.test(line)));
}

/** Whether a line begins with `#`, `;`, or two signs. A random secret may do so too. */
export function beginsLikeComment(line: string): boolean {
  return /^([#;]|[^\p{L}\p{N}]{2})/u.test(line);
}
