/**
 * Finds the longest tick of the event loop, and says how much of it was spent on the garbage collector.
 *
 * Other load on the machine does not count: the time in which other threads had the processor, and that in which a
 * virtual machine had none. Linux tells only the first. It also tells whether the thread gave up its processor to wait
 * for something. If it did not, its CPU time is all that the tick needed.
 *
 * The watch lets the event loop sleep. Otherwise it would keep a processor from the threads that work for the event loop.
 */

import { closeSync, openSync, readFileSync, readSync } from "node:fs";
import { PerformanceObserver, performance } from "node:perf_hooks";

const NS_PER_MS = 1e6;
/** The position of the steal time in the first line of /proc/stat. */
const STEAL_COLUMN = 8;
const MS_PER_TICK = 10;
/** No tick should take longer. */
const LIMIT_MS = 10;

/** What the system knows of a thread, in ms. */
interface ThreadTimes {
  readonly cpu: number;
  /** How long it was ready to run while others had the processor. */
  readonly delayed: number;
  /** How often it got a processor. */
  readonly resumed: number;
  /** How long its event loop had nothing to do. */
  readonly idle: number;
}

/** Times of the thread with the event loop. Other systems than Linux only tell the CPU time of the process. */
class ThreadClock {
  readonly #times = procFile("schedstat");
  readonly #status = procFile("status");
  readonly #bytes = Buffer.alloc(4096);

  now(): ThreadTimes {
    // Linux counts the time of a running thread up to the last tick, unless it is asked for that of the process.
    const { user } = process.cpuUsage();
    const idle = performance.nodeTiming.idleTime;
    if (this.#times === undefined) return { cpu: user / 1000, delayed: 0, resumed: Number.NaN, idle };
    const [cpu = 0, delayed = 0, resumed = 0] = this.#read(this.#times).split(" ").map(Number);
    return { cpu: cpu / NS_PER_MS, delayed: delayed / NS_PER_MS, resumed, idle };
  }

  /** How often the thread has waited for something. */
  waits(): number {
    if (this.#status === undefined) return Number.NaN;
    return Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(this.#read(this.#status))?.[1]);
  }

  close(): void {
    for (const file of [this.#times, this.#status]) if (file !== undefined) closeSync(file);
  }

  #read(file: number): string {
    return this.#bytes.toString("latin1", 0, readSync(file, this.#bytes, 0, this.#bytes.length, 0));
  }
}

function procFile(name: string): number | undefined {
  return process.platform === "linux" ? openSync(`/proc/self/task/${process.pid}/${name}`, "r") : undefined;
}

/** For how many ms the host of a virtual machine has kept its processors waiting, all together. */
function stolenTime(): number {
  if (process.platform !== "linux") return 0;
  return Number(readFileSync("/proc/stat", "latin1").split(/\s+/, STEAL_COLUMN + 1)[STEAL_COLUMN]) * MS_PER_TICK;
}

/** Times are in ms. */
export interface TickReport {
  readonly turns: number;
  /** How many of them took longer than the limit. */
  readonly late: number;
  /** How long the longest tick took, without what others did meanwhile. */
  readonly longest: number;
  /** Of that tick: its CPU time, and for how long the garbage collector paused it, by the clock. */
  readonly cpu: number;
  readonly collector: number;
  /** CPU time of all ticks. */
  readonly total: number;
  /** Steal time of the machine during all ticks. If there is much of it, some is in the longest tick, too. */
  readonly stolen: number;
}

export function tickText({ collector, cpu, late, longest, stolen, turns }: TickReport): string {
  const parts = `${cpu.toFixed(1)} of CPU, the collector ${collector.toFixed(1)}`;
  return `longest turn ${longest.toFixed(1)} ms (${parts}), ${late} of ${turns} above ${LIMIT_MS} ms, steal ${stolen} ms`;
}

interface Tick {
  readonly begun: number;
  readonly ended: number;
  readonly cpu: number;
  readonly length: number;
}

const NO_TICK: Tick = { begun: 0, ended: 0, cpu: 0, length: 0 };

export class TickMonitor {
  readonly #clock = new ThreadClock();
  #isOver = false;
  #at = performance.now();
  #times = this.#clock.now();
  #waits = this.#clock.waits();
  #taken = this.#times.cpu;
  #stolen = stolenTime();
  #longest = NO_TICK;
  #counts = { turns: 0, late: 0 };
  #pauses: { readonly at: number; readonly duration: number }[] = [];
  readonly #collector = new PerformanceObserver((list) => {
    for (const { duration, startTime } of list.getEntries()) this.#pauses.push({ at: startTime, duration });
  });

  constructor() {
    this.#collector.observe({ entryTypes: ["gc"] });
    setImmediate(this.#next).unref();
  }

  /** What has happened since the last call. The collector's pauses are known a tick later. */
  take(): TickReport {
    const { begun, cpu, ended, length } = this.#longest;
    const within = this.#pauses.filter(({ at }) => at >= begun && at < ended);
    const stolen = stolenTime();
    const report = {
      ...this.#counts,
      longest: length,
      cpu,
      collector: within.reduce((sum, { duration }) => sum + duration, 0),
      total: this.#times.cpu - this.#taken,
      stolen: stolen - this.#stolen,
    };
    this.#stolen = stolen;
    this.#longest = NO_TICK;
    this.#counts = { turns: 0, late: 0 };
    this.#pauses = [];
    this.#taken = this.#times.cpu;
    return report;
  }

  stop(): void {
    this.#isOver = true;
    this.#collector.disconnect();
    this.#clock.close();
  }

  readonly #next = (): void => {
    if (this.#isOver) return;
    const ended = performance.now();
    const times = this.#clock.now();
    const cpu = times.cpu - this.#times.cpu;
    const idle = times.idle - this.#times.idle;
    // Idle time and delay may overlap, so only the longer one is subtracted.
    const awake = ended - this.#at - Math.max(idle, times.delayed - this.#times.delayed);
    const sleeps = idle > 0 ? 1 : 0;
    const length = this.#waitsUntil(times) <= sleeps ? cpu : awake;
    if (length > this.#longest.length) this.#longest = { begun: this.#at, ended, cpu, length };
    this.#counts.turns += 1;
    if (length > LIMIT_MS) this.#counts.late += 1;
    this.#at = ended;
    this.#times = times;
    setImmediate(this.#next).unref();
  };

  /** How often the thread waited for something in this tick. A thread that was not scheduled again has not waited. */
  #waitsUntil({ resumed }: ThreadTimes): number {
    if (resumed === this.#times.resumed) return 0;
    const before = this.#waits;
    this.#waits = this.#clock.waits();
    return this.#waits - before;
  }
}
