/** Reads and writes the files of traces. */

import { writeFileSync } from "node:fs";
import { TextError } from "../../host/base/text.js";
import { readTextFile } from "../../host/base/text-file.js";
import { TraceError } from "./json-lines.js";
import { formatTrace, parseTrace, type Trace } from "./trace.js";

export function writeTrace(file: string, trace: Trace): void {
  writeFileSync(file, formatTrace(trace));
}

/** Reads a trace from a file. Throws a {@link TraceError} if the file cannot be read, or contains no trace. */
export function readTrace(file: string): Trace {
  return parseTrace(readTraceFile(file), file);
}

/**
 * The text of a trace file of either simulator.
 * @throws {TraceError} when it cannot be read
 */
export function readTraceFile(file: string): string {
  try {
    return readTextFile(file);
  } catch (error) {
    throw error instanceof TextError ? new TraceError(error.message, { cause: error }) : error;
  }
}
