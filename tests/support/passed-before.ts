/** With `--rest`, this runs before each test file. It takes out the tests that `npm test` has passed. */

import { beforeAll, type RunnerTask } from "vitest";
import { readQuickRecord } from "../../host/tools/testing/quick-record.mjs";

/**
 * @param names of the passed tests; each excuses one test
 * @returns whether the task has anything left to run
 */
function skipPassed(task: RunnerTask, path: readonly string[], names: string[]): boolean {
  if (task.mode !== "run") return false;
  const own = [...path, task.name];
  if (task.type === "suite") {
    const left = task.tasks.filter((inner) => skipPassed(inner, own, names));
    if (left.length === 0) task.mode = "skip";
  } else if (names.includes(own.join(" "))) {
    names.splice(names.indexOf(own.join(" ")), 1);
    task.mode = "skip";
  }
  return task.mode === "run";
}

beforeAll(({ file, tasks }) => {
  const names = [...(readQuickRecord().files[file.filepath]?.names ?? [])];
  if (names.length > 0) for (const task of tasks) skipPassed(task, [], names);
});
