/** The option that names a directory, under its present and its deprecated name. */

import { expectText } from "./checks.js";

export interface DirectoryOption {
  /** The path of the directory. It is required. */
  readonly directory?: string;
  /** @deprecated Use `directory`. This is a string, too. */
  // biome-ignore lint/suspicious/noExplicitAny: programs of 0.1.0 read it as a string, and later ones leave it out. No other type allows both.
  readonly folder?: any;
}

/** @throws {TypeError} unless the options name exactly one directory */
export function directoryOf({ directory, folder }: DirectoryOption): string {
  if (folder === undefined) {
    expectText("directory", directory);
    return directory;
  }
  expectText("folder", folder);
  if (directory === undefined || directory === folder) return folder;
  throw new TypeError(`directory is "${directory}", and its earlier name folder is "${folder}": give only directory`);
}
