/** A reporter for errors outside of any test. They fail a run of vitest, but its JSON report lacks them. */

import { writeFileSync } from "node:fs";
import { basename } from "node:path";

/** @import { SerializedError } from "vitest" */

/** Names the file that gets a JSON array, with a text for each error. */
export const UNHANDLED_VARIABLE = "METALRAFT_UNHANDLED";

/** The most errors that are reported, because the summary must fit in the end of a log. */
const MAX_ERRORS = 3;
const MAX_STACK_LENGTH = 1000;

/** @param {SerializedError} error */
function describe(error) {
  const [path, test] = [error["VITEST_TEST_PATH"], error["VITEST_TEST_NAME"]];
  const place = typeof path === "string" ? ` during ${basename(path)}${test ? ` > ${test}` : ""}` : "";
  const cause = error.cause?.message === undefined ? "" : `\n    cause: ${error.cause.message}`;
  return `unhandled error${place}: ${String(error.stack ?? error.message).slice(0, MAX_STACK_LENGTH)}${cause}`;
}

// biome-ignore lint/style/noDefaultExport: vitest takes the default export of a reporter
export default class UnhandledReporter {
  /**
   * @param {unknown} _modules
   * @param {readonly SerializedError[]} errors
   */
  onTestRunEnd(_modules, errors) {
    const file = process.env[UNHANDLED_VARIABLE];
    if (file !== undefined)
      writeFileSync(file, JSON.stringify([...new Set(errors.map(describe))].slice(0, MAX_ERRORS)));
  }
}
