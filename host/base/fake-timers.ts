/** Detects a test's fake timers that stand still. A replica would wait for them for ever, and so would its timeouts. */

import { runInNextTick } from "./next-tick.js";

type TimerName = "queueMicrotask" | "setImmediate" | "setTimeout";

/** The timer functions without which no call of a replica completes. */
export const TICK_TIMERS: readonly TimerName[] = ["queueMicrotask", "setImmediate"];
/**
 * How many short waits pass before timers count as frozen. One long wait would mistake a blocked event loop for that.
 */
const WAITS = 10;
const WAIT_MS = 25;

type Timer = (task: () => void) => unknown;

/**
 * Whether a timer function is certainly the runtime's own. Only such a function may be kept, because a fake never calls
 * back once its test has ended. The fakes of Jest, Vitest and Sinon have a `clock`, and all others have another name.
 */
export function isRealTimer(timer: { readonly name: string } | undefined, name: string): boolean {
  return timer?.name === name && !("clock" in timer);
}

/** The timer functions that are known to call back. */
const running = new WeakSet<object>(
  [...TICK_TIMERS, "setTimeout" as const].flatMap((name) =>
    isRealTimer(globalThis[name], name) ? [globalThis[name]] : [],
  ),
);
const realTimeout = running.has(setTimeout)
  ? setTimeout
  : (task: () => void, ms: number) => AbortSignal.timeout(ms).addEventListener("abort", task);

/** Makes a timer function that keeps running under a test's fakes, even if they were installed before this module. */
function unfaked(name: string, current: () => Timer | undefined): Timer {
  const first = current();
  if (first !== undefined && isRealTimer(first, name)) return first;
  return (task) => {
    const timer = current() ?? runInNextTick;
    return "clock" in timer ? realTimeout(task, 0) : timer(task);
  };
}

/** Like `process.nextTick`. Jest fakes that function too, and each call then waits for a step of its clock. */
export const realNextTick = unfaked("nextTick", () => globalThis.process?.nextTick);
export const realImmediate = unfaked("setImmediate", () => globalThis.setImmediate);

/**
 * Checks that a test has not frozen the named timer functions.
 * @returns undefined if the timers are known to run, and otherwise a promise that rejects if they do not
 */
export function checkTimers(names = TICK_TIMERS): Promise<unknown> | undefined {
  return names.some(isUnknown) ? Promise.all(names.filter(isUnknown).map(probe)) : undefined;
}

function isUnknown(name: TimerName): boolean {
  const timer = timerOf(name);
  return timer !== undefined && !running.has(timer);
}

/** Every call of a replica passes here, and a global with a computed name is slow to read. */
function timerOf(name: TimerName): Timer {
  if (name === "queueMicrotask") return globalThis.queueMicrotask;
  return name === "setImmediate" ? globalThis.setImmediate : globalThis.setTimeout;
}

function probe(name: TimerName): Promise<unknown> {
  const timer = timerOf(name);
  const message =
    `a replica cannot run while fake timers hold back ${name}: call vi.useFakeTimers({ toFake: ["Date"] }), ` +
    'jest.useFakeTimers({ advanceTimers: true }) or mock.timers.enable({ apis: ["Date"] }) before it starts';
  return new Promise((resolve, reject) => {
    const wait = (left: number) => {
      if (running.has(timer)) resolve(undefined);
      else if (left === 0) reject(new Error(message));
      else realTimeout(() => wait(left - 1), WAIT_MS);
    };
    timer(() => resolve(running.add(timer)));
    wait(WAITS);
  });
}
