/** Reads the file that says which cluster a data directory is of. */

import * as v from "#included/valibot";
import { reasonOf } from "../../base/fs-errors.js";
import { decodeText } from "../../base/text.js";
import { readIfThere } from "../../storage/fs/small-file.js";
import { UsageError } from "../process/output.js";

/**
 * Reads and checks the JSON file that describes a data directory's cluster.
 * @param worth what would be lost with the file, for the error
 * @returns undefined if there is no such file
 * @throws {UsageError} if it is damaged
 */
export function readPlanFile<Schema extends v.GenericSchema>(
  file: string,
  schema: Schema,
  worth: string,
): v.InferOutput<Schema> | undefined {
  const bytes = readIfThere(file);
  if (bytes === undefined) return undefined;
  try {
    return v.parse(schema, JSON.parse(decodeText(bytes, file)));
  } catch (error) {
    const reason = reasonOf(error);
    throw new UsageError(
      `${file} cannot be read (${reason}). Restore it: ${worth}. Or give another directory with --data`,
    );
  }
}
