/** Quotes a word for a shell. */
const PLAIN = /^[\w@%+=:,./-]+$/;

/** A file's name as it has to stand in a command, so that printed commands can be copied. */
export function shellWord(name: string): string {
  return PLAIN.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`;
}
