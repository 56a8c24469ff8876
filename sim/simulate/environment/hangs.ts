/**
 * Ends the wait for a handler that never settles. No time limit tells it from a slow one. So a handler hangs only if the process has been
 * idle for a while, and waits for no timer, file, socket or child process that could wake the handler up.
 */

import { clearInterval, setInterval } from "node:timers";
import { warn } from "../../../host/base/warning.js";
import { isPromise } from "../../../host/machine/machine.js";
import { RealWork } from "../../host-world/replicas/real-work.js";
import { within } from "./environment.js";
import { realTime } from "./real-time.js";

/** The idle ms after which a handler counts as hanging: the first time, and again while shrinking repeats it. */
const PATIENCE = { first: 5000, again: 20 };
/** The fraction of the time in which a process may use the CPU and still count as idle, as for garbage collection. */
const IDLE_SHARE = 0.05;
/** Matches the handles that test runners and isolated members keep open, and that do not count as pending work. */
const CHANNELS = /^(MessagePort|Worker|PipeWrap|TTYWrap)$/;

export class HangError extends Error {}

interface Wait {
  readonly name: string;
  readonly reject: (error: HangError) => void;
  /** The number of checks that have found the handler still pending. */
  looks: number;
}

const waits = new Set<Wait>();
let timer: NodeJS.Timeout | undefined;
/** The real time at which the last timer of simulated code fires. */
let wakeTime = 0;

/** Notes when a timer of simulated code fires. A count of timers would not do: the test runner's come and go. */
export function noteTimer(ms: number): void {
  const time = within(undefined, realTime) + ms;
  if (time > wakeTime) wakeTime = time;
}

/** Passes a handler's result on. If it is a promise, it rejects with a {@link HangError} instead of hanging. */
export function unlessHanging<Result>(name: string, result: Result): Result {
  if (!isPromise(result)) return result;
  return new Promise((resolve, reject) => {
    const wait = { name, reject, looks: 0 };
    waits.add(wait);
    void Promise.resolve(result)
      .then(resolve, reject)
      .then(() => waits.delete(wait));
  }) as Result;
}

/** Checks periodically for hanging handlers. `usualWork` is the work that was pending before, and this timer. */
export function watchForHangs(patience = PATIENCE.first, usualWork = pendingWork().length + 1): void {
  let usage = process.cpuUsage();
  let lookedAt = within(undefined, realTime);
  const look = () => {
    const { system, user } = process.cpuUsage(usage);
    usage = process.cpuUsage();
    const work = pendingWork();
    const isWaiting = work.length - RealWork.waiting > usualWork || work.includes("TCPSocketWrap");
    // After a pause of the process, this look may come before a timer that is overdue.
    const isAsleep = patience !== PATIENCE.again && lookedAt < wakeTime;
    lookedAt = realTime();
    const isIdle = !isWaiting && !isAsleep && (system + user) / 1000 < IDLE_SHARE * PATIENCE.first;
    for (const wait of waits) {
      if (++wait.looks > 1 && isIdle) {
        waits.delete(wait);
        wait.reject(new HangError("its promise never settles"));
        watchForHangs(PATIENCE.again, usualWork);
      } else if (wait.looks === 3 && patience === PATIENCE.first)
        warn("slow-call", `simulate is still waiting for the handler of ${wait.name}, after more than 10 s`);
    }
  };
  clearInterval(timer);
  timer = within(undefined, () => setInterval(() => within(undefined, look), patience));
}

export function stopWatchingForHangs(): void {
  clearInterval(timer);
  wakeTime = 0;
}

function pendingWork(): string[] {
  return process.getActiveResourcesInfo().filter((kind) => !CHANNELS.test(kind));
}
