/**
 * Work outside virtual time, such as the file operations of a durable machine. The world stands still until it has ended, so it
 * takes no virtual time, and the run does not depend on how long it took.
 */

import { isInstance } from "../../../host/base/realms.js";

/** Real time after which work counts as hanging, in ms. */
const MAX_WAIT = 60_000;

export class RealWork {
  /** The number of instances that are waiting now. Each has a real timer. */
  static waiting = 0;
  /** The number of promises that have been tracked so far. */
  count = 0;
  readonly #pending = new Set<Promise<unknown>>();

  /** Has the world wait for a result, if that is a promise. */
  track<Result>(result: Result): Result {
    if (!isInstance(result, Promise)) return result;
    this.count++;
    const forget = () => this.#pending.delete(settled);
    const settled: Promise<unknown> = result.then(forget, forget);
    this.#pending.add(settled);
    return result;
  }

  get isPending(): boolean {
    return this.#pending.size > 0;
  }

  /**
   * Waits for all work, and for the work that it starts.
   * @returns false if some of it hangs
   */
  async finish(): Promise<boolean> {
    const { promise: timeout, cancel } = deadline(MAX_WAIT);
    RealWork.waiting++;
    try {
      while (this.isPending) {
        if ((await Promise.race([Promise.all(this.#pending), timeout])) === undefined) return false;
        // The next tick comes when no microtask is left.
        await new Promise((resolve) => process.nextTick(resolve));
      }
      return true;
    } finally {
      RealWork.waiting--;
      cancel();
    }
  }
}

/** A stand-in for a machine that does no real work. Its handlers may then wait in virtual time. */
export class NoRealWork extends RealWork {
  override track<Result>(result: Result): Result {
    return result;
  }
}

function deadline(ms: number): { readonly promise: Promise<undefined>; readonly cancel: () => void } {
  let timer: NodeJS.Timeout | undefined;
  const promise = new Promise<undefined>((resolve) => {
    timer = setTimeout(resolve, ms, undefined);
  });
  return { promise, cancel: () => clearTimeout(timer) };
}
