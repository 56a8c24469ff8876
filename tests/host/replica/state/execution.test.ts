/** Which failures of a SQLite transaction are the outcome of its command, and which are the member's own. */

import { expect, it } from "vitest";
import { executeIsolated } from "../../../../host/replica/state/execution.js";
import { ChangedOutcomeError } from "../../../../host/replica/state/outcome-journal.js";

const COMMAND = { entry: { name: "add" }, index: 5, kind: "command", isAtomic: false } as never;

/** Runs a command whose first commit throws `error`. `recorded` is the checksum of an earlier run's outcome. */
function execute(error: Error | undefined, recorded?: number) {
  const errors = [error];
  const transaction = async (_: number, apply: () => unknown) => {
    await apply();
    const failure = errors.pop();
    if (failure !== undefined) throw failure;
  };
  return executeIsolated(
    COMMAND,
    () => 1,
    { transaction, isFatal: () => false } as never,
    {
      find: () => recorded,
    } as never,
  );
}

it("a commit that SQLite refuses is the command's error", async () => {
  const refusal = Object.assign(new Error("FOREIGN KEY constraint failed"), { code: "SQLITE_CONSTRAINT_FOREIGNKEY" });
  expect((await execute(refusal)).own).toMatchObject({ error: { message: refusal.message } });
});

it("any other failure is thrown, so the member does not go on without the command's effect", async () => {
  await expect(execute(new Error("the batch is lost"))).rejects.toThrow("the batch is lost");
  await expect(execute(undefined, 12_345)).rejects.toThrow(ChangedOutcomeError);
});
