/** The option that names a directory, under its present and its deprecated name. */

import { expectText } from "./checks.js";

export interface DirectoryOption {
  /** The path of the directory. It is required. */
  readonly directory?: string;
  /** @deprecated Use `directory`. */
  readonly folder?: string;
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
