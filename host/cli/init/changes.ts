/**
 * Applies edits in the manual's form of a diff. A hunk begins with `@@ PATH @@`, and has no line numbers: its lines of
 * context and its removed lines must occur exactly once in that file. Text between hunks is ignored.
 */

const HUNK = /^@@ (\S+) @@\n((?:[ +-].*\n)+)/gm;

/** @returns the new texts of the changed files, by their paths */
export function applyChanges(diff: string, read: (path: string) => string): Map<string, string> {
  const changed = new Map<string, string>();
  for (const [, path = "", hunk = ""] of diff.matchAll(HUNK)) {
    const without = (lines: RegExp) => hunk.replace(lines, "").replace(/^./gm, "");
    const parts = (changed.get(path) ?? read(path)).split(without(/^\+.*\n/gm));
    if (parts.length !== 2) throw new Error(`this edit fits ${parts.length - 1} places in ${path}, not one:\n${hunk}`);
    changed.set(path, parts.join(without(/^-.*\n/gm)));
  }
  return changed;
}
