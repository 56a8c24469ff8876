/**
 * Text in the forms in which people, editors and spreadsheets save it: with a byte-order mark, in UTF-16, with the line ends
 * of any system, and with lines in quotes. Ambiguous input is refused.
 */

import { legacyHookDecode } from "#included/encoding";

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

/** Control characters, line separators, and the marks that change the direction of text. */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
/** What bytes in another encoding turn into: the replacement character, or a control character that nobody types. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it looks for them
const MISREAD = /[\uFFFD\0-\x08\x0e-\x1a\x1c-\x1f]/;
const PLAIN_WORD = /^[\w@%+=:,./-]+$/;
/**
 * A word that needs no quotes on Windows. PowerShell reads a comma as a list, and `@name` as a variable. Git's bash
 * would drop a backslash.
 */
const PLAIN_WORD_ON_WINDOWS = /^[\w+=:./-]+$/;
/** A line that a spreadsheet took for one cell: in quotes, with those inside doubled. */
const QUOTED = /^"((?:[^"]|"")*)"\s*$/;

/**
 * Decodes UTF-8, or UTF-16 with a byte-order mark, and ends each line with a line feed.
 * @param name the input's name in errors
 * @throws {TextError} if the bytes are anything else
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const text = legacyHookDecode(bytes).replace(/\r\n?/g, "\n");
  const misread = text.search(MISREAD);
  if (misread < 0) return text;
  const line = text.slice(0, misread).split("\n").length;
  throw new TextError(
    `${name} is not text in UTF-8, or in UTF-16 with a byte-order mark (line ${line}): save it as UTF-8`,
  );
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
