/** The files that `metalraft sim` writes at the end of a run. */

import { accessSync, constants, statSync } from "node:fs";
import { dirname } from "node:path";
import { describeFileError } from "../../host/base/fs-errors.js";
import { UsageError } from "../../host/cli/process/output.js";

/**
 * Call this before a run, which would be lost if its result could not be written. It changes nothing.
 * @throws {UsageError} that says what is in the way
 */
export function expectWritable(file: string): void {
  if (file === "") throw new UsageError("the name of the file to write is empty: choose one");
  let path = file;
  try {
    const found = statSync(file, { throwIfNoEntry: false });
    if (found?.isDirectory() === true) throw new UsageError(`${file} is a folder: give the name of a file to write`);
    // With a slash at the end, a file does not pass for a directory.
    if (found === undefined) path = `${dirname(file)}/`;
    accessSync(path, constants.W_OK);
  } catch (error) {
    throw error instanceof UsageError ? error : new UsageError(describeFileError("write to", path, error));
  }
}
