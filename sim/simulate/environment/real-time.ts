/** Real time and real timers, also while a test runner fakes them. */

import timers, * as timerExports from "node:timers";
import promises, * as promiseExports from "node:timers/promises";
import { MessageChannel } from "node:worker_threads";
import { isRealTimer } from "../../../host/base/fake-timers.js";
import type { Patches } from "./patches.js";

/** The real `Date`, even under fake timers. A fake `Date` extends the real one, or returns its instances. */
export const RealDate = ((): DateConstructor => {
  let prototype: object = new Date(0);
  while (!Object.hasOwn(prototype, "getTime")) prototype = Object.getPrototypeOf(prototype);
  return prototype.constructor as DateConstructor;
})();

/** Whether a timer function is a fake. The fakes of Jest, Vitest and Sinon carry their clock. */
const isFake = (timer: object) => "clock" in timer;
const timersOf = (exports: object) => Object.entries(exports).filter(([name]) => /^(set|clear)/.test(name));
const [TIMERS, PROMISES] = [timersOf(timerExports), timersOf(promiseExports)];
const NEXT_TICK = isFake(process.nextTick)
  ? (task: (...args: unknown[]) => void, ...args: unknown[]) => void yieldToEventLoop().then(() => task(...args))
  : process.nextTick;

/** Puts the real timers and `Date` back: the simulator needs timers that fire, and dates that are plain data. */
export function suspendFakeTimers(patches: Patches): void {
  // The imported functions may be fakes themselves, and their test may have ended.
  const restore = (owner: object, name: string, imported: unknown) =>
    patches.set(owner, name, isRealTimer(Reflect.get(owner, name), name) ? Reflect.get(owner, name) : imported);
  for (const [name, timer] of TIMERS) for (const owner of [globalThis, timers]) restore(owner, name, timer);
  for (const [name, timer] of PROMISES) restore(promises, name, timer);
  patches.set(globalThis, "Date", RealDate);
  if (isFake(process.nextTick)) patches.set(process, "nextTick", NEXT_TICK);
  if (isFake(queueMicrotask))
    patches.set(globalThis, "queueMicrotask", (task: () => void) => void Promise.resolve().then(task));
}

/** Lets the process handle its timers and messages. */
export function yieldToEventLoop(): Promise<void> {
  const { port1 } = new MessageChannel();
  return new Promise((resolve) => {
    // On Deno, `once` does not return the port.
    port1.once("close", () => resolve());
    port1.close();
  });
}

/** The real monotonic time, in ms. No test runner fakes this clock. */
export function realTime(): number {
  return process.uptime() * 1000;
}

/**
 * Measures work. Time in which other processes have the CPU does not count, so a busy computer finds the same bugs.
 * @returns a function that gives the ms of work so far
 */
export function startStopwatch(): () => number {
  const [start, usage] = [realTime(), process.cpuUsage()];
  return () => {
    // The usage includes other threads.
    const { system, user } = process.cpuUsage(usage);
    return Math.min(realTime() - start, (system + user) / 1000);
  };
}
