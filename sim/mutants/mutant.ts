/**
 * A mutant: the sources with one rule removed. It consists of pieces of text that occur in a file exactly once, and
 * their replacements. So it fails loudly when the sources change.
 */

/** One piece of text and its replacement. */
export interface Edit {
  /** The file's path from the root of the repository. */
  readonly file: string;
  /** The text to replace, which must occur in the file exactly once. */
  readonly text: string;
  readonly instead: string;
}

/** A mutant: the edits that remove one rule from the sources. */
export interface Mutant extends Edit {
  /** The mutant's unique name: lower-case words with dashes between. */
  readonly name: string;
  /** The property that the rule ensures, in one sentence. */
  readonly rule: string;
  /** Further edits: other code that keeps the rule, or changes that are needed to compile. */
  readonly also?: readonly Edit[];
}

/** A mutant that removes a rule of a host, with the tests and worlds that should catch it. */
export interface HostMutant extends Mutant {
  /** The test files that must catch the mutant if no world does, as paths from the root. */
  readonly tests: readonly string[];
  /** For slow files: only the tests with this text in their title run. */
  readonly title?: string;
  /** Whether the mutant is tested in worlds of whole servers, in place of worlds of nodes. */
  readonly servers?: boolean;
  /** Whether the mutant is tested in worlds of replicas, in place of worlds of nodes. */
  readonly replicas?: boolean;
}

/** Thrown when a mutant's text does not fit the sources any more. */
export class PatchError extends Error {
  override readonly name = "PatchError";
}

/**
 * Removes the rule, edit by edit.
 * @param edit changes the content of the file at a path from the root
 * @throws {PatchError} when a text is not in its file exactly once
 */
export function applyMutant(mutant: Mutant, edit: (file: string, change: (source: string) => string) => void): void {
  for (const { file, instead, text } of [mutant, ...(mutant.also ?? [])]) {
    edit(file, (source) => {
      const count = source.split(text).length - 1;
      if (count === 1 && text !== instead) return source.replace(text, () => instead);
      throw new PatchError(`mutant ${mutant.name}: its text is in ${file} ${count} times, and must be once: change it`);
    });
  }
}
