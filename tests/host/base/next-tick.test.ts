/** Delays that `setTimeout` does not accept. */

import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { runAfter } from "../../../host/base/next-tick.js";
import { SYSTEM_RUNTIME } from "../../../host/port/runtime.js";

const DAY_MS = 86_400_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

it("a task waits for more than 2^31 ms, and can be cancelled all the while", () => {
  const [kept, cancelled] = [vi.fn(), vi.fn()];
  runAfter(60 * DAY_MS, kept);
  const cancel = runAfter(60 * DAY_MS, cancelled);
  vi.advanceTimersByTime(60 * DAY_MS - 1);
  expect(kept).not.toHaveBeenCalled();
  cancel();
  vi.advanceTimersByTime(1);
  expect([kept.mock.calls.length, cancelled.mock.calls.length]).toEqual([1, 0]);
});

it.each([-5, Number.NaN])("a delay of %d, of which Node would warn, counts as 0", (ms) => {
  const [timer, task] = [vi.spyOn(globalThis, "setTimeout"), vi.fn()];
  runAfter(ms, task);
  expect(timer.mock.calls).toEqual([[task, 0]]);
});

it("an interval of more than 2^31 ms does not become one of 1 ms", () => {
  const task = vi.fn();
  SYSTEM_RUNTIME.every(Number.MAX_SAFE_INTEGER, task);
  vi.advanceTimersByTime(1000);
  expect(task).not.toHaveBeenCalled();
});
