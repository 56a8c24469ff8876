/**
 * Text in the forms in which people, editors and spreadsheets save it: with a byte-order mark, in UTF-16, with the line ends
 * of any system, and with lines in quotes. Ambiguous input is refused.
 */

/** Input cannot be read as text. The message names the input, and has a hint. */
export class TextError extends Error {
  override readonly name = "TextError";
}

/** A line that is not blank. */
export interface TextLine {
  /** The line's number as editors show it: from 1, with blank lines counted. */
  readonly number: number;
  readonly text: string;
}

/** The byte-order mark of each encoding. */
const MARKS: readonly (readonly [encoding: string, mark: readonly number[]])[] = [
  ["utf-8", [0xef, 0xbb, 0xbf]],
  ["utf-16le", [0xff, 0xfe]],
  ["utf-16be", [0xfe, 0xff]],
];
/** Control characters, line separators, and the marks that change the direction of text. */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const PLAIN_WORD = /^[\w@%+=:,./-]+$/;
/**
 * A word that needs no quotes on Windows. PowerShell reads a comma as a list, and `@name` as a variable. Git's bash
 * would drop a backslash.
 */
const PLAIN_WORD_ON_WINDOWS = /^[\w+=:./-]+$/;
const LINE_END = 0x0a;
/** A line that a spreadsheet took for one cell: in quotes, with those inside doubled. */
const QUOTED = /^"((?:[^"]|"")*)"\s*$/;

/**
 * Decodes UTF-8 or UTF-16, and ends each line with a line feed.
 * @param name the input's name in errors
 * @throws {TextError} if the bytes are not text
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const encoding = encodingOf(bytes);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    const where = encoding === "utf-8" ? ` (line ${lineOfFault(bytes)})` : "";
    throw new TextError(`${name} is not text in ${encoding.toUpperCase()}${where}: save it as UTF-8`);
  }
  if (text.includes("\0"))
    throw new TextError(`${name} is not a text file: it contains zero bytes. Is it another file?`);
  return text.replace(/\r\n?/g, "\n");
}

/** The lines of a text that are not blank, each as it was before a spreadsheet put it in quotes. */
export function linesOf(text: string): TextLine[] {
  return text.split("\n").flatMap((line, i) => {
    if (line.trim() === "") return [];
    const quoted = QUOTED.exec(line)?.[1];
    return [{ number: i + 1, text: quoted === undefined ? line : quoted.replaceAll('""', '"') }];
  });
}

/** Escapes the control characters of untrusted text, so that a terminal prints it as one harmless line. */
export function escapeControls(text: string): string {
  return text.replace(CONTROLS, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/**
 * Quotes an argument where necessary, so that a printed command can be copied. On Windows, only double quotes work in
 * both cmd.exe and PowerShell, although the first still expands `%name%` within them, and the second `$name`.
 */
export function shellWord(word: string): string {
  const isWindows = globalThis.process?.platform === "win32";
  if (!isWindows) return PLAIN_WORD.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
  // A program takes a backslash before a quote for an escape, so those backslashes are doubled.
  return PLAIN_WORD_ON_WINDOWS.test(word) ? word : `"${word.replace(/(\\*)("|$)/g, "$1$1$2$2")}"`;
}

function encodingOf(bytes: Uint8Array): string {
  for (const [encoding, mark] of MARKS) if (mark.every((byte, i) => bytes[i] === byte)) return encoding;
  // Without a mark: all files here begin with a character of ASCII, of which UTF-16 makes one byte of two zero.
  const [first, second] = bytes;
  if (first !== 0 && second === 0) return "utf-16le";
  return first === 0 && second !== undefined && second !== 0 ? "utf-16be" : "utf-8";
}

/** The number of the first line that is not valid UTF-8. */
function lineOfFault(bytes: Uint8Array): number {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  for (let from = 0, line = 1; ; line++) {
    const end = bytes.indexOf(LINE_END, from);
    try {
      decoder.decode(bytes.subarray(from, end < 0 ? bytes.length : end));
    } catch {
      return line;
    }
    if (end < 0) return line;
    from = end + 1;
  }
}
