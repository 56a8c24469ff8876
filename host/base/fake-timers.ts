/** Detects a test's fake timers that stand still. A replica would wait for them for ever, and so would its timeouts. */

type TimerName = "queueMicrotask" | "setImmediate" | "setTimeout";

/** The timer functions without which no call of a replica completes. */
export const TICK_TIMERS: readonly TimerName[] = ["queueMicrotask", "setImmediate"];
/**
 * How many short waits pass before timers count as frozen. One long wait would mistake a blocked event loop for that.
 */
const WAITS = 10;
const WAIT_MS = 25;

/**
 * The timer functions that are known to call back. Fakes that vitest or Jest installed before this module was loaded
 * have a `clock`.
 */
const running = new WeakSet<object>(
  [globalThis.queueMicrotask, globalThis.setImmediate, setTimeout].filter((timer) => timer && !("clock" in timer)),
);
const realTimeout = running.has(setTimeout)
  ? setTimeout
  : (task: () => void, ms: number) => AbortSignal.timeout(ms).addEventListener("abort", task);

const firstNextTick = globalThis.process?.nextTick;

/** Like `process.nextTick`. Jest fakes that function too, and each call then waits for a step of its clock. */
export function realNextTick(task: () => void): void {
  if (!("clock" in firstNextTick)) firstNextTick(task);
  else if (!("clock" in process.nextTick)) process.nextTick(task);
  else realTimeout(task, 0);
}

/**
 * Checks that a test has not frozen the named timer functions.
 * @returns undefined if the timers are known to run, and otherwise a promise that rejects if they do not
 */
export function checkTimers(names = TICK_TIMERS): Promise<unknown> | undefined {
  return names.some(isUnknown) ? Promise.all(names.filter(isUnknown).map(probe)) : undefined;
}

function isUnknown(name: TimerName): boolean {
  return globalThis[name] !== undefined && !running.has(globalThis[name]);
}

function probe(name: TimerName): Promise<unknown> {
  const timer: (task: () => void) => unknown = globalThis[name];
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
