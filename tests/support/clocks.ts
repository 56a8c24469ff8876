/** The clocks of clusters that run in the test's process. */

import { onTestFinished, vi } from "vitest";
import { ManualTimers } from "../../host/index.js";
import type { Runtime } from "../../host/node/runtime.js";
import { NodeFileSystem } from "../../host/storage/fs/node-file-system.js";

/** A bound on hanging, in ms of the clock. */
const TIMEOUT_MS = 120_000;

type Probe<T> = () => T | undefined | false;

/** The most that the clock of {@link ignorePauses} advances in one tick of the event loop, in ms. */
const STEP_MS = 5;
/** The step after a wait for the disk, in ms. */
const SLOW_CALL_MS = 1;

/**
 * Until the test ends, the process's timers and `performance.now()` follow real time, but stand still while the process does
 * not run or waits for its disk. So a busy machine makes no election timeout or deadline pass. Sockets and files stay real.
 * Wait with {@link until}: `vi.waitFor` and `vi.waitUntil` would advance this clock themselves.
 */
export function ignorePauses(): void {
  if (vi.isFakeTimers()) return;
  const inFlight = trackDiskCalls();
  // Only the calls that were in flight at the last step hold up the next one, so that a busy disk does not stop the clock.
  let awaited: Promise<void>[] = [];
  let isHeld = false;
  const ticker = setInterval(() => {
    const ms = isHeld ? SLOW_CALL_MS : STEP_MS;
    isHeld = awaited.some((call) => inFlight.has(call));
    if (isHeld || !vi.isFakeTimers()) return;
    vi.advanceTimersByTime(ms);
    awaited = [...inFlight];
  }, STEP_MS);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
  onTestFinished(() => {
    vi.useRealTimers();
    clearInterval(ticker);
  });
}

/** @returns the writes and syncs of every `NodeFileSystem` that are in flight, until the test ends */
function trackDiskCalls(): ReadonlySet<Promise<void>> {
  const inFlight = new Set<Promise<void>>();
  const tracked = <Args extends unknown[]>(method: (...args: Args) => Promise<void>) =>
    function (this: unknown, ...args: Args) {
      const call = method.apply(this, args);
      const end = () => inFlight.delete(call);
      inFlight.add(call);
      call.then(end, end);
      return call;
    };
  const { prototype } = NodeFileSystem;
  const { open, syncFolder } = prototype;
  prototype.syncFolder = tracked(syncFolder);
  prototype.open = function (...args) {
    const file = open.apply(this, args);
    return Object.assign(file, { write: tracked(file.write), sync: tracked(file.sync) });
  };
  onTestFinished(() => void Object.assign(prototype, { open, syncFolder }));
  return inFlight;
}

/** Real time. The other clocks replace parts of it. */
export class Clock {
  /** @param pollMs the pause between two probes */
  constructor(private readonly pollMs = 2) {}

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, ms));
  }

  /**
   * Waits until the probe returns something.
   * @param explain returns further lines for the error
   */
  async until<T>(probe: Probe<T>, explain: () => readonly unknown[] = () => []): Promise<T> {
    for (let waited = 0; waited <= TIMEOUT_MS; waited += this.pollMs) {
      const found = probe();
      if (found !== undefined && found !== false) return found;
      await this.sleep(this.pollMs);
    }
    throw new Error([`this never came true: ${probe}`, ...explain()].join("\n"));
  }

  /** Lets time pass until the promise settles. */
  settle<T>(promise: Promise<T>, _explain?: () => readonly unknown[]): Promise<T> {
    return promise;
  }

  close(): void {}
}

/** Raft's timers advance by 1 ms per tick of the event loop, so a busy machine delays a test without changing it. */
export class TickClock extends Clock {
  readonly #timers = new Map<number, ManualTimers>();
  #isTicking = false;

  /** New timers for a member. They advance until they are released. */
  timers(id: number): ManualTimers {
    const timers = new ManualTimers({ seed: id });
    this.#timers.set(id, timers);
    if (!this.#isTicking) this.#tick();
    return timers;
  }

  release(id: number): void {
    this.#timers.delete(id);
  }

  override close(): void {
    this.#timers.clear();
  }

  #tick(): void {
    for (const timers of this.#timers.values()) timers.advance(1);
    this.#isTicking = this.#timers.size > 0;
    if (this.#isTicking) setImmediate(() => this.#tick());
  }
}

/** Virtual time for the whole process, from 2030 on. It passes only in `sleep`, `until` and `settle`. */
export class VirtualClock extends Clock {
  /** A tick takes 1 ms. */
  readonly runtime: Pick<Runtime, "nextTurn" | "after"> = {
    nextTurn: (task) => void setTimeout(task, 1),
    after: (ms, task) => {
      const timer = setTimeout(task, ms);
      return () => clearTimeout(timer);
    },
  };

  constructor(pollMs: number) {
    super(pollMs);
    vi.useFakeTimers({ now: Date.UTC(2030, 0), toFake: ["setTimeout", "clearTimeout", "Date", "performance"] });
  }

  override async sleep(ms: number): Promise<void> {
    await vi.advanceTimersByTimeAsync(ms);
  }

  override async settle<T>(promise: Promise<T>, explain?: () => readonly unknown[]): Promise<T> {
    let isSettled = false;
    const mark = () => {
      isSettled = true;
    };
    promise.then(mark, mark);
    await this.until(() => isSettled, explain);
    return promise;
  }

  override close(): void {
    vi.useRealTimers();
  }
}

/** Waits in real time until the probe returns something. */
export function until<T>(probe: Probe<T>): Promise<T> {
  return new Clock().until(probe);
}
