/** Urgent work continues in the same tick of the event loop while there is time. */

import { expect, test } from "vitest";
import { SYSTEM_RUNTIME } from "../../../../../host/port/runtime.js";
import { withinTicks } from "../../../../../host/server/service/watch/within-ticks.js";

/**
 * Does three steps of which each takes `ms`, and wakes somebody.
 * @returns in which ticks they were, and what happened in which order
 */
async function threeSteps(
  ms: number,
): Promise<{ readonly turns: readonly number[]; readonly events: readonly string[] }> {
  const next = withinTicks(SYSTEM_RUNTIME, ms);
  const turns: number[] = [];
  const events: string[] = [];
  let tick = 0;
  const count = () => {
    tick++;
    if (turns.length < 3) setImmediate(count);
  };
  setImmediate(count);
  await new Promise<void>((resolve) => {
    const step = () => {
      events.push(`step ${turns.length}`);
      // A task that is woken needs some microtasks until it has sent its message.
      void Promise.resolve()
        .then(() => undefined)
        .then(() => events.push("sent"));
      turns.push(tick);
      for (const end = performance.now() + Math.min(ms, 5); performance.now() <= end; );
      if (turns.length < 3) next(step);
      else setImmediate(resolve);
    };
    setImmediate(step);
  });
  return { turns, events };
}

const EVENTS = ["step 0", "sent", "step 1", "sent", "step 2", "sent"];

test("steps that take no time share a tick, and each one waits for what the one before started", async () => {
  const { events, turns } = await threeSteps(60_000);
  expect(events).toEqual(EVENTS);
  expect(new Set(turns).size).toBe(1);
});

test("a step that has used up the time is followed by one in a later tick", async () => {
  const { events, turns } = await threeSteps(1);
  expect(events).toEqual(EVENTS);
  expect(new Set(turns).size).toBeGreaterThan(1);
});
