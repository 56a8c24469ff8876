/** Puts a file's name in front of the errors that concern it. */

import { reasonOf } from "../../base/fs-errors.js";
import { UsageError } from "../process/output.js";

export async function naming<Result>(file: string, action: () => Promise<Result>): Promise<Result> {
  try {
    return await action();
  } catch (error) {
    throw new UsageError(`${file}: ${reasonOf(error)}`);
  }
}
