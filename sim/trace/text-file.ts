/** Reads the files of traces, for both simulators. */

import { TextError } from "../../host/base/text.js";
import { readTextFile } from "../../host/base/text-file.js";
import { TraceError } from "./json-lines.js";

/**
 * The text of a file.
 * @throws {TraceError} when it cannot be read
 */
export function readTraceFile(file: string): string {
  try {
    return readTextFile(file);
  } catch (error) {
    throw error instanceof TextError ? new TraceError(error.message, { cause: error }) : error;
  }
}
