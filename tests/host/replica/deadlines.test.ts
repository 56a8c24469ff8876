/** Calls share timers, and each still ends at its own time. */

import { expect, it, onTestFinished, vi } from "vitest";
import { runAfter } from "../../../host/base/next-tick.js";
import { Deadlines, type Timed } from "../../../host/replica/calls/deadlines.js";

it("expires exactly the calls that still wait, with one timer for each ms and timeout", () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const deadlines = new Deadlines({ after: runAfter, now: () => Date.now() });
  const expired: string[] = [];
  const add = (name: string, timeout: number) => {
    const call: Timed = { timer: undefined, slot: 0, expire: () => expired.push(`${name} at ${Date.now()}`) };
    deadlines.add(call, timeout);
    return call;
  };
  deadlines.remove(add("done alone", 10));
  expect(vi.getTimerCount()).toBe(0);
  add("first", 10);
  deadlines.remove(add("done", 10));
  add("second", 10);
  expect(vi.getTimerCount()).toBe(1);
  add("short", 5);
  vi.advanceTimersByTime(1);
  add("later", 5);
  vi.runAllTimers();
  expect(expired).toEqual(["short at 5", "later at 6", "first at 10", "second at 10"]);
});
