/**
 * Limits how many snapshot stores wait for the disk at once. Node runs all file operations on one pool of threads, in
 * order. If hundreds of groups took snapshots together, each write of their log would wait behind all of those syncs.
 */

/** Half of Node's four threads. The others are left to the log, which writes two files for each batch. */
const MAX_RUNNING = 2;

export class DiskQueue {
  #free = MAX_RUNNING;
  readonly #waiting: (() => void)[] = [];

  /** Runs a task after the earlier ones have begun. It must use one thread at a time, and must not call `run`. */
  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free++;
      else next();
    }
  }
}
