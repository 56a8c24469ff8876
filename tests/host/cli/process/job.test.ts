/** The end of a job whose processes start others meanwhile. */

import { expect, onTestFinished, test, vi } from "vitest";
import { Job } from "../../../../host/cli/process/job.js";

test("a step that was started just before SIGKILL is killed too", () => {
  const entry = (pid: number) => {
    return { pid, parent: 1, identity: `${pid}`, environment: () => "LOCK=a" };
  };
  const self = { ...entry(process.pid), environment: () => "" };
  const running = new Set([2 ** 30]);
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(process, "kill").mockImplementation((pid) => {
    running.delete(pid);
    if (pid === 2 ** 30) running.add(2 ** 30 + 1);
    return true;
  });
  new Job(
    () => undefined,
    "LOCK=a",
    [],
    () => [self, ...[...running].map(entry)],
  ).kill();
  expect([...running]).toEqual([]);
});
