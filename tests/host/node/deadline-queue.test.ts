/** Many time limits with one alarm. */

import { expect, test } from "vitest";
import { DeadlineQueue } from "../../../host/node/deadline-queue.js";

/** A clock that stands still, and alarms that go off only when they are told to. */
function setUp() {
  let now = 100;
  const alarms = new Map<number, () => void>();
  let made = 0;
  const after = (ms: number, task: () => void) => {
    const id = ++made;
    const at = now + ms;
    alarms.set(id, () => {
      if (now < at) return;
      alarms.delete(id);
      task();
    });
    return () => void alarms.delete(id);
  };
  const reached: string[] = [];
  const limits = new DeadlineQueue({ after }, () => now);
  return {
    alarms,
    reached,
    limits,
    made: () => made,
    begin: (name: string, ms: number) => limits.begin(ms, () => reached.push(name)),
    pass: (ms: number) => {
      now += ms;
      for (const ring of [...alarms.values()]) ring();
    },
  };
}

test("each limit is reached when its time has passed, whatever the order in which they began", () => {
  const { alarms, begin, pass, reached } = setUp();
  begin("late", 30);
  begin("soon", 10);
  begin("between", 20);
  expect(alarms.size).toBe(1);
  pass(9);
  expect(reached).toEqual([]);
  pass(1);
  expect(reached).toEqual(["soon"]);
  pass(15);
  expect(reached).toEqual(["soon", "between"]);
  pass(5);
  expect(reached).toEqual(["soon", "between", "late"]);
  expect(alarms.size).toBe(0);
});

test("one that was ended is never reached, and the last one takes the alarm along", () => {
  const { alarms, begin, limits, made, pass, reached } = setUp();
  const begun = Array.from({ length: 100 }, (_, i) => begin(String(i), 50));
  expect(made()).toBe(1);
  for (const limit of begun.slice(1)) limits.end(limit);
  pass(50);
  expect(reached).toEqual(["0"]);
  limits.end(begin("again", 50));
  expect(alarms.size).toBe(0);
  pass(50);
  expect(reached).toEqual(["0"]);
});

test("one that is reached may end another whose time has come as well", () => {
  const { limits, pass, reached } = setUp();
  limits.begin(10, () => {
    reached.push("first");
    limits.end(second);
  });
  const second = limits.begin(10, () => reached.push("second"));
  pass(10);
  expect(reached).toEqual(["first"]);
});

test("an alarm that goes off too early is set again", () => {
  let now = 0;
  const alarms: (() => void)[] = [];
  const after = (_: number, task: () => void) => {
    alarms.push(task);
    return () => undefined;
  };
  const limits = new DeadlineQueue({ after }, () => now);
  let isReached = false;
  limits.begin(10, () => {
    isReached = true;
  });
  now = 9;
  alarms.shift()?.();
  expect(isReached).toBe(false);
  now = 10;
  alarms.shift()?.();
  expect(isReached).toBe(true);
});
