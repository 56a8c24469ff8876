/** The words of the commands that we print, as the shells of this system need them. */

const PLAIN = /^[\w@%+=:,./-]+$/;
/** PowerShell reads a comma as a list, and `@name` as a variable. Git's bash would drop a backslash. */
const PLAIN_ON_WINDOWS = /^[\w+=:./-]+$/;

/**
 * Quotes an argument where necessary, so that a printed command can be copied. Only double quotes work in both cmd.exe
 * and PowerShell, although the first still expands `%name%` within them, and the second `$name`.
 */
export function shellWord(word: string): string {
  if (process.platform !== "win32") return PLAIN.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
  // A program takes a backslash before a quote for an escape, so those backslashes are doubled.
  return PLAIN_ON_WINDOWS.test(word) ? word : `"${word.replace(/(\\*)("|$)/g, "$1$1$2$2")}"`;
}
