/** Reads a small file that may be missing, such as a record in a data directory. */

import { codeOf, describeFileError } from "../../base/fs-errors.js";
import { TextError } from "../../base/text.js";
import type { FileSystem } from "./file-system.js";
import { NodeFileSystem } from "./node-file-system.js";

/**
 * The bytes of a small file; undefined if there is no such file.
 * @throws {TextError} if it cannot be read
 */
export function readIfThere(
  file: string,
  fileSystem: FileSystem = new NodeFileSystem(),
): Uint8Array<ArrayBuffer> | undefined {
  try {
    const opened = fileSystem.open(file, "read");
    try {
      const bytes = new Uint8Array(opened.size());
      return bytes.subarray(0, opened.read(bytes, 0));
    } finally {
      opened.close();
    }
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes(codeOf(error) ?? "")) return undefined;
    throw new TextError(describeFileError("read", file, error, "try again"), { cause: error });
  }
}

/** The text of a small file; undefined if there is no such file. */
export function readTextIfThere(file: string, fileSystem?: FileSystem): string | undefined {
  const bytes = readIfThere(file, fileSystem);
  return bytes && new TextDecoder().decode(bytes);
}
