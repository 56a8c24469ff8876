/** Reads the `--json` reports of several machines, such as the logs of a Job's pods. */

import { buffer } from "node:stream/consumers";
import * as v from "#included/valibot";
import { reasonOf } from "../../host/base/fs-errors.js";
import { decodeText, linesOf } from "../../host/base/text.js";
import { readTextFile } from "../../host/base/text-file.js";
import { UsageError } from "../../host/cli/process/output.js";

/**
 * The reports in a file, or in standard input for "-": one a line, or a single one. Lines that are no JSON objects are progress,
 * which the logs have beside them.
 * @param writer the command that writes such reports
 * @throws {UsageError} when there is none, or one is of another kind
 */
export async function readReports<Schema extends v.GenericSchema>(
  file: string,
  schema: Schema,
  writer: string,
): Promise<v.InferOutput<Schema>[]> {
  const text = file === "-" ? decodeText(await buffer(process.stdin), "standard input") : readTextFile(file);
  const objects = isJson(text)
    ? [text]
    : linesOf(text).flatMap((line) => (line.text.startsWith("{") ? [line.text] : []));
  if (objects.length === 0) throw new UsageError(`${file} has no report: give what \`${writer}\` wrote`);
  return objects.map((line, at) => {
    try {
      return v.parse(schema, JSON.parse(line));
    } catch (error) {
      const reason = reasonOf(error);
      throw new UsageError(`report ${at + 1} in ${file} is not one of \`${writer}\` (${reason})`);
    }
  });
}

/** Whether a text is one report over several lines, as a campaign writes it into its directory. */
function isJson(text: string): boolean {
  try {
    return typeof JSON.parse(text) === "object";
  } catch {
    return false;
  }
}
